package source

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v4"
)

// Anchors, extends, include and port ranges let a few lines stand for millions of values, and the loader builds them all.
// A survey counts them first. It passes over what it cannot read: the loader explains that better.

const (
	servicesMax   = 256
	documentsMax  = 16 // of one file: the loader validates the whole project after each
	valuesMax     = 50_000
	valueBytes    = 512 // of text count as one more value
	serviceValues = 50  // what a service or an included file costs, however short it is
)

// place is a file that is being surveyed.
type place struct {
	name      string
	top       *yaml.Node
	directory string // of its relative paths
	variables types.Mapping
	parsed    map[string]*yaml.Node // the files that it extends
}

// survey counts the values of a file and of those that it includes. above are the files that include it.
func (r *reader) survey(f File, directory string, variables types.Mapping, above []string) error {
	tops := documents(f.Text)
	if len(tops) > documentsMax {
		return fmt.Errorf("%s has more than %d YAML documents; merge them", f.Name, documentsMax)
	}
	for _, top := range tops {
		at := place{f.Name, top, directory, variables, map[string]*yaml.Node{}}
		for key, value := range pairs(top) {
			if key.Value != "services" {
				r.count(at, value, false)
			}
		}
		for _, service := range pairs(field(top, "services")) {
			if r.surveyService(at, service); r.values > valuesMax {
				break
			}
		}
		if r.values += serviceValues; r.values > valuesMax {
			return fmt.Errorf("%s: with its anchors, extends, includes and port ranges written out, the project has more than %d values; "+
				"split it, or use network_mode host for a large range of ports", f.Name, valuesMax)
		}
		if includes := field(top, "include"); includes != nil {
			for _, include := range includes.Content {
				if err := r.surveyInclude(at, cmp.Or(include.Alias, include), append(above, f.Name)); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func (r *reader) surveyService(at place, service *yaml.Node) {
	r.values += serviceValues
	for seen := []*yaml.Node{}; service != nil && r.values <= valuesMax && !slices.Contains(seen, service); {
		seen = append(seen, service)
		for key, value := range pairs(service) {
			r.count(at, value, key.Value == "ports")
		}
		r.warnRetyped(at.name, service)
		extends := field(service, "extends")
		if extends == nil {
			return
		}
		if file := field(extends, "file"); file != nil {
			at.name = r.path(at, file)
			if at.parsed[at.name] == nil {
				text, _ := readFile(at.name)
				at.parsed[at.name] = parse(text)
			}
			at.top, at.directory = at.parsed[at.name], filepath.Dir(at.name)
		}
		service = field(field(at.top, "services"), r.expand(at, cmp.Or(field(extends, "service"), extends)))
	}
}

func (r *reader) surveyInclude(at place, include *yaml.Node, above []string) error {
	paths := scalars(cmp.Or(field(include, "path"), include))
	if len(paths) == 0 {
		return nil
	}
	directory := filepath.Dir(r.path(at, paths[0]))
	if named := field(include, "project_directory"); named != nil {
		directory = r.path(at, named)
	}
	envFiles := []string{filepath.Join(directory, ".env")}
	if named := field(include, "env_file"); named != nil {
		envFiles = nil
		for _, name := range scalars(named) {
			envFiles = append(envFiles, r.path(at, name))
		}
	}
	envFiles = slices.DeleteFunc(envFiles, func(path string) bool {
		info, err := os.Stat(path)
		return err != nil || !info.Mode().IsRegular()
	})
	for _, path := range envFiles { // the loader reads these itself, as they are
		if _, converted, _ := r.envText(path); converted {
			return fmt.Errorf("%s is in UTF-16 or has CR line ends; save the env file of an included project as UTF-8 with LF or CRLF", path)
		}
	}
	variables, err := r.readDotEnv(envFiles, at.variables)
	if err != nil {
		return err
	}
	for _, name := range paths {
		path := r.path(at, name)
		text, err := r.readFile(path)
		if os.IsNotExist(err) || slices.Contains(above, path) {
			continue
		}
		if err := cmp.Or(err, r.survey(File{path, text}, directory, at.variables.Clone().Merge(variables), above)); err != nil {
			return err
		}
	}
	return nil
}

var portRange = regexp.MustCompile(`(\d{1,5})-(\d{1,5})(/\w+)?$`)

func (r *reader) count(at place, node *yaml.Node, ports bool) {
	if r.values += 1 + len(node.Value)/valueBytes; r.values > valuesMax {
		return
	}
	if node.Alias != nil {
		r.count(at, node.Alias, ports)
	}
	for i, child := range node.Content {
		if node.Kind != yaml.MappingNode {
			r.count(at, child, ports)
		} else if i%2 == 1 {
			r.count(at, child, false)
		}
	}
	if ports && node.Kind == yaml.ScalarNode {
		if found := portRange.FindStringSubmatch(r.expand(at, node)); found != nil {
			first, _ := strconv.Atoi(found[1])
			last, _ := strconv.Atoi(found[2])
			r.values += 4 * max(0, last-first) // each port becomes a mapping
		}
	}
}

func (r *reader) expand(at place, node *yaml.Node) string {
	text, _ := r.substitute(node.Value, at.variables.Resolve)
	return text
}

func (r *reader) path(at place, node *yaml.Node) string {
	path := r.expand(at, node)
	if filepath.IsAbs(path) {
		return path
	}
	path = filepath.Join(at.directory, path)
	if here, err := os.Getwd(); err == nil {
		return strings.TrimPrefix(path, here+"/")
	}
	return path
}

// warnRetyped warns of text that YAML reads as a number, a date or a boolean and that is then spelled differently, as 1.10 is.
// The container still gets what Docker would give it: a database may have been set up with that password.
func (r *reader) warnRetyped(file string, service *yaml.Node) {
	build, deploy := field(service, "build"), field(service, "deploy")
	for _, mapping := range []*yaml.Node{
		field(service, "environment"), field(service, "labels"), field(service, "annotations"), field(service, "sysctls"),
		field(build, "args"), field(build, "labels"), field(deploy, "labels"),
	} {
		for key, node := range pairs(mapping) {
			var value any
			if node.Kind != yaml.ScalarNode || node.Style != 0 || node.Decode(&value) != nil || value == nil {
				continue
			}
			if read := fmt.Sprint(value); read != node.Value {
				r.Warn(fmt.Sprintf("%s:%d: %s: YAML reads %s as %s; to keep it as written, put it in quotes", file, key.Line, key.Value, node.Value, read))
			}
		}
	}
}
