package plan

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"holon/crdt/state"
)

// A world is some nodes, a repository, and objects that merge as holon's do: the higher Lamport time wins, whatever the commit.
type world struct {
	t       *testing.T
	rng     *rand.Rand
	now     time.Duration
	spec    state.GitSourceSpec
	nodes   []*node
	commits []state.GitCommit // in the order of their pushes, which is what newer means
	files   map[string][fields]int

	values, refusal string // the digest, and the reason with which a fetched commit is refused
	looks, reports  int
}

const fields = 3

type register struct{ value, stamp int }

type node struct {
	Follower
	name    string
	side    int
	sees    int // the index of the commit that its mirror is stuck at, or live or offline
	noGit   bool
	status  map[string]state.GitReport
	objects [fields]register
	lamport int
	held    []string
	look    *Look
	apply   *Apply
	written int
}

const (
	live    = -1
	offline = -2
)

func newWorld(t *testing.T, seed uint64, size int) *world {
	w := &world{t: t, rng: rand.New(rand.NewPCG(seed, 0)), spec: state.GitSourceSpec{Interval: "5s"}, files: map[string][fields]int{}}
	for i := range size {
		w.nodes = append(w.nodes, &node{name: fmt.Sprint("n", i), sees: live, status: map[string]state.GitReport{}})
	}
	w.push(false)
	return w
}

// push makes a commit. With few values, many commits revert others.
func (w *world) push(force bool) {
	c := state.GitCommit{ID: fmt.Sprint("c", len(w.commits)), Time: int64(len(w.commits))}
	if len(w.commits) > 0 {
		parent := w.commits[len(w.commits)-1]
		if c.Ancestors = parent.Ancestors; !force {
			c.Ancestors = append([]string{parent.ID}, parent.Ancestors[:min(len(parent.Ancestors), 3)]...)
		}
	}
	w.files[c.ID] = [fields]int{1 + w.rng.IntN(3), 1 + w.rng.IntN(3), 1 + w.rng.IntN(3)}
	w.commits = append(w.commits, c)
}

func (w *world) run(seconds int) {
	for range seconds {
		w.now += time.Second
		for _, i := range w.rng.Perm(len(w.nodes)) {
			w.step(w.nodes[i])
			w.gossip()
		}
	}
}

func (w *world) gossip() {
	for _, a := range w.nodes {
		for _, b := range w.nodes {
			if a.side != b.side {
				continue
			}
			for name, r := range b.status {
				if r.Seq > a.status[name].Seq {
					a.status[name] = r
				}
			}
			for i, r := range b.objects {
				if own := a.objects[i]; r.stamp > own.stamp || r.stamp == own.stamp && r.value > own.value {
					a.objects[i] = r
				}
			}
			a.lamport = max(a.lamport, b.lamport)
		}
	}
}

func (w *world) source(n *node) *state.GitSource {
	return &state.GitSource{Spec: w.spec, Status: state.GitSourceStatus{Nodes: maps.Clone(n.status)}}
}

func (w *world) step(n *node) {
	m := &Moment{Now: w.now, Self: n.name, Source: w.source(n), Values: w.values, Held: n.held}
	for _, other := range w.nodes {
		if other.side == n.side {
			m.Reached = append(m.Reached, other.name)
		}
	}
	m.Whole, m.Majority = len(m.Reached) == len(w.nodes), 2*len(m.Reached) > len(w.nodes)
	s := n.Next(m)
	if s.Apply != nil {
		w.checkApply(m, s.Apply)
	}
	if s.Report != nil {
		n.status[n.name] = *s.Report
		w.reports++
	}
	switch {
	case s.Look != nil:
		n.look = s.Look
		w.looks++
	case s.Apply != nil:
		n.apply, n.written = s.Apply, 0
	case n.look != nil:
		n.Looked(w.now, w.sight(n))
		n.look = nil
	case n.apply != nil && (s.Cancel || n.written == fields):
		n.Applied(Outcome{})
		n.apply = nil
	case n.apply != nil:
		if value := w.files[n.apply.Commit.ID][n.written]; n.objects[n.written].value != value {
			n.lamport += 1 + w.rng.IntN(50)
			n.objects[n.written] = register{value, n.lamport}
		}
		n.written++
	}
}

func (w *world) checkApply(m *Moment, a *Apply) {
	for node, r := range m.Source.Status.Nodes {
		if r.Run.Line == w.spec.Line() && r.Run.Commit.Time > a.Commit.Time {
			w.t.Fatalf("%s applies %s although it knows that %s applied %s", m.Self, a.Commit.ID, node, r.Run.Commit.ID)
		}
	}
	if !slices.Contains(m.Held, a.Commit.ID) || !m.Majority && (a.Prune || w.spec.MajorityOnly) {
		w.t.Fatalf("%s applies %+v, with the checkouts %v and majority %v", m.Self, a, m.Held, m.Majority)
	}
}

func (w *world) sight(n *node) Sight {
	head := w.commits[len(w.commits)-1]
	if w.spec.Commit != "" {
		head = w.commits[slices.IndexFunc(w.commits, func(c state.GitCommit) bool { return c.ID == w.spec.Commit })]
	}
	switch {
	case w.spec.Commit != "" && head.ID == n.look.Known.ID:
	case n.noGit:
		return Sight{Reason: state.GitMissing}
	case n.sees == offline:
		return Sight{Reason: state.GitFetchFailed, Message: fmt.Sprint("no answer after ", w.now.Milliseconds(), " ms")}
	case n.sees != live:
		head = w.commits[n.sees]
	}
	if head.ID != n.look.Known.ID {
		n.held = append(slices.DeleteFunc(n.held, func(id string) bool { return id != n.look.Keep }), head.ID)
	}
	return Sight{Head: head, Reason: w.refusal}
}

func (w *world) wantEverywhere(commit string) {
	w.t.Helper()
	for _, n := range w.nodes {
		for i, r := range n.objects {
			if r.value != w.files[commit][i] {
				w.t.Fatalf("%s has %v, but %s says %v; status: %+v", n.name, n.objects, commit, w.files[commit], n.status)
			}
		}
	}
}

func (w *world) all(change func(*node)) {
	for _, n := range w.nodes {
		change(n)
	}
}

func TestSplitsEndAtTheNewestCommit(t *testing.T) {
	for seed := range uint64(60) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := newWorld(t, seed, 2+int(seed%4))
			w.spec.MajorityOnly, w.nodes[0].noGit = seed%7 == 0, seed%5 == 0
			crashes := seed%2 == 0
			for range 25 {
				switch n := w.nodes[w.rng.IntN(len(w.nodes))]; w.rng.IntN(6) {
				case 0, 1:
					w.push(w.rng.IntN(3) == 0)
				case 2:
					w.all(func(n *node) { n.side = w.rng.IntN(2) })
				case 3, 4:
					n.sees = []int{live, live, offline, w.rng.IntN(len(w.commits))}[w.rng.IntN(4)]
				case 5:
					if crashes {
						n.Follower, n.held, n.look, n.apply = Follower{}, nil, nil, nil
					}
				}
				w.run(w.rng.IntN(14))
			}
			if !crashes { // the heal needs no repository
				w.all(func(n *node) { n.side, n.sees = 0, offline })
				w.run(70)
				if node, newest := w.source(w.nodes[0]).Status.Newest(w.spec.Line()); node != "" {
					w.wantEverywhere(newest.Commit.ID)
				}
				w.reports = 0
				if w.run(30); w.reports > 0 {
					t.Fatalf("%d writes while nothing changed", w.reports)
				}
			}
			w.all(func(n *node) { n.side, n.sees = 0, live })
			w.run(70)
			head := w.commits[len(w.commits)-1].ID
			w.wantEverywhere(head)
			if s := w.source(w.nodes[0]).Summary(); s.State != state.GitApplied || s.Run.Commit.ID != head {
				t.Fatalf("the summary is %+v", s)
			}
			w.looks, w.reports = 0, 0
			if w.run(30); w.reports > 0 || w.looks < 4 || w.looks > 6 {
				t.Fatalf("in six intervals of quiet there were %d looks and %d writes", w.looks, w.reports)
			}
		})
	}
}

func TestABranchThatGoesBackWaitsForARewind(t *testing.T) {
	w := newWorld(t, 1, 3)
	w.push(false)
	w.files["c0"], w.files["c1"] = [fields]int{1, 1, 1}, [fields]int{2, 2, 2}
	w.run(20)
	w.all(func(n *node) { n.sees = 0 })
	w.spec.Sync = "now"
	w.run(30)
	w.wantEverywhere("c1")
	if s := w.source(w.nodes[0]).Summary(); s.State != state.GitOlderCommit {
		t.Fatalf("the summary is %+v", s)
	}
	w.spec.Rewind = "now"
	w.run(20)
	w.wantEverywhere("c0")

	w.spec.Suspend, w.looks = true, 0
	w.all(func(n *node) { n.sees = live })
	if w.run(20); w.looks > 0 {
		t.Fatal("a suspended source is looked at")
	}
}

func (w *world) wantState(want, commit string) {
	w.t.Helper()
	if s := w.source(w.nodes[0]).Summary(); s.State != want || s.Run.Commit.ID != commit {
		w.t.Fatalf("want %s at %q, got %+v", want, commit, s)
	}
}

func TestANamedCommitIsAppliedOldOrNew(t *testing.T) {
	w := newWorld(t, 1, 3)
	w.push(false)
	w.files["c0"], w.files["c1"] = [fields]int{1, 1, 1}, [fields]int{2, 2, 2}
	w.spec.Release = "till"
	if w.run(20); w.looks+w.reports > 0 {
		t.Fatal("a source without an order is looked at")
	}
	w.wantState(state.GitPending, "")
	w.nodes[0].sees = offline
	for _, commit := range []string{"c1", "c0"} {
		w.spec.Commit = commit
		w.run(20)
		w.wantEverywhere(commit)
		w.nodes[0].sees = live
	}
	if node, _ := Newest(w.source(w.nodes[0])); node != "n1" {
		t.Fatalf("%s has fetched all again, where n1 had the commit before", node)
	}
	w.all(func(n *node) { n.Follower, n.held, n.sees, n.look = Follower{}, nil, offline, nil })
	w.reports = 0
	if w.run(60); w.reports > 0 {
		t.Fatalf("%d writes after a reboot without the repository", w.reports)
	}
	w.wantState(state.GitApplied, "c0")
	w.spec.Commit = "c1"
	w.run(20)
	w.wantState(state.GitFetchFailed, "c0")
}

// n0 still has its run and its checkout of c0, but c0 may prune most of what c1 has brought since.
func TestGoingBackToACommitReadsItAgain(t *testing.T) {
	w := newWorld(t, 1, 2)
	w.push(false)
	w.files["c0"], w.files["c1"] = [fields]int{1, 1, 1}, [fields]int{2, 2, 2}
	w.spec.Commit = "c0"
	w.run(20)
	w.spec.Commit, w.nodes[0].sees = "c1", offline
	w.run(20)
	w.spec.Commit, w.nodes[0].sees, w.refusal = "c0", live, state.GitPruneWaits
	w.run(20)
	w.wantEverywhere("c1")
	w.spec.Interval, w.spec.Prune, w.refusal = "24h", "c0", ""
	w.run(20)
	w.wantEverywhere("c0")
}

func TestNewValuesAreReadAndApplied(t *testing.T) {
	w := newWorld(t, 1, 2)
	w.spec.Interval = "24h"
	for _, c := range []struct{ values, refusal, state, applied string }{
		{"a", "", state.GitApplied, "a"}, {"b", "", state.GitApplied, "b"},
		{"bad", state.GitReadFailed, state.GitReadFailed, "b"}, {"b", "", state.GitApplied, "b"},
	} {
		w.values, w.refusal = c.values, c.refusal
		w.run(20)
		w.wantState(c.state, "c0")
		if _, run := Newest(w.source(w.nodes[0])); run.Values != c.applied {
			t.Fatalf("%+v: the run is %+v", c, run)
		}
	}
}
