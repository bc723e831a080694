package testnet

import (
	"container/heap"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"holon/crdt"
	"holon/node/core"
	"holon/testnet/check"
)

// Config says how rough a world is. The zero value is a calm one.
type Config struct {
	Seed  uint64
	Nodes int
	// Loss and Duplicate are probabilities of a frame.
	Loss, Duplicate float64
	// DelayMax bounds the random delay of a frame; SyncMax that of a disk.
	DelayMax, SyncMax time.Duration
	// Busy is how long frames gather before a node takes them in one step; 0: one by one.
	Busy time.Duration
	// LostAfter is that of every node; 0: the preset of core.
	LostAfter time.Duration
	// FloorEvery is that of every node; 0: the preset of core.
	FloorEvery time.Duration
	// Moves: pods have the address of their host, and that changes.
	Moves bool
	// Services: clients make some, and connect to them through a data path on every node. Nodes claim subnets.
	Services bool
	// LAN: nodes have cards on a LAN, and hold floating addresses there.
	LAN bool
	// Votes: nodes vote, and guard the pods that run at most once.
	Votes bool
	// Disks: and they serve replicated volumes.
	Disks bool
	// Edge: nodes have the profile for slow links.
	Edge bool
	// Bug plants a known bug, to show that a checker catches it.
	Bug Bug
	// founder is nil in a cluster without a record of defaults.
	founder *version
}

// World is a cluster in one goroutine.
type World struct {
	Counts Counts

	cfg   Config
	now   time.Duration
	queue events
	seq   uint64
	nodes []*Node
	keys  clusterKeys
	rng   *rand.Rand // for the machines: their keys, and how long disks and runtimes take
	names *rand.Rand // for the UIDs of new objects
	// stormy: a history is played, and it is not calm yet.
	stormy bool
	// instantStarts: containers start when they are ordered to. Guards have to see that instant, and delay the order instead.
	instantStarts bool

	*faults
	net   network
	reach reach
	cast

	ledger *check.Ledger
	facts  facts
	bad    []string
	log    []string // what clients did and what broke, in order
	trace  uint64   // hash of everything that happened, in order
	onStep func(line string)
}

// New makes a world whose nodes have joined one cluster. It is for a test that says itself what happens, so all that is left
// to chance is drawn from one stream.
func New(cfg Config) *World {
	rng := rand.New(rand.NewPCG(cfg.Seed, 0x9e3779b97f4a7c15))
	return newWorld(cfg, cfg.Votes, func(string) *rand.Rand { return rng })
}

// newWorld gives each part the random stream of its name.
func newWorld(cfg Config, instantStarts bool, stream func(name string) *rand.Rand) *World {
	w := &World{cfg: cfg, now: time.Hour, instantStarts: instantStarts, rng: stream("machines"), names: stream("names"), ledger: check.NewLedger()}
	as := func(name string) part { return part{w: w, rng: stream(name)} }
	w.faults, w.net, w.reach, w.cast = &faults{part: as("faults")}, newNetwork(as("network")), newReach(w), newCast(w, as)
	w.keys = newClusterKeys(w.rng)
	for i := range cfg.Nodes {
		w.nodes = append(w.nodes, w.newNode(i))
	}
	w.members.found()
	w.after(200*time.Millisecond, w.net.maintain)
	if cfg.Services {
		w.services.connectAll(nil)
	}
	return w
}

// event is something that will happen. Equal times happen in the order in which
// they were planned.
type event struct {
	at  time.Duration
	seq uint64
	do  func()
}

type events []event

func (q events) Len() int { return len(q) }
func (q events) Less(i, j int) bool {
	return q[i].at < q[j].at || q[i].at == q[j].at && q[i].seq < q[j].seq
}
func (q events) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *events) Push(x any)   { *q = append(*q, x.(event)) }
func (q *events) Pop() any {
	old := *q
	last := old[len(old)-1]
	*q = old[:len(old)-1]
	return last
}

// eventsMax bounds one history: a world that never comes to rest is a bug.
const eventsMax = 5_000_000

// after plans do for d from now.
func (w *World) after(d time.Duration, do func()) {
	w.seq++
	heap.Push(&w.queue, event{at: w.now + d, seq: w.seq, do: do})
}

// Run lets d of virtual time pass.
func (w *World) Run(d time.Duration) {
	end := w.now + d
	for n := 0; len(w.queue) > 0 && w.queue[0].at <= end; n++ {
		if n > eventsMax {
			w.violate("world: more than %d events in %v", eventsMax, d)
			return
		}
		ev := heap.Pop(&w.queue).(event)
		w.now = ev.at
		ev.do()
	}
	w.now = end
}

// did enters an operation or a fault in the log of the history.
func (w *World) did(format string, args ...any) {
	w.log = append(w.log, fmt.Sprintf("%10.3fs ", (w.now-time.Hour).Seconds())+fmt.Sprintf(format, args...))
}

// Log lists what clients did and what broke, in order.
func (w *World) Log() []string { return w.log }

func (w *World) violate(format string, args ...any) {
	if len(w.bad) < 50 {
		w.bad = append(w.bad, fmt.Sprintf("[%v] ", w.now-time.Hour)+fmt.Sprintf(format, args...))
	}
}

// Violations lists every broken rule so far.
func (w *World) Violations() []string { return append(w.ledger.Violations(), w.bad...) }

// note mixes a step into the trace.
func (w *World) note(n *Node, ev core.Event, ready *core.Ready) {
	kind, size := kindOf(ev), 0
	for i := range ready.Send {
		size += len(ready.Send[i].Frame)
	}
	for i := range ready.Persist {
		size += len(ready.Persist[i].Value)
	}
	for _, x := range [...]int{int(w.now), n.index, kind, size, len(ready.Persist), len(ready.Send), len(ready.Run), len(ready.Derived), int(ready.Wake)} {
		w.trace = (w.trace ^ uint64(x)) * 1099511628211
		w.trace ^= w.trace >> 29
	}
	if w.onStep != nil {
		w.onStep(fmt.Sprintf("%v %s %T %d %d %d %d %d %v", w.now, n.name, ev, size, len(ready.Persist), len(ready.Send), len(ready.Run), len(ready.Derived), ready.Wake))
	}
}

func kindOf(ev core.Event) int {
	switch ev := ev.(type) {
	case core.Received:
		return 1 + int(ev.Frame[0])
	case core.PeerUp:
		return 100
	case core.PeerDown:
		return 101
	case core.Observed:
		return 102 + len(ev.Pods)
	case core.Ordered:
		return 300 + int(ev.Order.Kind)
	case core.HostChanged:
		return 400
	case core.Asked:
		return 401
	}
	return 402
}

// Trace names the run: equal traces are equal runs.
func (w *World) Trace() uint64 { return w.trace }

func (w *World) randomReplica() (r crdt.ReplicaID) {
	for i := range r {
		r[i] = byte(w.rng.Uint32())
	}
	return r
}

// randomLive is a node whose daemon answers; nil if there is none.
func (w *World) randomLive(rng *rand.Rand) *Node {
	live := slices.DeleteFunc(slices.Clone(w.nodes), func(n *Node) bool { return !n.up || n.paused })
	if len(live) == 0 {
		return nil
	}
	return live[rng.IntN(len(live))]
}
