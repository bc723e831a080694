package manifests

import (
	"strings"
	"testing"
)

func TestExcessiveManifestsAreRefusedForWhatTheyAre(t *testing.T) {
	nested := func(n int) string { return strings.Repeat("[", n) + strings.Repeat("]", n) }
	large := strings.Repeat("x", documentBytesMax)
	for _, c := range []struct{ text, want string }{
		{nested(10_000), "nested more than"},
		{nested(20_000), "nested more than"},
		{"data: " + nested(10_000), "nested more than"},
		{strings.Repeat("- ", 10_000) + "x", "nested more than"},
		{"data: [" + large, "too large for one object"}, // and not that it is no YAML: it is not parsed
		{`{"data": "` + large + `"}`, "too large for one object"},
	} {
		if _, err := parseManifest("f", []byte(c.text)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%.20s: %.200v, want %q", c.text, err, c.want)
		}
	}
	if err := checkSize([]byte("kind: List\nitems:\n" + large)); err != nil {
		t.Errorf("a List may be large: %v", err)
	}
}
