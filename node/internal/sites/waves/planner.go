package waves

import (
	"maps"
	"slices"
	"time"

	"holon/crdt/state"
)

// Input is what a node of the hub knows. Its times are of one monotonic clock.
type Input struct {
	Now       time.Duration
	Listening time.Duration // since when some node of the hub has taken calls
	Heard     map[string]Heard
	Sites     []*state.Site // by name
	Releases  []*state.Release
	Ledger    Ledger
}

// Plan is what to store. Orders may be stored only after the voters have put Ledger in the place of the Input's.
type Plan struct {
	Ledger Ledger
	Orders []state.SiteOrder
	Soaked map[string]map[string]int64 // the new status.soaked of some sites
}

// Planner remembers since when sites are current. One that is new starts their soak times again. The zero value is ready.
type Planner struct {
	since map[soak]time.Duration
}

type soak struct {
	site, release string
	serial        int64
}

// Step is called every few seconds.
func (p *Planner) Step(in *Input) Plan {
	sites := make([]*site, len(in.Sites))
	last := in.Ledger.Serial
	for i, s := range in.Sites {
		sites[i] = in.siteOf(s)
		last = max(last, sites[i].order.Serial) // in case somebody has deleted the ledger
	}
	plan := Plan{Ledger: Ledger{Serial: in.Ledger.Serial, Since: in.Ledger.Since, Releases: map[string]Waves{}}, Soaked: map[string]map[string]int64{}}
	serial, offers, since := last+1, map[*site][]state.ReleaseCommit{}, map[soak]time.Duration{}
	for _, r := range in.Releases {
		waves := wavesOf(r, sites)
		approved := advance(r, waves, in.Ledger.Releases[string(r.UID)], serial)
		plan.Ledger.Releases[string(r.UID)] = approved
		for _, w := range waves {
			a := approved[w.Name()]
			p.soak(&w, a.ReleaseCommit, since, plan.Soaked)
			if a.Serial > 0 && !a.Halted && !r.Spec.Hold {
				for _, s := range w.turn(a.ReleaseCommit) {
					offers[s] = append(offers[s], a.ReleaseCommit)
				}
			}
		}
	}
	p.since = since
	for _, s := range sites {
		if order, due := s.nextOrder(offers[s]); due {
			order.Serial = serial
			plan.Orders = append(plan.Orders, order)
		}
	}
	if len(plan.Orders) > 0 || !plan.Ledger.Equal(&in.Ledger) {
		plan.Ledger.Serial = serial
	}
	return plan
}

// advance is rules 1 and 3. A new commit gets the serial.
func advance(r *state.Release, waves []wave, before Waves, serial int64) Waves {
	after := Waves{}
	var previous Approval
	opens := false
	for i, w := range waves {
		now, wanted := before[w.Name()], r.Wanted()
		now.Release = r.Name
		switch {
		case r.Spec.Hold:
		case i == 0 && wanted.Commit != "" && (wanted.Commit != now.Commit || wanted.Prune && !now.Prune):
			wanted.Serial = serial
			now = Approval{ReleaseCommit: wanted}
		case opens && previous.Serial > now.Serial:
			now = Approval{ReleaseCommit: previous.ReleaseCommit}
		}
		t := w.tally(now.ReleaseCommit)
		// Once the wave before has gone on to a mend, nothing is left that could show a halted commit to be good after all.
		stays := now.Halted && (t.mayFail() || previous.Serial > now.Serial)
		now.Halted = t.fails() || stays || previous.Halted && previous.Serial == now.Serial
		if previous, opens = now, !now.Halted && t.passes(); now.Serial > 0 {
			after[w.Name()] = now
		}
	}
	return after
}

// soak notes the sites that have been current for long enough. It goes by their calls and not by the time now, so a site that
// says "current" and is never heard again does not soak.
func (p *Planner) soak(w *wave, c state.ReleaseCommit, since map[soak]time.Duration, done map[string]map[string]int64) {
	for _, s := range w.sites {
		key, standing := soak{s.Name, c.Release, c.Serial}, s.standing(c)
		first, known := p.since[key]
		switch {
		case standing == current && !known:
			since[key] = s.heard.At
		case known && (standing == current || standing == overdue):
			since[key] = first
		}
		if standing != current || s.heard.At-since[key] < max(w.SoakTime(), soakMin) {
			continue
		}
		if done[s.Name] == nil {
			done[s.Name] = map[string]int64{}
			for _, source := range s.report.Sources { // and no others, so that the map cannot grow for ever
				if serial := s.Status.Soaked[source.Release]; serial > 0 {
					done[s.Name][source.Release] = serial
				}
			}
		}
		done[s.Name][c.Release] = c.Serial
	}
}

// turn lists the sites whose orders are to name the wave's commit, and that have not taken it yet.
func (w *wave) turn(c state.ReleaseCommit) (sites []*site) {
	t := w.tally(c)
	busy := t.count[offered] + t.count[updating] + t.count[overdue]
	for _, s := range w.sites {
		switch standing := s.standing(c); {
		case standing == offered:
			sites = append(sites, s)
		case standing == waiting && s.presence == present && (w.AtOnce == 0 || busy < int(w.AtOnce)):
			sites, busy = append(sites, s), busy+1
		}
	}
	return sites
}

// nextOrder is rules 4 and 5. The order keeps the commits that the site has taken, and drops offers that no longer stand.
func (s *site) nextOrder(offers []state.ReleaseCommit) (order state.SiteOrder, due bool) {
	if s.presence != present || s.held() {
		return order, false
	}
	commits := map[string]state.ReleaseCommit{}
	for _, c := range s.order.Releases {
		if source, _ := sourceOf(s.report, c.Release); source.Serial == c.Serial {
			commits[c.Release] = c
		}
	}
	for _, c := range offers {
		commits[c.Release] = c
	}
	order = state.SiteOrder{Site: s.Name, Values: s.Spec.Values}
	for _, name := range slices.Sorted(maps.Keys(commits)) {
		order.Releases = append(order.Releases, commits[name])
	}
	// After a confirmation, the hub's last order is one that the site would refuse.
	return order, !slices.Equal(order.Releases, s.order.Releases) || !maps.Equal(order.Values, s.order.Values) || s.order.Serial < s.report.Serial
}
