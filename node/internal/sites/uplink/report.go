package uplink

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/view"
	"holon/node/core"
)

// facts are what a report is made from.
type facts struct {
	uplink   *state.Uplink
	cache    *cache.State
	members  []core.MemberView
	problems []view.Problem // the worst first
	now      time.Time
}

// reasonWord is the start of a reason. Those of pods can be more than the one word that the hub takes.
var reasonWord = regexp.MustCompile(`^\w{0,64}`)

// report always passes the hub's checks, however large the site is. It also returns all sources, with those that did not fit in.
func (f *facts) report(apps []holonv1.App) (*state.SiteReport, []state.SiteSource) {
	sources := f.sources()
	r := &state.SiteReport{
		Serial: f.uplink.Status.Orders.Newest().Serial, Interval: f.uplink.Spec.Period().String(), Sources: slices.Clone(sources), LastBackup: lastBackup(apps),
	}
	for i := range f.members {
		m := &f.members[i]
		if m.State != "left" {
			r.Nodes++
		}
		if m.InReach() {
			r.NodesInReach++
		}
		if m.InReach() && m.Status != nil {
			r.Versions = append(r.Versions, state.SiteText(strings.TrimPrefix(m.Status.HolonVersion, "holon-")))
		}
	}
	slices.Sort(r.Versions)
	r.Versions = slices.Compact(r.Versions)
	r.Versions = r.Versions[:min(len(r.Versions), state.SiteVersionsMax)]
	for _, p := range f.problems {
		if p.Reason != hubUnreachable { // if the hub gets this, that is over
			r.Problems = append(r.Problems, state.SiteProblem{Severity: string(p.Severity), Reason: reasonWord.FindString(p.Reason), Summary: state.SiteText(p.Summary)})
		}
	}
	for i := range apps {
		r.Apps = append(r.Apps, appOf(&apps[i]))
	}
	slices.SortStableFunc(r.Apps, func(a, b state.SiteApp) int { return illness(b) - illness(a) })
	fit(r)
	return r, sources
}

func appOf(a *holonv1.App) state.SiteApp {
	name := a.Name
	if a.Namespace != a.Name {
		name = a.Namespace + "/" + a.Name
	}
	return state.SiteApp{Name: state.SiteText(name), Answers: string(a.Answers.Answer), Survives: string(a.Survives.Answer), BackedUp: string(a.BackedUp.Answer)}
}

func illness(a state.SiteApp) (n int) {
	for _, answer := range []string{a.Answers, a.BackedUp, a.Survives} {
		if n *= 2; answer == string(holonv1.No) {
			n++
		}
	}
	return n
}

// lastBackup is the oldest among the applications that have data to back up.
func lastBackup(apps []holonv1.App) string {
	var oldest time.Time
	for i := range apps {
		switch a := &apps[i]; {
		case a.BackedUp.Answer == holonv1.Moot:
		case a.LastBackup == nil:
			return ""
		case oldest.IsZero() || a.LastBackup.Before(oldest):
			oldest = *a.LastBackup
		}
	}
	if oldest.IsZero() {
		return ""
	}
	return oldest.UTC().Format(time.RFC3339)
}

// fit drops what matters least until the report is within its bounds.
func fit(r *state.SiteReport) {
	all := len(r.Sources) + len(r.Apps) + len(r.Problems)
	keep := func(sources, apps, problems int) {
		r.Sources, r.Apps, r.Problems = r.Sources[:min(len(r.Sources), sources)], r.Apps[:min(len(r.Apps), apps)], r.Problems[:min(len(r.Problems), problems)]
		r.Omitted = int32(all - len(r.Sources) - len(r.Apps) - len(r.Problems))
	}
	for keep(state.SiteSourcesMax, state.SiteAppsMax, state.SiteProblemsMax); len(encode(r)) > state.SiteReportBytesMax; {
		switch wordy := slices.IndexFunc(r.Sources, func(s state.SiteSource) bool { return s.Message != "" }); {
		case len(r.Apps) > 0:
			keep(len(r.Sources), len(r.Apps)-1, len(r.Problems))
		case len(r.Problems) > 0:
			keep(len(r.Sources), 0, len(r.Problems)-1)
		case wordy >= 0:
			r.Sources[wordy].Message = ""
		default:
			keep(len(r.Sources)-1, 0, 0)
		}
	}
}

func encode(r *state.SiteReport) []byte {
	text, _ := json.Marshal(r) // plain data always encodes
	return text
}
