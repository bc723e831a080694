package source

import (
	"bytes"
	"cmp"
	"iter"
	"slices"
	"strconv"

	"go.yaml.in/yaml/v4"
)

// parse returns the top of a file's first document; nil if that is not YAML.
func parse(text []byte) *yaml.Node {
	var document yaml.Node
	if yaml.NewDecoder(bytes.NewReader(text)).Decode(&document) != nil || len(document.Content) == 0 {
		return nil
	}
	return document.Content[0]
}

// documents returns the top of each document of a file, up to the first that is not YAML.
func documents(text []byte) (tops []*yaml.Node) {
	for decoder := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var document yaml.Node
		if decoder.Decode(&document) != nil {
			return tops
		}
		tops = append(tops, document.Content...)
	}
}

func field(node *yaml.Node, name string) *yaml.Node {
	_, value := entry(node, name)
	return value
}

// entry finds an index in a list, or a key in a mapping.
func entry(node *yaml.Node, name string) (key, value *yaml.Node) {
	if i, err := strconv.Atoi(name); err == nil && node != nil && node.Kind == yaml.SequenceNode && i >= 0 && i < len(node.Content) {
		return node.Content[i], node.Content[i]
	}
	for key, value := range pairs(node) {
		if key.Value == name {
			return key, value
		}
	}
	return nil, nil
}

// pairs yields the keys and values of a mapping, and then the others of those that it merges with <<. Of anything else it yields nothing.
func pairs(node *yaml.Node) iter.Seq2[*yaml.Node, *yaml.Node] {
	return func(yield func(key, value *yaml.Node) bool) {
		queue, seen := []*yaml.Node{node}, map[string]bool{}
		for i := 0; node != nil && i < min(len(queue), hopsMax); i++ {
			mapping := cmp.Or(queue[i].Alias, queue[i])
			if mapping.Kind != yaml.MappingNode {
				continue
			}
			for pair := range slices.Chunk(mapping.Content, 2) {
				switch key, value := pair[0], pair[1]; {
				case key.Value == "<<" && value.Kind == yaml.SequenceNode:
					queue = append(queue, value.Content...)
				case key.Value == "<<":
					queue = append(queue, value)
				case !seen[key.Value]:
					if seen[key.Value] = true; !yield(key, cmp.Or(value.Alias, value)) {
						return
					}
				}
			}
		}
	}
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
