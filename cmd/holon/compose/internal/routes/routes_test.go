package routes

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
)

// TestRoutes reads the routes of a service with port 8080. Each line is a label, with r. for traefik.http.routers. and so on,
// or in capitals a variable. -rewrite refreshes what is expected.
func TestRoutes(t *testing.T) {
	whole := strings.NewReplacer("^r.", "traefik.http.routers.", "^m.", "traefik.http.middlewares.", "^s.", "traefik.http.services.", "^", "")
	datadriven.RunTest(t, "testdata/routes.txt", func(_ *testing.T, d *datadriven.TestData) string {
		s := Service{Name: "app", Ports: []int32{8080}, Labels: map[string]string{}, Environment: map[string]string{}}
		for line := range strings.SplitSeq(d.Input, "\n") {
			if key, value, _ := strings.Cut(line, "="); key == strings.ToUpper(key) {
				s.Environment[key] = value
			} else {
				s.Labels[whole.Replace("^"+key)] = value
			}
		}
		var out strings.Builder
		all, problems := Read([]Service{s})
		for _, r := range all {
			scheme, exact := map[bool]string{false: "http", true: "https"}[r.TLS], map[bool]string{true: " exactly"}[r.Exact]
			if fmt.Fprintf(&out, "%s://%s%s%s -> ", scheme, r.Host, r.Path, exact); r.Refused != "" {
				fmt.Fprintln(&out, 503)
			} else {
				fmt.Fprintln(&out, r.Port, strings.TrimPrefix(fmt.Sprint(r.Settings), "map"))
			}
		}
		for _, p := range problems {
			fmt.Fprintf(&out, "%s: %s\n", p.Key, p.Text)
		}
		return out.String()
	})
}

func TestARuleIsBounded(t *testing.T) {
	pair := "(Host(`a.example`) || Host(`b.example`))"
	for _, rule := range []string{strings.Repeat(pair+" && ", 40) + pair, strings.Repeat("(", 1<<20)} {
		if matches, err := parseRule(rule); err == nil {
			t.Errorf("a rule of %d bytes has %d matches", len(rule), len(matches))
		}
	}
}
