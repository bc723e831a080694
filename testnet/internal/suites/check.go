package suites

import (
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"
)

// Check lists where the table and a source tree disagree: tests and targets that no suite runs, and names of things that are not there.
func (t Table) Check(tree fs.FS) ([]string, error) {
	packages, err := Read(tree)
	if err != nil {
		return nil, err
	}
	targets, err := targetsOf(tree, "Makefile")
	if err != nil {
		return nil, err
	}
	faults := t.unlisted(packages)
	for _, target := range targets {
		name, isTest := strings.CutPrefix(target, "test-")
		if isTest && name != "%" && name != "programs" && len(t.Named(name)) == 0 {
			faults = append(faults, fmt.Sprintf("the target %s belongs to no suite", target))
		}
	}
	for _, s := range t {
		if len(t.Named(s.Name)) != 1 {
			faults = append(faults, fmt.Sprintf("the name %s stands for more than one suite", s.Name))
		}
		for _, name := range s.staleNames(tree, packages, targets) {
			faults = append(faults, fmt.Sprintf("the suite %s names %s, which is not there", s.Name, name))
		}
	}
	return faults, nil
}

// unlisted goes by the third tier, since the others may compile a test only to skip it.
func (t Table) unlisted(packages []*Package) (faults []string) {
	type place struct {
		dir, test string
		fuzzed    bool
	}
	listed := map[place]bool{}
	for _, s := range t.Named(string(Third)) {
		for _, call := range s.Tests {
			named, skipped := Matching(anyOf(strings.Fields(call.Run))), Matching(anyOf(t.Skipped(Third, call)))
			for _, p := range call.In(packages) {
				for _, name := range call.Compiled(p) {
					if (call.Run == "" || named(name)) && !skipped(name) && !(call.Race && p.fullSpeed) {
						listed[place{p.Dir, name, call.Fuzz}] = true
					}
				}
			}
		}
	}
	for _, p := range packages {
		byMake := slices.ContainsFunc(t, func(s Suite) bool { return s.Runs == p.Dir })
		for _, test := range p.tests {
			if !byMake && !listed[place{p.Dir, test.name, strings.HasPrefix(test.name, "Fuzz")}] {
				faults = append(faults, fmt.Sprintf("%s in %s belongs to no suite of the third tier", test.name, p.Dir))
			}
		}
	}
	return faults
}

func anyOf(expressions []string) string { return "(" + strings.Join(expressions, "|") + ")" }

func (s Suite) staleNames(tree fs.FS, packages []*Package, targets []string) (stale []string) {
	for pattern := range strings.FieldsSeq(s.About + " " + s.Runs) {
		if found, _ := fs.Glob(tree, pattern); len(found) == 0 { // a malformed pattern finds nothing, too
			stale = append(stale, pattern)
		}
	}
	for target := range strings.FieldsSeq(s.Needs + " " + s.Make) {
		if !slices.Contains(targets, target) {
			stale = append(stale, target)
		}
	}
	for _, call := range s.Tests {
		var tests []string
		for pattern := range strings.FieldsSeq(call.Packages) {
			one := call
			one.Packages = pattern
			found := one.In(packages)
			if len(found) == 0 {
				stale = append(stale, pattern)
			}
			for _, p := range found {
				tests = append(tests, call.Compiled(p)...)
			}
		}
		for name := range strings.FieldsSeq(call.Run + " " + call.Skip) {
			top, _, _ := strings.Cut(name, "/") // only a run can tell whether a subtest is there
			if !slices.ContainsFunc(tests, Matching(top)) {
				stale = append(stale, name)
			}
		}
	}
	return stale
}

var ruleLine = regexp.MustCompile(`^([a-z][^:=#]*):([^=]|$)`)

// targetsOf reads the targets of a makefile and of those that it includes.
func targetsOf(tree fs.FS, makefile string) (targets []string, err error) {
	text, err := fs.ReadFile(tree, makefile)
	if err != nil {
		return nil, err
	}
	for line := range strings.SplitSeq(string(text), "\n") {
		if rule := ruleLine.FindStringSubmatch(line); rule != nil {
			targets = append(targets, strings.Fields(rule[1])...)
		} else if included, ok := strings.CutPrefix(line, "include "); ok {
			more, err := targetsOf(tree, included)
			if err != nil {
				return nil, err
			}
			targets = append(targets, more...)
		}
	}
	return targets, nil
}
