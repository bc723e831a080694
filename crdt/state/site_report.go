package state

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"
)

// Bounds of a SiteReport.
const (
	SiteReportBytesMax = 8 << 10 // as JSON
	SiteSourcesMax     = 16
	SiteAppsMax        = 32
	SiteProblemsMax    = 10
	SiteVersionsMax    = 4
	SiteTextMax        = 200 // bytes
)

// The states of a site. A source in a report has one of the first five, and so has a Release, with ReleaseHalted in place of SiteFailed.
const (
	SiteCurrent  = "current"  // it runs what it should
	SiteUpdating = "updating" // it is on its way there
	SiteFailed   = "failed"
	SiteWaiting  = "waiting" // for its turn
	SiteHeld     = "held"
	SiteSilent   = "silent" // the hub has not heard from it for a while, and knows nothing of its applications
	SiteNew      = "new"    // it has never called

	ReleaseHalted = "halted"
)

// SiteReport is what a site says about itself. It has no ages or counters, so that of a calm site stays the same.
type SiteReport struct {
	Serial       int64         `json:"serial,omitempty"`
	Interval     string        `json:"interval,omitempty"`
	Nodes        int32         `json:"nodes"`
	NodesInReach int32         `json:"nodesInReach"`
	Versions     []string      `json:"versions,omitempty"`
	Sources      []SiteSource  `json:"sources,omitempty"`
	Apps         []SiteApp     `json:"apps,omitempty"`
	Problems     []SiteProblem `json:"problems,omitempty"`
	LastBackup   string        `json:"lastBackup,omitempty"`
	Omitted      int32         `json:"omitted,omitempty"`
}

// SiteSource is a GitSource of a site.
type SiteSource struct {
	Name    string `json:"name"`
	Release string `json:"release,omitempty"`
	Serial  int64  `json:"serial,omitempty"`
	Commit  string `json:"commit,omitempty"`
	State   string `json:"state"`
	Message string `json:"message,omitempty"`
}

// SiteApp has the verdicts on an application of a site.
type SiteApp struct {
	Name     string `json:"name"`
	Answers  string `json:"answers"`
	Survives string `json:"survives"`
	BackedUp string `json:"backedUp"`
}

// SiteProblem is one of a site's problems.
type SiteProblem struct {
	Severity string `json:"severity"`
	Reason   string `json:"reason"`
	Summary  string `json:"summary"`
}

// Period is how often the site says that it calls.
func (r *SiteReport) Period() time.Duration { return (&UplinkSpec{Interval: r.Interval}).Period() }

var siteWord = regexp.MustCompile(`^[\w.+/-]{0,130}$`)

// SiteText makes one bounded line of any text, as Check wants it.
func SiteText(text string) string {
	text = strings.Join(strings.FieldsFunc(text, func(c rune) bool { return c == ' ' || !unicode.IsPrint(c) }), " ")
	if len(text) > SiteTextMax {
		text = text[:SiteTextMax-len("...")] + "..."
	}
	return strings.ToValidUTF8(text, "")
}

// Check is for a report from a site that may have been stolen. It lets words pass that it does not know, since the site may be
// newer than the hub. Its errors quote nothing.
func (r *SiteReport) Check() error {
	if len(r.Sources) > SiteSourcesMax || len(r.Apps) > SiteAppsMax || len(r.Problems) > SiteProblemsMax || len(r.Versions) > SiteVersionsMax {
		return errors.New("a list in it is too long")
	}
	words, texts := []string{r.Interval}, slices.Clone(r.Versions)
	numbers := []int64{r.Serial, int64(r.Nodes), int64(r.NodesInReach), int64(r.Omitted)}
	for _, s := range r.Sources {
		words, texts, numbers = append(words, s.Name, s.Release, s.Commit, s.State), append(texts, s.Message), append(numbers, s.Serial)
	}
	for _, a := range r.Apps {
		words, texts = append(words, a.Answers, a.Survives, a.BackedUp), append(texts, a.Name)
	}
	for _, p := range r.Problems {
		words, texts = append(words, p.Severity, p.Reason), append(texts, p.Summary)
	}
	unfit := func(text string) bool {
		return len(text) > SiteTextMax || strings.ContainsFunc(text, func(c rune) bool { return !unicode.IsPrint(c) })
	}
	_, err := time.Parse(time.RFC3339, r.LastBackup)
	switch {
	case slices.Min(numbers) < 0:
		return errors.New("a number in it is negative")
	case slices.ContainsFunc(words, func(w string) bool { return !siteWord.MatchString(w) }):
		return errors.New("a name or a state in it is not one word")
	case slices.ContainsFunc(texts, unfit):
		return errors.New("a text in it is not one short line")
	case r.LastBackup != "" && (err != nil || len(r.LastBackup) > len(time.RFC3339)):
		return errors.New("its lastBackup is not a time")
	}
	return nil
}
