package runtimetest

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"holon/runtime"
)

var _ runtime.ImageLayers = (*ImageStore)(nil)

// layeredConfig is the content of an image that has layers.
type layeredConfig struct{ SimulatedLayers []string }

func layersIn(content []byte) []string {
	var config layeredConfig
	_ = json.Unmarshal(content, &config) // any other content has none
	return config.SimulatedLayers
}

// AddLayered puts an image of these layers in and returns its ID.
func (s *ImageStore) AddLayered(name string, layers ...[]byte) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var config layeredConfig
	for _, l := range layers {
		config.SimulatedLayers = append(config.SimulatedLayers, idOf(l))
		s.layers[idOf(l)] = l
	}
	content, _ := json.Marshal(config) // strings always can be
	return s.add(name, content)
}

// ImageLayers implements runtime.ImageLayers. Only images of AddLayered have any.
func (s *ImageStore) ImageLayers(_ context.Context, id string) ([]string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	content, here := s.content[id]
	if !here {
		return nil, missing(id, false, "it is not on this node")
	}
	return layersIn(content), nil
}

// takeLayers keeps those layers of an archive's image that no image here has. s.mu is held.
func (s *ImageStore) takeLayers(m archiveManifest, files map[string][]byte) error {
	for i, digest := range layersIn(files[m.Config]) {
		here := false
		for _, content := range s.content {
			here = here || slices.Contains(layersIn(content), digest)
		}
		if i >= len(m.Layers) || !here && idOf(files[m.Layers[i]]) != digest {
			return fmt.Errorf("layer %.12s is missing or damaged", digest)
		}
		if !here {
			s.layers[digest] = files[m.Layers[i]]
		}
	}
	return nil
}
