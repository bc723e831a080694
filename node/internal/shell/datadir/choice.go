package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// ChoiceFile says which runtime a data directory belongs to.
const ChoiceFile = "runtime.json"

const choiceVersion = 1

// RuntimeChoice is what runs the pods of a node, and has its volumes.
type RuntimeChoice struct {
	Version int    `json:"version"`
	Runtime string `json:"runtime"` // empty: none was chosen yet
	// Next is the runtime that the volumes are on their way to; empty: they stay.
	Next string `json:"next,omitempty"`
}

// LoadRuntimeChoice reads the choice; the zero value if there is none yet.
func LoadRuntimeChoice(dir string) (RuntimeChoice, error) {
	path := filepath.Join(dir, ChoiceFile)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return RuntimeChoice{}, nil
	}
	if err != nil {
		return RuntimeChoice{}, err
	}
	c, err := decodeChoice(text)
	if err != nil {
		return c, fmt.Errorf("%s: %w", path, err)
	}
	return c, nil
}

func decodeChoice(text []byte) (RuntimeChoice, error) {
	var c RuntimeChoice
	if err := json.Unmarshal(text, &c); err != nil {
		return c, fmt.Errorf("the file is damaged: %w; move it away, and the node detects which runtime has its pods and volumes", err)
	}
	if c.Version > choiceVersion {
		return c, fmt.Errorf("the file has version %d, and this holon only reads up to %d: install the version that wrote it",
			c.Version, choiceVersion)
	}
	return c, nil
}

// Save writes the choice, durably.
func (c RuntimeChoice) Save(dir string) error {
	c.Version = choiceVersion
	text, err := json.Marshal(c)
	if err != nil {
		return err
	}
	return WriteFile(filepath.Join(dir, ChoiceFile), text, 0o600)
}
