package waves

import (
	"time"

	"holon/crdt/state"
)

const (
	// A site is overdue when it has missed one call, and silent when it has missed three. slack is for a slow link.
	silentCalls = 3
	slack       = 15 * time.Second
	// soakMin makes a site call at least once more, whatever the wave's soak time. That shows that it still can.
	soakMin = 2 * time.Second
)

// Heard is the last call of a site to any of the hub's nodes.
type Heard struct {
	At     time.Duration
	Digest string // of the report that it had
}

type presence int

const (
	unsure  presence = iota // overdue, not heard since the hub started, or its report has not come to this node yet
	present                 // its stored report is what it says now
	silent
)

// site is a Site with what the hub makes of it at one moment.
type site struct {
	*state.Site
	report   *state.SiteReport
	order    state.SiteOrder
	heard    Heard
	wasHeard bool
	presence presence
	ahead    bool
}

func (in *Input) siteOf(s *state.Site) *site {
	t := &site{Site: s, report: &s.Status.Last.Report, order: s.Status.Orders.Newest(), ahead: in.Ledger.Ahead(s)}
	t.heard, t.wasHeard = in.Heard[s.Name]
	quiet, period := in.Now-in.Listening, t.report.Period()
	if t.wasHeard {
		quiet = in.Now - t.heard.At
	}
	switch {
	case quiet > silentCalls*period+slack:
		t.presence = silent
	case t.wasHeard && quiet <= period+period/4+slack && t.heard.Digest == s.Status.Last.Digest:
		t.presence = present
	}
	return t
}

func (s *site) held() bool { return s.Spec.Hold || s.ahead }

// standing is where a site is with the commit of its wave.
type standing int

const (
	aside    standing = iota // it is held, or has a later commit, and counts for nothing
	dark                     // silent before it took the commit; it counts for nothing
	waiting                  // it has not been offered the commit
	offered                  // and has not taken it yet
	updating                 // took it
	current
	overdue // took it, has not soaked it, and may be falling silent
	failed
	soaked
	resting // silent after it soaked it
)

func (s *site) standing(c state.ReleaseCommit) standing {
	source, _ := sourceOf(s.report, c.Release)
	took := c.Serial > 0 && source.Serial == c.Serial
	proved := took && s.Status.Soaked[c.Release] == c.Serial
	switch {
	case s.held() || source.State == state.SiteHeld || source.Serial > c.Serial:
		return aside
	case !took && s.presence == silent:
		return dark
	case !took && c.Serial > 0 && s.order.Release(c.Release) == c:
		return offered
	case !took:
		return waiting
	case source.State == state.SiteFailed || s.presence == silent && !proved:
		return failed
	case s.presence == silent:
		return resting
	case proved:
		return soaked
	case s.presence == unsure:
		return overdue
	case source.State == state.SiteCurrent:
		return current
	}
	return updating
}

// wave is one wave of a release, with its sites.
type wave struct {
	*state.Wave
	sites []*site
}

// wavesOf leaves out the sites that have no source for the release.
func wavesOf(r *state.Release, sites []*site) []wave {
	all, selectors := make([]wave, len(r.Spec.Waves)), selectorsOf(r)
	for i := range all {
		all[i].Wave = &r.Spec.Waves[i]
	}
	for _, s := range sites {
		if _, follows := sourceOf(s.report, r.Name); follows {
			if at := selectors.waveOf(s.Site); at >= 0 {
				all[at].sites = append(all[at].sites, s)
			}
		}
	}
	return all
}

// tally counts the sites of a wave by their standing.
type tally struct {
	count                          [resting + 1]int
	counted, maxFailed, minCurrent int
}

func (w *wave) tally(c state.ReleaseCommit) (t tally) {
	for _, s := range w.sites {
		t.count[s.standing(c)]++
	}
	t.counted = len(w.sites) - t.count[aside] - t.count[dark]
	t.maxFailed, t.minCurrent = w.Limits(t.counted)
	t.minCurrent = min(t.minCurrent, max(t.counted, 1)) // or dark sites would stop a wave that asks for a number
	return t
}

func (t *tally) fails() bool   { return t.count[failed] > t.maxFailed }
func (t *tally) mayFail() bool { return t.count[failed]+t.count[overdue] > t.maxFailed }
func (t *tally) proved() int   { return t.count[soaked] + t.count[resting] }
func (t *tally) passes() bool  { return !t.mayFail() && t.proved() >= t.minCurrent }
