package source

import (
	"cmp"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// The loader forgets where a value was written, so this file finds it again.

// hopsMax bounds how many extends and includes one search follows.
const hopsMax = 256

// search looks for the place that has most of a path.
type search struct {
	*Locator
	item  string // text in the wanted item of a list
	place string // the best so far
	score int
	hops  int
}

// Locator finds fields in some files, each of which it parses once.
type Locator struct {
	files  []File
	parsed map[string]*yaml.Node
}

// NewLocator takes the files that the user named.
func NewLocator(files []File) *Locator { return &Locator{files, map[string]*yaml.Node{}} }

// Locate finds one field.
func Locate(files []File, path []string, item string) string {
	return NewLocator(files).Locate(path, item)
}

// Locate returns FILE:LINE of a field, or of the nearest one above it.
func (l *Locator) Locate(path []string, item string) string {
	s := search{Locator: l, item: item, place: l.files[0].Name}
	for _, f := range slices.Backward(l.files) { // the last one wins
		s.in(f, path)
	}
	return s.place
}

func (s *search) in(f File, path []string) {
	if s.hops++; s.hops > hopsMax {
		return
	}
	if s.parsed[f.Name] == nil {
		s.parsed[f.Name] = parse(f.Text)
	}
	top := s.parsed[f.Name]
	s.descend(f.Name, top, path)
	if len(path) > 2 && path[0] == "services" {
		if extends := field(field(field(top, "services"), path[1]), "extends"); extends != nil {
			base := cmp.Or(field(extends, "service"), extends).Value
			s.in(beside(f, field(extends, "file")), append([]string{"services", base}, path[2:]...))
		}
	}
	if includes := field(top, "include"); includes != nil {
		for _, include := range includes.Content {
			for _, name := range scalars(cmp.Or(field(include, "path"), include)) {
				s.in(beside(f, name), path)
			}
		}
	}
}

func (s *search) descend(file string, node *yaml.Node, path []string) {
	score := 0
	reach := func(at *yaml.Node) {
		if score++; score > s.score {
			s.place, s.score = fmt.Sprintf("%s:%d", file, at.Line), score
		}
	}
	for _, step := range path {
		key, value := entry(node, step)
		if key == nil {
			return
		}
		reach(key)
		if node = value; node.Kind == yaml.SequenceNode && s.item != "" {
			if node = itemWith(node, s.item); node != nil {
				reach(node)
			}
		}
	}
}

// itemWith finds the item of a list that is a text, or else has it as one of its parts between colons, or else anywhere.
func itemWith(list *yaml.Node, text string) *yaml.Node {
	for _, matches := range []func(*yaml.Node) bool{
		func(n *yaml.Node) bool { return n.Value == text },
		func(n *yaml.Node) bool { return slices.Contains(strings.Split(n.Value, ":"), text) },
		func(n *yaml.Node) bool { return strings.Contains(n.Value, text) },
	} {
		for _, item := range list.Content {
			if slices.ContainsFunc(scalars(item), matches) {
				return item
			}
		}
	}
	return nil
}

// beside reads the file that another one names; without a name it is the same file.
func beside(f File, name *yaml.Node) File {
	if name == nil {
		return f
	}
	path := name.Value
	if !filepath.IsAbs(path) {
		path = filepath.Join(filepath.Dir(f.Name), path)
	}
	text, _ := readFile(path) // without it, the line of the service has to do
	return File{path, text}
}

// How the loader's errors name a place.
var (
	pathInError    = regexp.MustCompile(`\b(?:services|volumes|networks|secrets|configs)(?:\.[\w-]+)+`)
	serviceInError = regexp.MustCompile(`service "([^"]+)"`)
	unknownInError = regexp.MustCompile(`additional properties '([^']+)'`)
	fileInError    = regexp.MustCompile(`^validating .*?: +`)
)

// locateError puts the file and the line before an error of the loader.
func locateError(files []File, err error) error {
	text := fileInError.ReplaceAllString(err.Error(), "")
	var path []string
	if found := pathInError.FindString(text); found != "" {
		path = strings.Split(found, ".")
	} else if found := serviceInError.FindStringSubmatch(text); found != nil {
		path = []string{"services", found[1]}
	}
	if found := unknownInError.FindStringSubmatch(text); found != nil {
		path = append(path, found[1])
	}
	if path == nil {
		return err
	}
	return fmt.Errorf("%s: %s", Locate(files, path, ""), text)
}
