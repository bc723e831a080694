// Package problems derives the one list of what is wrong in the cluster from a node's view and cache. It does no I/O and
// reads no clock.
package problems

import (
	"cmp"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/internal/intent"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/view"
	"holon/node/core"
	"holon/node/ingress"
	"holon/node/internal/kube/podsecurity"
	"holon/node/network"
)

// sources are all that find problems. Each runs whenever somebody reads the list and something has changed, so it must be cheap.
// Of several problems with one ID, the first of the worst is kept.
var sources = []func(*Input) []view.Problem{
	nodes, // first, because the others blame them
	members,
	voters,
	operators,
	rotation,
	troubles,
	replicated, // before the workloads, which blame volumes
	workloads,
	operations,
	invalidMerges,
	heldBack,
	podSecurity,
	autoscalers, // after the workloads, whose pods they need
	failedJobs,
	backups,
	drills,
	certificates,
	orders,
	ingresses,
	credentials,
	newImages,
	conflicts,
	addresses,
	balancers,
	sharedNodePorts,
	receivers,
	gitSources,
	fleet,
}

// Input is what problems are derived from.
type Input struct {
	Now   time.Time
	Node  string // this one
	View  *core.View
	Cache *cache.State
	// Why is what the core said last about the slots of a workload.
	Why func(workload state.Key) []core.SlotExplanation
	// StateSince is when this node saw a member's state change last; zero: it has not.
	StateSince   func(member string) time.Time
	Healths      *Healths
	DiskError    string          // why this node stores nothing, which may keep it from saying so in its status
	Unabridged   []state.Trouble // this node's, with their whole texts
	Conflicts    map[string]int  // how many objects have some, by namespace
	Certificates []Certificate
	Orders       []Order
	Selected     map[string][]string // by node, the running pods that NetworkPolicies select; needed only if a node cannot enforce them
	// Ingresses are those that holon serves, and IngressFaults what their compiler has found.
	Ingresses     []network.Ingress
	IngressFaults []ingress.Problem
	Fleet         *state.Fleet // nil: the cluster is no hub

	finder *Finder
	again  time.Time
	waits  map[string]time.Time
	// broken has the ID of the problem of each node that runs no new pods; an empty one if that is planned and will soon be over.
	broken map[string]string
	// stalledBy has the ID of the problem of each claim whose replicated volume cannot be used.
	stalledBy map[state.Key]string
}

// Reached reports whether a time has come. If it has not, the list is derived again then.
func (in *Input) Reached(t time.Time) bool {
	if !in.Now.Before(t) {
		return true
	}
	if in.again.IsZero() || t.Before(in.again) {
		in.again = t
	}
	return false
}

// lasted reports whether something that has no time of its own has been asked about in every round for so long.
// If what is the ID of a problem, that is Undecided meanwhile.
func (in *Input) lasted(what string, d time.Duration) bool {
	in.waits[what] = cmp.Or(in.finder.waits[what], in.Now)
	reached := in.Reached(in.waits[what].Add(d))
	if !reached {
		in.finder.undecided[what] = true
	}
	return reached
}

// Finder derives the list, and remembers what it needs from one time to the next. The zero value is ready.
type Finder struct {
	since, waits map[string]time.Time
	undecided    map[string]bool // see Undecided

	pods        digest[pod]
	workloads   [len(workloadResources)]digest[workload]
	autoscalers digest[autoscaler]
	nodePorts   digest[[]int64]
	jobs        digest[job]
	backups     digest[[]backupTrouble]
	drills      digest[holonv1.Drilled]
	credentials digest[credential]
	updates     digest[*holonv1.UpdateRecord]
	operations  digest[*intent.Record]
	pools       digest[[]state.FloatingAddress]
	services    digest[[]string]
	leased      [len(leasedResources)]digest[bool]
	leases      digest[lock]
	configMaps  digest[lock]
	endpoints   digest[lock]
	security    podsecurity.Survey
}

// Find lists the problems, the worst first. Unless again is zero, the list may be different then although nothing has changed.
func (f *Finder) Find(in Input) (list []view.Problem, again time.Time) {
	in.finder, in.waits, in.broken = f, map[string]time.Time{}, map[string]string{}
	in.stalledBy, list = map[state.Key]string{}, []view.Problem{}
	f.undecided = map[string]bool{}
	at := map[string]int{}
	for _, source := range sources {
		for _, p := range source(&in) {
			if holonv1.OfDrill(p.Object.Namespace, "") { // the drill judges its copy, and its result is on the real claims
				continue
			}
			if i, listed := at[p.ID]; !listed {
				at[p.ID], list = len(list), append(list, p)
			} else if p.Severity.Rank() > list[i].Severity.Rank() {
				list[i] = p
			}
		}
	}
	since := make(map[string]time.Time, len(list))
	for i := range list {
		p := &list[i]
		p.Since = cmp.Or(p.Since, f.since[p.ID], in.Now).UTC().Truncate(time.Second)
		since[p.ID] = p.Since
	}
	f.since, f.waits = since, in.waits
	link(list, at)
	slices.SortFunc(list, func(a, b view.Problem) int {
		return cmp.Or(b.Severity.Rank()-a.Severity.Rank(), breadth(&b)-breadth(&a), cmp.Compare(a.ID, b.ID))
	})
	return list, in.again
}

// link has each effect name the first cause of its chain, and makes each cause as severe as its worst effect.
func link(list []view.Problem, at map[string]int) {
	const chainMax = 4
	roots := make([]int, len(list))
	for i := range list {
		root := i
		for range chainMax {
			if next, listed := at[list[root].CausedBy]; listed {
				if root = next; list[i].Severity.Rank() > list[root].Severity.Rank() {
					list[root].Severity = list[i].Severity
				}
			}
		}
		roots[i] = root
	}
	for i, root := range roots {
		if list[i].CausedBy = ""; root != i {
			list[i].CausedBy = list[root].ID
		}
	}
}

// breadth puts the cluster before its nodes, and those before what runs on them.
func breadth(p *view.Problem) int {
	switch p.Object.Resource {
	case "":
		return 2
	case state.Nodes:
		return 1
	}
	return 0
}
