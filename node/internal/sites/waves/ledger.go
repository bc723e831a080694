// Package waves decides, for a hub, which commit each wave of a release has and what each site is ordered to run.
// It does no I/O and reads no clock. The rules:
//
//  1. The first wave gets each new commit at once. A later wave gets the commit of the one before it when enough of that one's
//     sites have soaked it and few enough have failed.
//  2. A site that took a commit and fell silent before it had soaked it has failed. Any other silent site counts for nothing.
//  3. A wave with too many failed sites is halted, and so are the later ones that have the same commit. No further site gets it.
//  4. Only a site that is being heard gets a new order, so one that returns goes straight to its wave's commit.
//  5. A site that has taken an order which the hub does not know is left alone, until a person confirms.
package waves

import (
	"maps"
	"time"

	"k8s.io/apimachinery/pkg/labels"

	"holon/crdt/state"
)

// Ledger is what the hub's voters have agreed on.
type Ledger struct {
	// Serial is the greatest that was given to an order or a commit.
	Serial int64 `json:"serial"`
	// Since is the serial with which the present generation began. See Confirmed.
	Since    int64            `json:"since,omitempty"`
	Releases map[string]Waves `json:"releases,omitempty"` // by UID, so a release that is made again starts at its first wave
}

// Waves has what is approved for the waves of a release, by their names.
type Waves map[string]Approval

// Approval is the commit of one wave.
type Approval struct {
	state.ReleaseCommit
	Halted bool `json:"halted,omitempty"`
}

// Equal reports whether two ledgers say the same.
func (l *Ledger) Equal(o *Ledger) bool {
	return l.Serial == o.Serial && l.Since == o.Since && maps.EqualFunc(l.Releases, o.Releases, maps.Equal[Waves, Waves])
}

// Confirmed begins a new generation, after the hub was restored. Its serials start at the time of day in milliseconds, which is
// above all that were lost, so no site's word is needed. The approvals go: they are as old as the backup, and would roll sites back.
func (l *Ledger) Confirmed(now time.Time) Ledger {
	serial := max(l.Serial+1, now.UnixMilli())
	return Ledger{Serial: serial, Since: serial}
}

// Ahead reports whether a site has taken an order of this generation that the hub does not know.
func (l *Ledger) Ahead(s *state.Site) bool {
	taken := s.Status.Last.Report.Serial
	return taken > s.Status.Orders.Newest().Serial && taken >= l.Since
}

// Deliverable returns the order that a site lacks, if it may still have it. An order can wait for months, and meanwhile its
// commit may have been halted, held or replaced. Any node can tell this without the others.
func (l *Ledger) Deliverable(s *state.Site, release func(name string) *state.Release) (state.SiteOrder, bool) {
	order, report := s.Status.Orders.Newest(), &s.Status.Last.Report
	if s.Spec.Hold || order.Serial <= report.Serial {
		return order, false
	}
	for _, c := range order.Releases {
		if source, _ := sourceOf(report, c.Release); source.Serial >= c.Serial {
			continue
		}
		r := release(c.Release)
		if r == nil || r.Spec.Hold {
			return order, false
		}
		at := selectorsOf(r).waveOf(s)
		if at < 0 || l.Releases[string(r.UID)][r.Spec.Waves[at].Name()] != (Approval{ReleaseCommit: c}) {
			return order, false
		}
	}
	return order, true
}

// selectors are those of a release's waves.
type selectors []labels.Selector

func selectorsOf(r *state.Release) (all selectors) {
	for _, w := range r.Spec.Waves {
		selector, err := labels.Parse(w.Selector)
		if err != nil {
			selector = labels.Nothing()
		}
		all = append(all, selector)
	}
	return all
}

// waveOf is -1 for a site that no wave selects.
func (all selectors) waveOf(s *state.Site) int {
	for i, selector := range all {
		if selector.Matches(labels.Set(s.Labels)) {
			return i
		}
	}
	return -1
}

// badness orders the states of sources. One that a newer site has invented counts as updating.
func badness(of string) int {
	switch of {
	case state.SiteCurrent:
		return 0
	case state.SiteWaiting:
		return 1
	case state.SiteHeld:
		return 3
	case state.SiteFailed:
		return 4
	}
	return 2
}

// sourceOf is the source that takes its commits from a release, or the worst of several.
func sourceOf(r *state.SiteReport, release string) (worst state.SiteSource, found bool) {
	for _, s := range r.Sources {
		if s.Release == release && (!found || badness(s.State) > badness(worst.State)) {
			worst, found = s, true
		}
	}
	return worst, found
}
