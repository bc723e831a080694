package waves

import (
	"cmp"
	"fmt"
	"maps"
	"strings"
	"time"

	"holon/crdt/state"
)

const namedMax = 3 // sites in a message

// Survey says where all sites and releases stand, going by the stored ledger. today is the time of day at in.Now.
func Survey(in *Input, today time.Time) state.Fleet {
	fleet := state.Fleet{Sites: []state.FleetSite{}, Releases: []state.FleetRelease{}}
	sites := make([]*site, len(in.Sites))
	for i, s := range in.Sites {
		sites[i] = in.siteOf(s)
	}
	behind := map[*site]standing{} // offered, or else waiting, in some release
	for _, r := range in.Releases {
		waves, approved := wavesOf(r, sites), in.Ledger.Releases[string(r.UID)]
		fleet.Releases = append(fleet.Releases, surveyRelease(r, waves, approved))
		for _, w := range waves {
			a := approvalOf(r, approved, &w)
			for _, s := range w.sites {
				if standing := s.standing(a.ReleaseCommit); standing == waiting || standing == offered {
					behind[s] = max(behind[s], standing)
				}
			}
		}
	}
	for _, s := range sites {
		row := state.FleetSite{Name: s.Name, Labels: s.Labels, Ahead: s.ahead}
		if row.State, row.Message = s.state(behind[s]); row.State != state.SiteNew {
			row.Report = s.report
		}
		if s.wasHeard {
			row.LastHeard = new(today.Add(s.heard.At - in.Now).UTC().Truncate(time.Second))
		}
		fleet.Sites = append(fleet.Sites, row)
	}
	return fleet
}

func approvalOf(r *state.Release, approved Waves, w *wave) Approval {
	a := approved[w.Name()]
	a.Release = r.Name
	return a
}

func (s *site) state(behind standing) (word, message string) {
	var worst state.SiteSource
	for _, source := range s.report.Sources {
		if worst.State == "" || badness(source.State) > badness(worst.State) {
			worst = source
		}
	}
	switch {
	case s.Status.Last.Digest == "":
		return state.SiteNew, "it has not joined yet"
	case s.presence == silent:
		return state.SiteSilent, ""
	case s.ahead:
		return state.SiteHeld, "it has taken an order that this hub does not know"
	case worst.State == state.SiteFailed || worst.State == state.SiteHeld:
		return worst.State, worst.Message
	case s.Spec.Hold:
		return state.SiteHeld, ""
	case worst.State != "" && badness(worst.State) == badness(state.SiteUpdating):
		return state.SiteUpdating, worst.Message
	case behind == offered || s.order.Serial > s.report.Serial || !maps.Equal(s.order.Values, s.Spec.Values):
		return state.SiteUpdating, "it gets its order at its next call"
	case behind == waiting:
		return state.SiteWaiting, "its turn has not come"
	case worst.State == state.SiteWaiting:
		return state.SiteWaiting, "no wave of a release " + worst.Release + " selects it"
	}
	return state.SiteCurrent, ""
}

func surveyRelease(r *state.Release, waves []wave, approved Waves) state.FleetRelease {
	out := state.FleetRelease{Name: r.Name, State: state.SiteCurrent, Error: r.Head().Error}
	var halt, progress string
	var first Approval
	var before tally
	for i, w := range waves {
		a := approvalOf(r, approved, &w)
		t := w.tally(a.ReleaseCommit)
		out.Waves = append(out.Waves, state.FleetWave{
			Name: w.Name(), Commit: a.Commit, Halted: a.Halted, Sites: len(w.sites), Current: t.count[current] + t.count[soaked],
			Updating: t.count[offered] + t.count[updating] + t.count[overdue], Failed: t.count[failed], Silent: t.count[dark] + t.count[resting],
		})
		if i == 0 {
			first = a
		}
		switch left := out.Waves[i].Updating + t.count[waiting]; {
		case a.Serial < first.Serial:
			progress = cmp.Or(progress, waves[i-1].awaited(&before))
		case a.Halted:
			halt = cmp.Or(halt, w.failures(a.ReleaseCommit))
		case left > 0:
			progress = cmp.Or(progress, fmt.Sprintf("the wave %q has %d of %d sites to go", w.Name(), left, t.counted))
		}
		before = t
	}
	switch {
	case halt != "":
		out.State, out.Message = state.ReleaseHalted, halt
	case r.Spec.Hold:
		out.State = state.SiteHeld
	case first.Serial == 0 && r.Head().Commit == "":
		out.State, out.Message = state.SiteWaiting, "the repository has not named a commit yet"
	case first.Serial == 0 || r.Head().Commit != "" && r.Head().Commit != first.Commit:
		out.State, out.Message = state.SiteWaiting, "the hub's voters have not approved its commit yet"
	case progress != "":
		out.State, out.Message = state.SiteUpdating, progress
	}
	return out
}

// awaited says why a wave has not opened the next one.
func (w *wave) awaited(t *tally) string {
	switch {
	case t.counted == 0:
		return fmt.Sprintf("the wave %q has no site that follows the release, is heard and is not held", w.Name())
	case t.mayFail():
		return fmt.Sprintf("a site of the wave %q has not called when it should have", w.Name())
	}
	return fmt.Sprintf("the wave %q has %d of the %d sites that must be current for %v", w.Name(), t.proved(), t.minCurrent, w.SoakTime())
}

// failures says why a wave is halted.
func (w *wave) failures(c state.ReleaseCommit) string {
	var named []string
	for _, s := range w.sites {
		switch source, _ := sourceOf(s.report, c.Release); {
		case len(named) == namedMax:
		case s.standing(c) == failed && source.State == state.SiteFailed:
			named = append(named, s.Name+" says: "+source.Message)
		case s.standing(c) == failed || s.standing(c) == overdue:
			named = append(named, s.Name+" has not been heard since soon after it took the commit")
		}
	}
	return strings.TrimSuffix(fmt.Sprintf("commit %s has failed in the wave %q: %s", (&state.GitCommit{ID: c.Commit}).Short(), w.Name(), strings.Join(named, "; ")), ": ")
}
