package state

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// Bounds of a set of values.
const (
	GitValuesMax      = 64
	GitValuesBytesMax = 8 << 10 // of all names and values together
)

// GitValuesAnnotation lists, with commas, the values without which a manifest must not be applied.
const GitValuesAnnotation = "holon.dev/values"

// GitValues replace ${NAME} in the files of a source, so that clusters that follow the same files can differ.
type GitValues map[string]string

// Map is nil if there are none.
func (v *GitValues) Map() map[string]string {
	if v == nil || len(*v) == 0 {
		return nil
	}
	return *v
}

// NewGitValues copies a map for a spec. It is nil if the map is empty.
func NewGitValues(values map[string]string) *GitValues {
	if len(values) == 0 {
		return nil
	}
	v := GitValues(maps.Clone(values))
	return &v
}

var gitValueName = regexp.MustCompile(`^[A-Za-z_]\w{0,62}$`)

// CheckGitValues names the first thing that is wrong with a set of values. It quotes no value.
func CheckGitValues(values map[string]string) error {
	if len(values) > GitValuesMax {
		return fmt.Errorf("there are %d values, and at most %d are allowed", len(values), GitValuesMax)
	}
	size := 0
	for _, name := range slices.Sorted(maps.Keys(values)) {
		switch value := values[name]; {
		case !gitValueName.MatchString(name):
			return fmt.Errorf("the name %.70q must have 1 to 63 letters, digits and _, and not begin with a digit", name)
		case !utf8.ValidString(value) || strings.ContainsRune(value, 0):
			return fmt.Errorf("the value of %s must be text", name)
		}
		size += len(name) + len(values[name])
	}
	if size > GitValuesBytesMax {
		return fmt.Errorf("the values take %d bytes, and at most %d are allowed", size, GitValuesBytesMax)
	}
	return nil
}

// GitValuesDigest is empty if there are no values.
func GitValuesDigest(values map[string]string) string {
	if len(values) == 0 {
		return ""
	}
	text, _ := json.Marshal(values) // strings always encode, with sorted keys
	return gitDigest(string(text))
}

// NeedsValuesLevel reports whether the register /spec of a GitSource has a field that nodes before ValuesLevel would pass over.
func NeedsValuesLevel(register []byte) bool {
	var spec GitSourceSpec
	return json.Unmarshal(register, &spec) == nil && spec.NeedsValuesLevel()
}
