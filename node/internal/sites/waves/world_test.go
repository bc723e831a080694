package waves

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state"
)

// The commits of the tests say by their names what they do to a shop.
const (
	crashes = "crashes" // its pods never get ready
	cuts    = "cuts"    // it looks well for one call, and then the uplink is gone
	hangs   = "hangs"   // it stays updating

	tick = 5 * time.Second
)

// shop is the far end of a Site.
type shop struct {
	*state.Site
	dark   bool
	order  state.SiteOrder
	commit state.ReleaseCommit
	calls  int      // since it took the commit
	ran    []string // every commit that it ever took
}

// world is a hub with one release, and its shops.
type world struct {
	t        *testing.T
	in       Input
	planner  Planner
	release  *state.Release
	shops    []*shop
	noVoters bool
	writes   int
}

func newWorld(t *testing.T, canaries, others int) *world {
	w := &world{t: t, in: Input{Now: time.Hour, Listening: time.Hour, Heard: map[string]Heard{}}}
	w.release = &state.Release{
		ObjectMeta: metav1.ObjectMeta{Name: "till", UID: "1"}, Spec: state.ReleaseSpec{Waves: []state.Wave{{Selector: "wave=canary"}, {}}},
	}
	w.in.Releases = []*state.Release{w.release}
	for i := range canaries + others {
		s := &state.Site{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprintf("shop%03d", i)}}
		if i < canaries {
			s.Labels = map[string]string{"wave": "canary"}
		}
		w.shops, w.in.Sites = append(w.shops, &shop{Site: s}), append(w.in.Sites, s)
	}
	w.push("v1", 30*time.Minute)
	w.want(0, len(w.shops), "v1")
	return w
}

func (w *world) push(commit string, wait time.Duration) {
	w.release.Spec.Commit = commit
	w.run(wait)
}

func (w *world) run(d time.Duration) {
	for end := w.in.Now + d; w.in.Now < end; w.in.Now += tick {
		for i, s := range w.shops {
			if turn := time.Duration(i) * tick; !s.dark && (w.in.Now+turn)%time.Minute == 0 {
				w.call(s)
			}
		}
		w.step()
	}
}

func (w *world) step() {
	plan := w.planner.Step(&w.in)
	for _, s := range w.shops {
		if soaked := plan.Soaked[s.Name]; soaked != nil {
			s.Status.Soaked, w.writes = soaked, w.writes+1
		}
	}
	if w.noVoters || plan.Ledger.Equal(&w.in.Ledger) && len(plan.Orders) == 0 {
		return
	}
	if plan.Ledger.Serial <= w.in.Ledger.Serial {
		w.t.Fatalf("a plan with writes leaves the serial at %d", plan.Ledger.Serial)
	}
	w.in.Ledger, w.writes = plan.Ledger, w.writes+1
	for _, order := range plan.Orders {
		at := slices.IndexFunc(w.shops, func(s *shop) bool { return s.Name == order.Site })
		w.shops[at].Status.Orders = state.SiteOrders{"n1": order}
	}
}

func (w *world) call(s *shop) {
	if s.calls++; s.commit.Commit == cuts && s.calls > 1 {
		s.dark = true
		return
	}
	w.report(s)
	order, due := w.in.Ledger.Deliverable(s.Site, func(string) *state.Release { return w.release })
	if !due {
		return
	}
	if order.Serial <= s.order.Serial {
		w.t.Fatalf("%s has serial %d, and is sent %d", s.Name, s.order.Serial, order.Serial)
	}
	s.order = order
	if c := order.Release("till"); c.Serial > 0 && c != s.commit {
		if c.Commit != s.commit.Commit {
			s.ran, s.calls = append(s.ran, c.Commit), 0
		}
		s.commit = c
	}
	w.report(s)
}

func (w *world) report(s *shop) {
	source := state.SiteSource{Name: "holon-git/till", Release: "till", Serial: s.commit.Serial, Commit: s.commit.Commit, State: state.SiteCurrent}
	switch {
	case s.commit.Serial == 0:
		source.State = state.SiteWaiting
	case s.calls == 0 || s.commit.Commit == hangs:
		source.State = state.SiteUpdating
	case s.commit.Commit == crashes:
		source.State, source.Message = state.SiteFailed, "it keeps crashing"
	}
	report := state.SiteReport{Serial: s.order.Serial, Sources: []state.SiteSource{source}}
	digest, _ := json.Marshal(report)
	if w.in.Heard[s.Name] = (Heard{w.in.Now, string(digest)}); s.Status.Last.Digest != string(digest) {
		s.Status.Last, w.writes = state.SiteCall{Digest: string(digest), Report: report}, w.writes+1
	}
}

// restart is that of all the hub's nodes at once.
func (w *world) restart() {
	w.planner, w.in.Heard, w.in.Listening = Planner{}, map[string]Heard{}, w.in.Now
}

// backup returns what restores the hub.
func (w *world) backup() (restore func()) {
	ledger, spec, statuses := w.in.Ledger, w.release.Spec, map[*shop]state.SiteStatus{}
	for _, s := range w.shops {
		statuses[s] = s.Status
	}
	return func() {
		w.in.Ledger, w.release.Spec = ledger, spec
		for s, status := range maps.All(statuses) {
			s.Status = status
		}
		w.restart()
	}
}

// want checks all the commits that some shops have ever run.
func (w *world) want(from, to int, commits ...string) {
	w.t.Helper()
	for _, s := range w.shops[from:to] {
		if !slices.Equal(s.ran, commits) {
			w.t.Fatalf("%s has run %v, want %v; the release: %+v", s.Name, s.ran, commits, w.fleet().Releases[0])
		}
	}
}

func (w *world) having(commit string) (n int) {
	for _, s := range w.shops {
		if slices.Contains(s.ran, commit) {
			n++
		}
	}
	return n
}

func (w *world) fleet() state.Fleet { return Survey(&w.in, time.Unix(1e9, 0)) }

func (w *world) wantRelease(word, message string) {
	w.t.Helper()
	if r := w.fleet().Releases[0]; r.State != word || r.Message != message {
		w.t.Fatalf("the release is %s: %q\nwant %s: %q", r.State, r.Message, word, message)
	}
}

func (w *world) wantSite(i int, word string) {
	w.t.Helper()
	if s := w.fleet().Sites[i]; s.State != word {
		w.t.Fatalf("%s is %s (%s), want %s", s.Name, s.State, s.Message, word)
	}
}
