package main

import (
	"cmp"
	"fmt"
	"log"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"

	"holon/testnet/internal/suites"
)

const (
	versionFile = "cmd/holon/VERSION"
	// oldestOwed is how many suites of the third tier run on any new product code, so that none rots.
	oldestOwed = 2
)

// reason says why a suite is owed.
type reason string

const (
	notOwed    reason = ""
	neverRun   reason = "never run"
	notPassed  reason = "did not pass"
	lostCommit reason = "its commit is not in this history"
	changed    reason = "its folders changed"
	oldest     reason = "among the oldest"
)

// standing is how far a suite's last run is from HEAD.
type standing struct {
	suite suites.Suite
	last  proof
	// How many commits have come since: in all, in the product, and in the suite's folders. Each is -1 if git cannot tell.
	since, inProduct, inFolders int
	owed                        reason
}

// readStandings has an entry for each suite beyond the gate.
func readStandings(table suites.Table, file string) ([]standing, error) {
	proofs, err := readProofs(file)
	if err != nil {
		return nil, err
	}
	var all []standing
	for _, s := range table {
		if s.Tier == suites.Gate {
			continue
		}
		last := proofs[s.Name]
		all = append(all, standing{
			suite: s, last: last,
			since: commitsSince(last.commit, "**"), inProduct: commitsSince(last.commit, suites.Product), inFolders: commitsSince(last.commit, s.About),
		})
	}
	markOwed(all)
	return all, nil
}

// commitsSince counts the commits that touch some paths and are in only one of the histories of HEAD and commit.
// To record a proof or to name a release changes nothing that was proved.
func commitsSince(commit, paths string) int {
	if commit == "" {
		return -1
	}
	if paths == "" {
		return 0
	}
	args := []string{"rev-list", "--count", commit + "...HEAD", "--", ":!" + recordFile, ":!" + versionFile}
	for path := range strings.FieldsSeq(paths) {
		args = append(args, ":(glob)"+path)
	}
	text, _ := git(args...) // it then prints no number
	count, err := strconv.Atoi(text)
	if err != nil {
		return -1
	}
	return count
}

func git(args ...string) (string, error) {
	out, err := exec.Command("git", args...).Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w", strings.Join(args, " "), err)
	}
	return strings.TrimSpace(string(out)), nil
}

func markOwed(all []standing) {
	var aging []*standing
	wanted := oldestOwed
	for i := range all {
		s := &all[i]
		switch {
		case s.last.commit == "":
			s.owed = neverRun
		case s.last.result != passed:
			s.owed = notPassed
		case s.since < 0:
			s.owed = lostCommit
		case s.inFolders > 0:
			s.owed = changed
		case s.suite.Tier == suites.Third && s.inProduct > 0:
			aging = append(aging, s)
		case s.suite.Tier == suites.Third:
			wanted--
		}
	}
	slices.SortStableFunc(aging, func(a, b *standing) int { return b.since - a.since })
	for _, s := range aging[:min(max(wanted, 0), len(aging))] {
		s.owed = oldest
	}
}

// current reports whether the suite has passed on the product and the tests of HEAD.
func (s standing) current() bool { return s.owed == notOwed && s.inProduct == 0 }

// dueOf picks the suites to run: the chosen ones that are not current, or without a choice all that are owed.
// A suite that has failed gets no second try on the same commit.
func dueOf(all []standing, chosen suites.Table) (due suites.Table, unmended []string) {
	var later suites.Table
	for _, s := range all {
		switch {
		case s.current(), len(chosen) == 0 && s.owed == notOwed, len(chosen) > 0 && len(chosen.Named(s.suite.Name)) == 0:
		case s.last.result == failed && s.since == 0:
			unmended = append(unmended, s.suite.Name)
		case s.suite.Tier == suites.Second || s.owed == oldest: // after an interruption, any two others would count in place of the oldest
			due = append(due, s.suite)
		default:
			later = append(later, s.suite)
		}
	}
	return append(due, later...), unmended
}

// checkRelease fails if the checkout calls itself a release, and some suite has not passed on its code.
func checkRelease(all []standing) error {
	text, err := os.ReadFile(versionFile)
	version := strings.TrimSpace(string(text))
	if err != nil || strings.HasSuffix(version, "-dev") {
		return err
	}
	var unproved []string
	for _, s := range all {
		if !s.current() {
			unproved = append(unproved, s.suite.Name)
		}
	}
	if len(unproved) == 0 {
		return nil
	}
	return fmt.Errorf(`%s names the release %s, but these have not passed on its code: %s; run 'make prove SUITES="system long"'`,
		versionFile, version, strings.Join(unproved, ", "))
}

func printStandings(out *log.Logger, all []standing) {
	const format = "%-18s %-7s %-8s %-9s %7s %13s  %s"
	out.Printf(format, "SUITE", "TIER", "RESULT", "COMMIT", "MINUTES", "COMMITS SINCE", "OWED")
	owed := 0
	for _, s := range all {
		since := "-"
		if s.since >= 0 {
			since = strconv.Itoa(s.since)
		}
		if s.owed != notOwed {
			owed++
		}
		out.Printf(format, s.suite.Name, s.suite.Tier, cmp.Or(s.last.result, "-"), cmp.Or(s.last.commit, "-"), cmp.Or(s.last.minutes, "-"), since, cmp.Or(s.owed, "no"))
	}
	out.Printf("%d of %d suites are owed.", owed, len(all))
}
