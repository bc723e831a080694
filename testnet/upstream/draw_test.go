package upstream

import (
	"testing"

	"pgregory.net/rapid"
)

// rounds multiplies rapid's hundred cases: few random requests match a random rule.
const rounds = 30

func one(t *rapid.T, of ...string) string { return rapid.SampledFrom(of).Draw(t, "one") }

func some(t *rapid.T, least int, of ...string) []string {
	return rapid.SliceOfN(rapid.SampledFrom(of), least, 2).Draw(t, "some")
}

func check(t *testing.T, property func(*rapid.T)) {
	rapid.Check(t, func(t *rapid.T) {
		for range rounds {
			property(t)
		}
	})
}
