package explain

import (
	"context"
	"slices"
	"sync"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/view"
	"holon/node/core"
	"holon/node/internal/monitor/problems"
	"holon/node/internal/shell/host"
	"holon/node/internal/shell/object"
	"holon/node/internal/traffic"
)

// After deriving the list, one who follows it rests for restFactor times as long as that took, within these bounds.
// However busy the cluster is, it then takes a small share of a core.
const (
	restMin, restMax = time.Second, 10 * time.Second
	restFactor       = 100
)

// problemMemo keeps the list until something changes that it is derived from.
type problemMemo struct {
	mu      sync.Mutex
	finder  problems.Finder
	healths problems.Healths // has its own lock
	basis   problemBasis
	again   time.Time
	list    *[]view.Problem // another pointer only for another list

	selected   map[string][]string // see problems.Input
	selectedAt [2]cache.Mark
}

type problemBasis struct {
	view               *core.View
	cache              *cache.State
	reasons, conflicts uint64
	diskError          string
	fleet              *state.Fleet
}

// Problems lists all that is wrong, the worst first. Do not change the slice.
func (x *Explainer) Problems() []view.Problem { return *x.problemList() }

func (x *Explainer) problemList() *[]view.Problem {
	list, _ := x.currentProblems()
	return list
}

func (x *Explainer) currentProblems() (list *[]view.Problem, again time.Time) {
	m := &x.problems
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	basis := problemBasis{x.cfg.View(), x.cfg.Cache.Now(), x.reasonChanges.Load(), x.conflictChanges.Load(), x.cfg.DiskError(), x.cfg.Fleet()}
	if m.list != nil && basis == m.basis && (m.again.IsZero() || now.Before(m.again)) {
		return m.list, m.again
	}
	found, again := m.finder.Find(x.problemInput(now, &basis))
	if m.basis, m.again = basis, again; m.list == nil || !slices.Equal(*m.list, found) {
		m.list = &found
	}
	return m.list, again
}

func (x *Explainer) problemInput(now time.Time, basis *problemBasis) problems.Input {
	in := problems.Input{
		Now: now, Node: x.cfg.Node, View: basis.view, Cache: basis.cache, DiskError: basis.diskError, Unabridged: x.cfg.Traffic.ForStatus(),
		Conflicts: map[string]int{}, Healths: &x.problems.healths, Fleet: basis.fleet,
		Why: func(workload state.Key) []core.SlotExplanation {
			said, _ := x.reasons.Load(workload)
			e, _ := said.(core.Explanation)
			return e.Slots
		},
		StateSince: func(member string) time.Time {
			since, _ := x.history.Member(member)
			return since
		},
	}
	for key := range x.conflicts.Range {
		in.Conflicts[object.APIKey(key.(state.Key)).Namespace]++
	}
	survey := x.cfg.Ingresses.Survey(basis.cache)
	in.Ingresses, in.IngressFaults = survey.Ingresses, survey.Problems
	for _, w := range survey.Wishes {
		in.Orders = append(in.Orders, problems.Order{Namespace: w.Namespace, Ingress: w.Ingress, Secret: w.Secret, Hosts: w.Hosts, Lack: w.Lack(), DNS: w.DNS})
	}
	for _, c := range survey.Certificates {
		in.Certificates = append(in.Certificates, problems.Certificate{
			Namespace: c.Namespace, Ingress: c.Ingress, Secret: c.Secret, Hosts: c.Leaf.DNSNames, From: c.Leaf.NotBefore, Until: c.Leaf.NotAfter, Renewed: c.Renewed,
		})
	}
	if slices.ContainsFunc(basis.view.Members, unable) {
		m := &x.problems
		if marks := [2]cache.Mark{basis.cache.Mark(state.Pods), basis.cache.Mark(state.NetworkPolicies)}; marks != m.selectedAt {
			_, m.selected = traffic.SelectedPods(basis.cache, "", func(cache.Object) bool { return true })
			m.selectedAt = marks
		}
		in.Selected = m.selected
	}
	return in
}

func unable(m core.MemberView) bool {
	return m.InReach() && m.Status != nil && !m.Status.Enforcement.Able && !m.Status.Witness
}

// AwaitProblems returns the list as soon as it differs from last, or the error of ctx. Do not change the slice.
func (x *Explainer) AwaitProblems(ctx context.Context, last []view.Problem) ([]view.Problem, error) {
	for {
		changed, began := x.signal.Changed(), time.Now()
		list, again := x.currentProblems()
		if !slices.Equal(*list, last) {
			return *list, nil
		}
		select {
		case <-time.After(min(max(restFactor*time.Since(began), restMin), restMax)):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		var due <-chan time.Time
		if !again.IsZero() {
			due = time.After(time.Until(again))
		}
		select {
		case <-changed:
		case <-due:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// watchEvery is how often at most the list is derived while nobody reads it.
const watchEvery = 10 * time.Second

// WatchProblems derives the list now and then until ctx ends. Some problems count only once this node has seen them for a while,
// and the first to ask after an hour must not be told that all is well.
func (x *Explainer) WatchProblems(ctx context.Context) {
	for host.Sleep(ctx, watchEvery) {
		x.currentProblems()
	}
}

// Unsettled reports whether a problem is listed, or it is too early to tell that it is over.
func (x *Explainer) Unsettled(id string) bool {
	x.currentProblems()
	m := &x.problems
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.finder.Undecided(id) || slices.ContainsFunc(*m.list, func(p view.Problem) bool { return p.ID == id })
}

func (x *Explainer) problemEntries(view.Entries) view.Entries {
	all := view.Entries{}
	for _, p := range x.Problems() {
		all[p.ID] = view.NewEntry(p.Right(), p)
	}
	return all
}
