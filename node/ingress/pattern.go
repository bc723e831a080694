package ingress

import (
	"regexp"
	"strings"
	"time"

	"github.com/dlclark/regexp2"
)

// A pattern matches paths.
type pattern struct {
	// match returns the groups of a path, the whole match first; nil: it does not match. It fails if it cannot tell in time.
	match func(path string) ([]string, error)
}

// backtrackMax bounds the time for one path and one expression that needs backtracking.
const backtrackMax = 100 * time.Millisecond

// newPattern reads a regular expression as ingress-nginx does: from the beginning of a path, and in any case.
// Only what package regexp lacks, such as (?!api), goes to an engine that may backtrack.
func newPattern(expression string) (*pattern, error) {
	expression = "(?i)^" + strings.TrimPrefix(expression, "^")
	linear, unread := regexp.Compile(expression)
	if unread == nil {
		return &pattern{func(path string) ([]string, error) { return linear.FindStringSubmatch(path), nil }}, nil
	}
	backtracking, err := regexp2.Compile(expression, regexp2.RE2)
	if err != nil {
		return nil, unread
	}
	backtracking.MatchTimeout = backtrackMax
	return &pattern{func(path string) (groups []string, err error) {
		match, err := backtracking.FindStringMatch(path)
		if match == nil {
			return nil, err
		}
		for _, g := range match.Groups() {
			groups = append(groups, g.String())
		}
		return groups, nil
	}}, nil
}

func beginning(text string) *pattern {
	return &pattern{func(path string) ([]string, error) {
		if !strings.HasPrefix(path, text) {
			return nil, nil
		}
		return []string{text}, nil
	}}
}
