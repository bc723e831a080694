package routes

import (
	"slices"
	"strings"
	"testing"
)

func FuzzRule(f *testing.F) {
	f.Add("Host(`a.example`, `B.example`) && (PathPrefix(`/api`) || Path(\"/\"))")
	f.Add("HostRegexp(`^.+\\.example\\.org$`) && !Header(`a`, `b`) || HostRegexp(`{any:.+}`)")
	f.Add(strings.Repeat("(Host(`a`) || Path(`/b`)) && ", 8) + "Method(`GET`)")
	f.Fuzz(func(t *testing.T, rule string) {
		matches, err := parseRule(rule)
		guardedRule := "(" + strings.TrimSpace(rule) + ") && ClientIP(`10.0.0.0/8`)"
		if err != nil || len(guardedRule) > ruleMax {
			return
		}
		if len(matches) == 0 || len(matches) > matchesMax {
			t.Fatalf("%d matches", len(matches))
		}
		// A condition that an Ingress lacks has to close every route of the rule, and to lose none.
		guarded, err := parseRule(guardedRule)
		if err != nil || len(guarded) != len(matches) {
			t.Fatalf("%d matches, and %d with a guard: %v", len(matches), len(guarded), err)
		}
		for i, m := range matches {
			if m.host != "" && !isHost(m.host) || m.path != "" && m.path[0] != '/' {
				t.Errorf("no Ingress takes %+v", m)
			}
			if g := guarded[i]; g.host != m.host || g.path != m.path || g.exact != m.exact || !slices.Contains(g.unknown, "a rule with ClientIP") {
				t.Errorf("with a guard, %+v is %+v", m, g)
			}
		}
	})
}
