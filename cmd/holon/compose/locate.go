package compose

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"
)

// The loader forgets where a value was written, so this file finds it again.

// hopsMax bounds how many extends and includes one search follows.
const hopsMax = 256

// search looks for the place that has most of a path.
type search struct {
	item  string // text in the wanted item of a list
	place string // the best so far
	score int
	hops  int
}

// locate returns FILE:LINE of a field, or of the nearest one above it.
func locate(files []File, path []string, item string) string {
	s := search{item: item, place: files[0].Name}
	for _, f := range slices.Backward(files) { // the last one wins
		s.in(f, path)
	}
	return s.place
}

func (s *search) in(f File, path []string) {
	if s.hops++; s.hops > hopsMax {
		return
	}
	top := parse(f.Text)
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
	text, _ := os.ReadFile(path) // without it, the line of the service has to do
	return File{path, text}
}

// parse returns the top of a file; nil if that is not YAML.
func parse(text []byte) *yaml.Node {
	var document yaml.Node
	if yaml.Unmarshal(text, &document) != nil || len(document.Content) == 0 {
		return nil
	}
	return document.Content[0]
}

func field(node *yaml.Node, name string) *yaml.Node {
	_, value := entry(node, name)
	return value
}

// entry finds an index in a list, or a key in a mapping or in those that it merges with <<.
func entry(node *yaml.Node, name string) (key, value *yaml.Node) {
	if node == nil {
		return nil, nil
	}
	if i, err := strconv.Atoi(name); err == nil && node.Kind == yaml.SequenceNode && i >= 0 && i < len(node.Content) {
		return node.Content[i], node.Content[i]
	}
	queue := []*yaml.Node{node}
	for i := 0; i < min(len(queue), hopsMax); i++ {
		mapping := cmp.Or(queue[i].Alias, queue[i])
		if mapping.Kind != yaml.MappingNode {
			continue
		}
		for pair := range slices.Chunk(mapping.Content, 2) {
			switch key, value := pair[0], pair[1]; {
			case key.Value == name:
				return key, cmp.Or(value.Alias, value)
			case key.Value == "<<" && value.Kind == yaml.SequenceNode:
				queue = append(queue, value.Content...)
			case key.Value == "<<":
				queue = append(queue, value)
			}
		}
	}
	return nil, nil
}

func scalars(node *yaml.Node) (all []*yaml.Node) {
	if node.Kind == yaml.ScalarNode {
		return []*yaml.Node{node}
	}
	for _, child := range node.Content {
		all = append(all, scalars(child)...)
	}
	return all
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
	return fmt.Errorf("%s: %s", locate(files, path, ""), text)
}
