package quorum

import (
	"container/heap"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"
)

// A world is a few machines whose clocks drift, on a network that loses, repeats and delays. Each wants to run a program
// under the same leases, and writes the same registers. Only the checks know the true time.
type world struct {
	rng        *rand.Rand
	ablate     Rule
	now        time.Duration
	queue      events
	seq        int
	nodes      []*node
	cut        map[[2]int]time.Duration // until when
	loss, late float64
	calm       bool
	checks
}

const (
	term    = 10 * time.Second
	termMax = 40 * time.Second
	drift   = 0.04
	killMax = 100 * time.Millisecond // that a guard takes
)

type event struct {
	at  time.Duration
	seq int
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
	last := (*q)[len(*q)-1]
	*q = (*q)[:len(*q)-1]
	return last
}

func (w *world) after(d time.Duration, do func()) {
	w.seq++
	heap.Push(&w.queue, event{w.now + d, w.seq, do})
}

func (w *world) upTo(d time.Duration) time.Duration { return time.Duration(w.rng.Int64N(int64(d))) }

func (w *world) run(d time.Duration) {
	end := w.now + d
	for len(w.queue) > 0 && w.queue[0].at <= end && w.violation == "" {
		e := heap.Pop(&w.queue).(event)
		w.now = e.at
		e.do()
	}
	w.now = end
}

type node struct {
	w       *world
	index   int
	seat    Seat
	rate    float64
	disk    map[string][]byte
	synced  time.Duration // when the last write is on it
	slow    time.Duration // its disk
	far     time.Duration // its link
	m       *Machine      // nil: the daemon is down
	life    int
	paused  time.Duration // until when
	wake    Instant
	waiting map[uint64]func(Result)
	guards  map[string]*guarded // these outlive the daemon, but not the machine
	dead    bool
}

// guarded is a lease file, and the program under it.
type guarded struct {
	Lease
	running, begun bool
}

var leased = []string{"a", "b"}

func newWorld(seed uint64, ablate Rule) *world {
	w := &world{rng: rand.New(rand.NewPCG(seed, 7)), ablate: ablate, cut: map[[2]int]time.Duration{}, checks: newChecks()}
	w.loss, w.late = w.rng.Float64()*0.2, w.rng.Float64()*0.08
	for i := range 2 + w.rng.IntN(6) {
		rate := 1 + drift*float64(w.rng.IntN(3)-1)
		n := &node{w: w, index: i, seat: Seat{ID(fmt.Sprint("n", i)), "0"}, rate: rate, disk: map[string][]byte{}, guards: map[string]*guarded{}}
		w.nodes = append(w.nodes, n)
		n.boot()
		w.after(w.upTo(time.Second), n.work)
	}
	first := w.nodes[0]
	first.step(func() { first.m.Found(first.clock(), w.someSeats(w.nodes)) })
	w.run(time.Second)
	return w
}

// someSeats draws 1, 3 or 5 of some nodes.
func (w *world) someSeats(of []*node) (seats []Seat) {
	size := []int{1, 3, 3, 3, 5}[w.rng.IntN(5)]
	for _, i := range w.rng.Perm(len(of))[:min(size, (len(of)-1)/2*2+1)] {
		seats = append(seats, of[i].seat)
	}
	return seats
}

func (n *node) clock() Instant { return time.Hour + Instant(float64(n.w.now)*n.rate) }

func (n *node) until(at Instant) time.Duration {
	return max(time.Duration(float64(at-n.clock())/n.rate), 0) + time.Microsecond
}

func (n *node) boot() {
	if n.m != nil || n.dead {
		return
	}
	var stored []Pair
	for _, key := range slices.Sorted(maps.Keys(n.disk)) {
		stored = append(stored, Pair{key, n.disk[key]})
	}
	m, err := New(Options{Self: n.seat, Seed: n.w.rng.Uint64(), TermMax: termMax, Ablate: n.w.ablate}, n.clock(), stored)
	if err != nil {
		panic(err)
	}
	n.m, n.waiting, n.paused, n.wake = m, map[uint64]func(Result){}, 0, 0
	for _, name := range slices.Sorted(maps.Keys(n.guards)) {
		m.Resume(name, n.guards[name].Lease)
	}
	n.step(func() {})
}

func (n *node) crash(power bool) {
	n.m = nil
	n.life++
	for _, name := range leased {
		if power {
			n.stop(name)
		}
	}
	n.w.after(n.w.upTo([]time.Duration{time.Second, 20 * time.Second}[n.w.rng.IntN(2)]), n.boot)
}

// daemon does something once the daemon is not paused, unless it has ended by then.
func (n *node) daemon(life int, do func()) {
	switch {
	case n.m == nil || n.life != life:
	case n.w.now < n.paused:
		n.w.after(n.paused-n.w.now, func() { n.daemon(life, do) })
	default:
		do()
	}
}

// step is the shell: a lease that gets shorter is written at once, and all else waits for the disk.
func (n *node) step(do func()) {
	life, w := n.life, n.w
	n.daemon(life, func() {
		do()
		n.m.Tick(n.clock())
		out, sent, leases := n.m.Take(), n.m.Flush(), map[string]Lease{}
		for _, name := range out.Leases {
			leases[name] = n.m.Lease(name)
		}
		if out.Wake != 0 && out.Wake != n.wake {
			n.wake = out.Wake
			w.after(n.until(out.Wake), func() { n.daemon(life, func() { n.step(func() {}) }) })
		}
		if n.synced = max(n.synced, w.now); len(out.Persist) > 0 {
			n.synced = max(n.synced, w.now+w.upTo(10*time.Millisecond+n.slow))
		}
		w.after(n.synced-w.now, func() { n.commit(life, &out, sent, leases) })
	})
}

func (n *node) commit(life int, out *Output, sent []Envelope, leases map[string]Lease) {
	if n.life != life {
		return
	}
	for _, name := range leased {
		if l, g := leases[name], n.guards[name]; g != nil && l.Fence == g.Fence && l.Until < g.Until {
			n.guard(name, l)
		}
	}
	for _, p := range out.Persist {
		if n.disk[p.Key] = p.Value; p.Value == nil {
			delete(n.disk, p.Key)
		}
	}
	n.daemon(life, func() {
		for _, name := range leased {
			if l := leases[name]; l.Held() && n.m.Lease(name).Fence == l.Fence {
				n.guard(name, l)
			}
		}
		for _, e := range sent {
			n.w.send(n, e)
		}
		for _, r := range out.Results {
			n.waiting[r.Ticket](r)
		}
	})
}

// guard writes the lease file. The program starts a while later, or starts again if the renewal came too late for it.
func (n *node) guard(name string, l Lease) {
	g, w := n.guards[name], n.w
	if g == nil {
		g = &guarded{}
		n.guards[name] = g
	}
	w.after(w.upTo(time.Second), func() {
		if !g.running && n.guards[name] == g && n.clock() < g.Until {
			w.started(w.nodes, n, name)
			g.running, g.begun = true, true
		}
	})
	g.Lease = l
	w.after(n.until(l.Until)+w.upTo(killMax), func() { g.running = g.running && n.clock() < g.Until })
}

func (n *node) stop(name string) { delete(n.guards, name) }

func (w *world) send(from *node, e Envelope) {
	to := w.nodes[e.To[1]-'0']
	for range 1 + w.rng.IntN(20)/19 {
		delay := w.upTo(30*time.Millisecond) + to.far
		if w.rng.Float64() < w.late {
			delay = w.upTo(12 * time.Second)
		}
		if w.rng.Float64() >= w.loss && w.cut[[2]int{from.index, to.index}] <= w.now {
			w.after(delay, func() {
				to.step(func() {
					if err := to.m.Receive(to.clock(), from.seat.Node, e.Payload); err != nil {
						panic(err)
					}
				})
			})
		}
	}
}

// work is what a node's user does: it wants the leases, writes, and changes the voters.
func (n *node) work() {
	w := n.w
	w.after(w.upTo(2*time.Second), n.work)
	if n.m == nil || w.now < n.paused {
		return
	}
	n.step(func() {
		for _, name := range leased {
			n.want(name)
		}
		if w.rng.IntN(3) == 0 {
			w.operate(n)
		}
		if n.m.Config().Joint() && w.rng.IntN(3) == 0 || w.rng.IntN(60) == 0 && !w.calm {
			n.m.Steer(n.clock(), w.someSeats(w.alive()))
		}
		if w.rng.IntN(5) == 0 {
			n.m.Tell(w.nodes[w.rng.IntN(len(w.nodes))].seat.Node)
		}
	})
}

func (n *node) want(name string) {
	l, w, wanted := n.m.Lease(name), n.w, term
	if l.Over || l.Fence != 0 && w.rng.IntN(60) == 0 && !w.calm {
		n.stop(name)
		n.m.Release(n.clock(), name)
		return
	}
	if l.Fence != 0 && w.rng.IntN(30) == 0 && !w.calm {
		wanted = termMax
	}
	n.m.Hold(n.clock(), name, wanted, nil)
}

func (w *world) alive() []*node {
	return slices.DeleteFunc(slices.Clone(w.nodes), func(n *node) bool { return n.dead })
}

func (w *world) fault() {
	n, span := w.nodes[w.rng.IntN(len(w.nodes))], w.upTo(40*time.Second)
	for _, other := range w.nodes { // faults hurt most at the holder
		if other.guards[leased[0]] != nil && w.rng.IntN(3) == 0 {
			n = other
		}
	}
	switch k := w.rng.IntN(20); {
	case k < 7:
		side := w.rng.IntN(1 << len(w.nodes))
		if k < 3 {
			side = 1 << n.index
		}
		if k == 0 { // the link gets worse before it breaks
			n.far = w.upTo(3 * time.Second)
			w.run(term)
			n.far = 0
		}
		for i := range w.nodes {
			for j := range w.nodes {
				if side>>i&1 != side>>j&1 {
					w.cut[[2]int{i, j}] = w.now + span
				}
			}
		}
	case k < 10:
		w.cut[[2]int{n.index, w.rng.IntN(len(w.nodes))}] = w.now + span
	case k < 12:
		n.paused = max(n.paused, w.now+span/2)
	case k < 17:
		n.crash(k > 14)
	case k < 18:
		n.crash(true)
		n.disk, n.seat.Disk = map[string][]byte{}, fmt.Sprint(w.now)
	case k < 19:
		n.slow = w.upTo(3 * time.Second)
		w.after(span, func() { n.slow = 0 })
	case len(w.alive()) > 1 && w.rng.IntN(3) == 0:
		n.dead = true
		n.crash(true)
	}
}

func (w *world) there(s Seat) bool {
	n := w.nodes[s.Node[1]-'0']
	return !n.dead && n.seat == s
}

// lost reports whether no Config on any disk has a quorum left. A successor that was only accepted counts too.
func (w *world) lost() bool {
	return !slices.ContainsFunc(w.configs(), func(c Config) bool { return c.Quorum(w.there) })
}

// configs are the newest on any disk that is left, and the successors that were proposed for it.
func (w *world) configs() []Config {
	var newest Config
	for _, n := range w.alive() {
		if had := (marks{}); decoding.Unmarshal(n.disk[marksKey], &had) == nil && had.Config.Era.Compare(newest.Era) > 0 {
			newest = had.Config
		}
	}
	all := []Config{newest}
	for _, n := range w.alive() {
		var r register
		var c Config
		if decoding.Unmarshal(n.disk[registerPrefix+configName], &r) == nil && decoding.Unmarshal(r.Value.Data, &c) == nil && c.Era.Compare(newest.Era) > 0 {
			all = append(all, c)
		}
	}
	return all
}

// recover is a careful administrator, who acts only when the voters are really gone, on a node that knows of the last recovery.
func (w *world) recover() {
	n := w.alive()[w.rng.IntN(len(w.alive()))]
	if n.m == nil || w.now < n.paused || n.m.Config().Era != w.configs()[0].Era || int(n.m.Config().Era.Generation) < w.recoveries || !w.lost() {
		return
	}
	w.recoveries++
	n.step(func() { n.m.Recover(n.clock(), w.someSeats(w.alive())) })
}

// play returns a world that has had its faults, and then time to come to rest.
func play(seed uint64, ablate Rule) *world {
	w := newWorld(seed, ablate)
	for range 25 {
		w.fault()
		w.run(w.upTo(8 * time.Second))
		if w.rng.IntN(2) == 0 {
			w.recover()
		}
	}
	w.calm, w.loss, w.late = true, 0.02, 0
	clear(w.cut)
	w.run(2*termMax + 3*term)
	if slices.ContainsFunc(w.configs(), func(c Config) bool { return !c.Quorum(w.there) }) {
		return w // only an administrator can help
	}
	w.rested = true
	for _, name := range leased {
		if !slices.ContainsFunc(w.nodes, func(n *node) bool { return n.guards[name] != nil && n.guards[name].running }) {
			w.fail("stuck: nobody runs %s", name)
		}
	}
	return w
}
