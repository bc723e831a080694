package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
)

// result is how one test ended.
type result struct {
	name    string
	failure string // empty: it has passed
}

// spec is what is read of Ginkgo's report on a test.
type spec struct {
	ContainerHierarchyTexts           []string
	LeafNodeType, LeafNodeText, State string
	Failure                           struct{ Message string }
	SpecEvents                        []struct{ SpecEventType, NodeType string }
}

func readReport(path string) (results []result, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var suites []struct{ SpecReports []spec }
	if err := json.Unmarshal(text, &suites); err != nil {
		return nil, err
	}
	for _, suite := range suites {
		for _, s := range suite.SpecReports {
			switch {
			case s.LeafNodeType != "It" && s.State != "passed" && s.State != "skipped":
				return nil, fmt.Errorf("%s %s: %s", s.LeafNodeType, s.State, s.Failure.Message)
			case s.LeafNodeType == "It" && len(s.SpecEvents) > 0: // or it was not in focus
				results = append(results, s.result())
			}
		}
	}
	return results, nil
}

// tags are left out of names, but for the first, which is that of the SIG.
var tags = regexp.MustCompile(`\s+\[[A-Z][^]]*]`)

func (s *spec) result() result {
	name := strings.Join(append(slices.Clone(s.ContainerHierarchyTexts), s.LeafNodeText), " ")
	r := result{name: strings.Join(strings.Fields(tags.ReplaceAllString(name, "")), " ")}
	switch {
	case s.State != "passed":
		r.failure = fmt.Sprintf("%s: %.300s", s.State, strings.Join(strings.Fields(s.Failure.Message), " "))
	case strings.Contains(name, "Webhook") && !s.tookSteps():
		r.failure = "it returned before its first step, as the tests of webhooks do without a word if they cannot define their kind"
	}
	return r
}

// tookSteps reports whether the test itself has announced a step. Those of its set-up do not count.
func (s *spec) tookSteps() bool {
	inside := false
	for _, e := range s.SpecEvents {
		if e.NodeType == "It" {
			inside = e.SpecEventType == "Node"
		} else if inside && e.SpecEventType == "By" {
			return true
		}
	}
	return false
}

// parseList reads failing.txt: reasons, each followed by the names of its tests, which are indented.
func parseList(text string) (map[string]bool, error) {
	listed, explained := map[string]bool{}, false
	for line := range strings.Lines(text) {
		switch name := strings.TrimSpace(line); {
		case name == "" || strings.HasPrefix(line, "#"):
			explained = false
		case !strings.HasPrefix(line, " "):
			explained = true
		case !explained || listed[name]:
			return nil, fmt.Errorf("failing.txt: %q is there twice, or has no reason above it", name)
		default:
			listed[name] = true
		}
	}
	return listed, nil
}

// verdict is how a run compares with the list.
type verdict struct {
	passed, ran int
	surprises   []string
}

// judge compares. In a whole run, each listed test must have been among those that ran.
func judge(listed map[string]bool, whole bool, parts ...[]result) (v verdict) {
	unseen := maps.Clone(listed)
	for _, r := range slices.Concat(parts...) {
		delete(unseen, r.name)
		if v.ran++; r.failure == "" {
			v.passed++
		}
		switch {
		case r.failure == "" && listed[r.name]:
			v.surprises = append(v.surprises, "PASSES, and is listed: "+r.name)
		case r.failure != "" && !listed[r.name]:
			v.surprises = append(v.surprises, "FAILS: "+r.name+"\n    "+r.failure)
		}
	}
	for name := range unseen {
		if whole {
			v.surprises = append(v.surprises, "IS LISTED, and did not run: "+name)
		}
	}
	slices.Sort(v.surprises)
	return v
}

func (v verdict) String() string {
	return strings.Join(append(slices.Clone(v.surprises), fmt.Sprintf("%d of %d tests pass.\n", v.passed, v.ran)), "\n")
}

func (v verdict) err() error {
	switch {
	case v.ran == 0:
		return errors.New("no test has run; check FOCUS")
	case len(v.surprises) > 0:
		return fmt.Errorf("%d results differ from testnet/live/conformance/failing.txt: mend holon, or the list", len(v.surprises))
	}
	return nil
}
