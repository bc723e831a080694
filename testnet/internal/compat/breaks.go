package main

import (
	"fmt"
	"slices"
	"strings"
)

// change is one thing that worked in a release and does not work now.
type change struct {
	release string
	name    string // such as node.Config.Store or "holon get --output"
	what    string // such as "removed" or "changed from int to string"
}

// entry is the line of breaks.txt that accepts the change. It leaves out the details, which name types that may move again.
func (c change) entry() string {
	what, _, _ := strings.Cut(c.what, " from ")
	return c.release + " " + c.name + ": " + what
}

// review compares the breaks that were found with the accepted ones, and returns what is wrong. The list consists of paragraphs: a
// reason in lines that start with #, then the entries that it covers.
func review(found []change, accepted string) []string {
	var problems []string
	listed := map[string]bool{}
	for paragraph := range strings.SplitSeq(accepted, "\n\n") {
		paragraph = strings.TrimSpace(paragraph)
		for line := range strings.SplitSeq(paragraph, "\n") {
			if line == "" || strings.HasPrefix(line, "#") {
				continue
			}
			listed[line] = true
			if !strings.HasPrefix(paragraph, "#") {
				problems = append(problems, line+" (listed without a reason)")
			}
			if !slices.ContainsFunc(found, func(c change) bool { return c.entry() == line }) {
				problems = append(problems, line+" (listed, but no longer a break: delete the line)")
			}
		}
	}
	for _, c := range found {
		if !listed[c.entry()] {
			problems = append(problems, fmt.Sprintf("%s %s: %s", c.release, c.name, c.what))
		}
	}
	slices.Sort(problems)
	return slices.Compact(problems)
}
