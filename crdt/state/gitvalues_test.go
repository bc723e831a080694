package state

import (
	"fmt"
	"strings"
	"testing"
)

// Nodes of 0.3.0 must get the same digest for a source that they may follow.
func TestOnlyTheNewFieldsChangeADigest(t *testing.T) {
	plain := GitSourceSpec{URL: "https://git.example/x", Branch: "live", Path: "a", ServiceAccountName: "me", SecretName: "s", Values: &GitValues{}}
	if want := gitDigest(gitDigest(plain.URL, "live", ""), "a", "me", "s", "", "", "false"); plain.Digest() != want || plain.NeedsValuesLevel() {
		t.Fatalf("the digest is %s, and was %s", plain.Digest(), want)
	}
	seen := map[string]bool{plain.Digest(): true}
	for i, change := range []func(*GitSourceSpec){
		func(s *GitSourceSpec) { s.Commit = "x" },
		func(s *GitSourceSpec) { s.Release = "x" },
		func(s *GitSourceSpec) { s.ValuesFrom = "x" },
		func(s *GitSourceSpec) { s.Values = &GitValues{"A": ""} },
		func(s *GitSourceSpec) { s.Values = &GitValues{"A": "x"} },
	} {
		spec := plain
		change(&spec)
		if seen[spec.Digest()] || spec.Equal(&plain) || !NeedsValuesLevel(EncodeRegister(spec)) {
			t.Errorf("change %d is not noticed", i)
		}
		seen[spec.Digest()] = true
		if twin := (&GitSource{Spec: spec}).DeepCopyObject().(*GitSource); !twin.Spec.Equal(&spec) || twin.Spec.Values == spec.Values {
			t.Errorf("after change %d a copy differs, or shares its values", i)
		}
	}
}

func TestCheckGitValues(t *testing.T) {
	many := map[string]string{}
	for i := range GitValuesMax + 1 {
		many[fmt.Sprint("V", i)] = ""
	}
	for want, values := range map[string]map[string]string{
		"<nil>":        {"_a1": "two\nlines", "EMPTY": "", "B": strings.Repeat("x", GitValuesBytesMax-18)},
		`"1A"`:         {"1A": "x"},
		`"a-b"`:        {"a-b": "x"},
		`""`:           {"": "x"},
		"A must be te": {"A": "\x00"},
		"B must be te": {"B": "\xff"},
		"8193 bytes":   {"A": strings.Repeat("x", GitValuesBytesMax)},
		"65 values":    many,
	} {
		if got := fmt.Sprint(CheckGitValues(values)); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
