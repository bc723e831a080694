package testnet

import (
	"crypto/ed25519"
	"fmt"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core"
	"holon/p2p"
	"holon/p2p/cert"
	"holon/p2p/swim"
	"holon/runtime"
	"holon/runtime/runtimetest"
)

// Node is one simulated node: a core, a disk, a container host, and the thinnest
// shell that performs a Ready.
type Node struct {
	w       *World
	index   int // its place in the network
	serial  int // names the machine
	name    string
	peer    p2p.PeerID
	key     ed25519.PrivateKey
	chain   []byte
	core    *core.Core
	disk    *disk
	host    *runtimetest.Host
	replica crdt.ReplicaID
	epoch   uint64

	up     bool
	paused bool
	// rejoining: its disk burnt, and it is being admitted again.
	rejoining bool
	unread    core.Backlog // see Config.Busy
	backlog   []func()     // what came in while paused
	boot      int          // counts boots; what was planned for an earlier one is void
	known     []p2p.Member // who let it in
	allowed   map[p2p.PeerID]bool
	farewells map[p2p.PeerID][]byte // what those are told who may not speak any more
	stops     map[runtime.RunID]core.Order
	specs     map[runtime.RunID]runtime.Spec
	wakeAt    time.Duration
	nextAsk   uint64
	askers    map[uint64]func(core.Ack)
	seen      map[state.Key]*crdt.Record   // what readers here may see
	newest    map[state.Key]*crdt.Record   // what the core holds, durable or not
	shown     map[state.Key]map[string]any // derived objects, as readers here see them
	podRefs   map[state.Key]*core.PodRef   // of those that are pods
	workloads map[state.Key]decoded        // of newest
	why       map[state.Key]core.Explanation
	sent      []byte // the frame that was sent last
	down      string // why the runtime does not answer
	drains    bool
	devices   []core.Device
	level     int  // what it understands of workloads; 0: all
	enforces  bool // NetworkPolicies
	leaving   bool // everything here stops

	admittedAt time.Duration // when it admitted somebody last
	admittedBy p2p.PeerID    // who let it in again
	was        p2p.PeerID    // before its disk burnt last: others believe in it for a moment
	names      []string      // that the machine bore before
	former     bool          // another machine has its name and its place
	returned   bool          // and it has come back
	parted     bool          // and has ended since, as its name is another's
	burntAt    time.Duration // when it lost its disk last
	evicted    p2p.PeerID    // what it was when it was evicted, until its owner has noticed

	pausedAt  time.Duration
	powerCuts int
	clock     wallClock
	strain    strain
	condition condition
	place     whereabouts
	path      dataPath
	// awaitedUntil is the end of the restart that it announced last. Until then the others take its pods to run.
	awaitedUntil time.Duration
	// blindUntil is when its runtime first gets round to listing the pods.
	blindUntil time.Duration
	// absent is how long it counts a silent member for the purge floor; 0: the preset.
	absent  time.Duration
	doubt   string                 // why its database is not to be trusted at the next boot
	copies  []*disk                // of its disk as it once was
	counted core.Counters          // of this boot, those that are in the world's
	stopped map[runtime.RunID]bool // runs that were ever ordered to stop
	running map[state.SlotID]bool  // slots of bare pods that ran here when last seen

	movingClaims map[state.Key]bool // whose data this boot is moving away
	movedFrom    []crdt.ReplicaID   // see core.Config
}

// room of every node: what a small machine has.
var room = state.Resources{CPU: 2000, Memory: 2 << 30, Pods: 20}

// absentAfter draws how soon a node stops to count a silent member: some are so
// rash that they purge what a member behind a short partition has not heard.
func (w *World) absentAfter() time.Duration {
	if w.rng.IntN(3) == 0 {
		return time.Second
	}
	return 0
}

// clusterKeys are what a cluster's founder makes.
type clusterKeys struct {
	id      string
	private ed25519.PrivateKey
}

func newClusterKeys(rng interface{ Uint32() uint32 }) clusterKeys {
	return clusterKeys{id: "5eed5eed5eed5eed5eed5eed5eed5eed", private: seededKey(rng)}
}

func seededKey(rng interface{ Uint32() uint32 }) ed25519.PrivateKey {
	seed := make([]byte, ed25519.SeedSize)
	for i := range seed {
		seed[i] = byte(rng.Uint32())
	}
	return ed25519.NewKeyFromSeed(seed)
}

func (k clusterKeys) public() ed25519.PublicKey { return k.private.Public().(ed25519.PublicKey) }

func (w *World) newNode(i int) *Node {
	n := &Node{w: w, index: i, serial: i, name: fmt.Sprintf("n%d", i+1), key: seededKey(w.rng), disk: newDisk(), specs: map[runtime.RunID]runtime.Spec{}, stopped: map[runtime.RunID]bool{}, running: map[state.SlotID]bool{}}
	n.recertify()
	n.replica, n.clock = w.randomReplica(), clocksByTurns[i%len(clocksByTurns)]
	n.absent = w.absentAfter()
	if w.cfg.founder != nil {
		n.level = w.cfg.founder.level
	}
	n.host = newHost(w, n.name)
	return n
}

// recertify signs the node's key with the cluster's.
func (n *Node) recertify() {
	public := n.key.Public().(ed25519.PublicKey)
	n.peer = cert.PeerIDOf(public)
	var serial [16]byte
	for j := range serial {
		serial[j] = byte(n.w.rng.Uint32())
	}
	chain, err := cert.Issue(n.w.keys.private, nil, cert.Request{Cluster: n.w.keys.id, Name: n.name, PublicKey: public, Introducer: true, Serial: serial})
	if err != nil {
		panic(err) // the request is ours
	}
	if n.chain, err = chain.Encode(); err != nil {
		panic(err)
	}
}

// start boots a node from its disk.
func (n *Node) start() {
	n.w.reach.note()
	n.w.did("start %s", n.name)
	n.boot++
	n.epoch++
	n.up, n.paused, n.rejoining, n.backlog, n.unread = true, false, false, nil, nil
	n.askers, n.stops = map[uint64]func(core.Ack){}, map[runtime.RunID]core.Order{}
	n.seen, n.newest, n.wakeAt = map[state.Key]*crdt.Record{}, map[state.Key]*crdt.Record{}, 0
	n.workloads, n.podRefs = map[state.Key]decoded{}, map[state.Key]*core.PodRef{}
	n.strain.boot()
	n.movingClaims = map[state.Key]bool{}
	n.place.anew = map[runtime.RunID]time.Duration{}
	n.shown, n.why, n.drains, n.leaving = map[state.Key]map[string]any{}, map[state.Key]core.Explanation{}, false, false
	load := n.disk.load
	if n.w.cfg.Bug == ReuseCounters {
		load = func(prefix string, f func(string, []byte) error) error {
			return n.disk.load(prefix, func(key string, value []byte) error {
				if key == "m/high" {
					return nil
				}
				return f(key, value)
			})
		}
	}
	cfg := core.Config{
		Node: n.name, Peer: n.peer, Cluster: n.w.keys.id, Epoch: n.epoch, Replica: n.replica, LostAfter: n.w.cfg.LostAfter,
		ClusterKey: n.w.keys.public(), Known: n.known, Seed: n.w.rng.Uint64(), Swim: swim.LAN(),
		FloorEvery: n.w.cfg.FloorEvery, BrakeCalm: 3 * time.Second, AbsentAfter: n.absent, Level: n.level, FormerNames: n.names,
	}
	if n.w.cfg.Edge {
		cfg.Swim = swim.Edge()
	}
	cfg.Ablate = n.w.cfg.Bug.ablates()
	n.identify(&cfg)
	n.w.guards.configure(n, &cfg)
	if n.w.cfg.Services {
		n.w.subnets.join(n, &cfg)
		cfg.Carried = n.path.table.List()
	}
	c, err := core.New(cfg, n.w.now, load)
	if err != nil {
		n.w.violate("world: %s does not boot: %v", n.name, err)
		n.up = false
		return
	}
	n.core = c
	n.allow(c.Speakers())
	for change := range c.Snapshot() {
		n.seen[change.Key], n.newest[change.Key] = change.Record, change.Record
		n.w.rivals.shown(n, &change)
	}
	n.counted = core.Counters{}
	n.w.clusterIPs.recall(n)
	n.w.snapshots.keepFiles(n)
	n.tellHost()
	if h := n.condition.health; h.Disk+h.Volumes != "" {
		n.tellHealth()
	}
	n.observe()
	n.pollHost(n.boot)
	n.w.engines.started(n)
}

// admits reports whether a peer's frames are let in.
func (n *Node) admits(peer p2p.PeerID) bool { return n.up && n.allowed[peer] }

func (n *Node) allow(members []p2p.Member) {
	n.allowed, n.farewells = map[p2p.PeerID]bool{}, map[p2p.PeerID][]byte{}
	for _, m := range members {
		if m.Farewell != nil {
			n.farewells[m.ID] = m.Farewell
		} else {
			n.allowed[m.ID] = true
		}
	}
}

// guarded runs do now, later if the node is paused, or never if it has rebooted.
func (n *Node) guarded(boot int, do func()) {
	switch {
	case !n.up || n.boot != boot:
	case n.paused:
		if len(n.backlog) < 4096 {
			n.backlog = append(n.backlog, do)
		}
	default:
		do()
	}
}

func (n *Node) deliver(from p2p.PeerID, frame []byte) {
	if n.w.cfg.Bug == DeafSync && core.IsChunk(frame) || isReceipt(frame) { // a receipt is for the shell
		return
	}
	n.hear(core.Received{From: from, Frame: frame})
}

func (n *Node) peerUp(peer p2p.PeerID)   { n.hear(core.PeerUp{Peer: peer}) }
func (n *Node) peerDown(peer p2p.PeerID) { n.hear(core.PeerDown{Peer: peer}) }

// hear steps an event of the mesh, or lets it wait for others if nodes are busy.
func (n *Node) hear(ev core.Event) {
	boot := n.boot
	catchUp := func() {
		all := n.unread
		n.unread = nil
		n.step(all)
	}
	n.guarded(boot, func() {
		if n.w.cfg.Busy == 0 {
			n.step(ev)
		} else if n.unread = append(n.unread, ev); len(n.unread) == 1 {
			n.w.after(n.w.cfg.Busy, func() { n.guarded(boot, catchUp) })
		}
	})
}

// ask hands a request to the node and remembers who waits.
func (n *Node) ask(op core.Op, answer func(core.Ack)) {
	if m, ok := op.(core.Mutate); ok {
		n.w.did("%s: %s create=%v delete=%v", n.name, m.Key, m.Create, m.Delete)
	} else if m, ok := op.(core.Contend); ok {
		n.w.did("%s: %s from %s to %s, delete=%v", n.name, m.Key, m.Old[holderPath], m.New[holderPath], m.Delete)
	} else {
		n.w.did("%s: %T", n.name, op)
	}
	if !n.up {
		n.w.violate("world: %s is asked and is down", n.name)
		return
	}
	n.noteConversion(op)
	n.nextAsk++
	n.askers[n.nextAsk] = answer
	n.step(core.Asked{ID: n.nextAsk, Op: op})
}

// step is the shell's loop: one event in, one Ready performed in its field order,
// what follows Persist after the sync.
func (n *Node) step(ev core.Event) {
	w := n.w
	w.Counts.Steps++
	ready := n.core.Step(w.now, ev)
	questions := w.receipts.questions(n, &ready)
	ready.Send = append(append(ready.Send, n.core.Spread()...), questions...)
	w.note(n, ev, &ready)
	issued, dropped := n.w.auditor.step(n, &ready), n.counted.Dropped
	n.w.auditor.accounts(n, &ready)
	torn := w.tears(n.counted.Dropped > dropped)
	if got, ok := ev.(core.Received); ok && core.IsChunk(got.Frame) && len(ready.Changed) > 0 {
		w.Counts.Repairs++
	}
	for _, e := range ready.Send {
		if e.Early || w.cfg.Bug == SendFirst || w.cfg.Bug == HastyReceipt && isReceipt(e.Frame) {
			n.send(e)
		}
	}
	if ready.Suspend != nil {
		w.sickness.suspend(n, *ready.Suspend)
	}
	if ready.Measure != nil {
		n.w.pressure.measure(n, *ready.Measure)
	}
	if ready.Survey != nil {
		n.w.scaling.survey(n)
	}
	if w.cfg.Bug == AckFirst {
		n.answer(ready.Acks)
		ready.Acks = nil
	}
	n.rewake(ready.Wake)
	carries := ready.Services != nil && (w.cfg.Services || w.lan != nil) // the advice on floating addresses travels in it, too
	if !carries && len(ready.Persist)+len(ready.Acks)+len(ready.Changed)+len(ready.Run)+len(ready.Members)+len(ready.Send)+
		len(ready.Guards)+len(ready.Derived)+len(ready.Probe)+len(ready.Hook)+len(ready.Copies)+len(ready.Disks)+len(ready.Relocate)+len(ready.Backups) == 0 {
		return
	}
	synced := max(n.disk.freeAt, w.now)
	if len(ready.Persist) > 0 && n.disk.slow > 0 {
		synced = n.disk.slowSync(w.now)
	} else if len(ready.Persist) > 0 {
		synced += 100*time.Microsecond + time.Duration(w.rng.Int64N(int64(w.cfg.SyncMax)+1))
	}
	n.disk.freeAt = synced
	boot := n.boot
	n.afterSync(synced-w.now, len(ready.Persist) > 0, func() {
		if n.boot != boot || !n.up {
			if len(ready.Persist) > 0 {
				w.Counts.Unsynced++
			}
			return
		}
		w.guards.tell(n, ready.Guards, false)
		n.disk.apply(ready.Persist)
		for _, enter := range issued {
			enter()
		}
		if torn && w.stormy {
			w.Counts.Torn++
			w.crash(n, false)
			return
		}
		n.guarded(boot, func() { n.release(&ready) })
	})
}

// release lets out what has become durable.
func (n *Node) release(ready *core.Ready) {
	n.w.guards.tell(n, ready.Guards, true)
	if ready.Members != nil {
		n.allow(ready.Members)
	}
	for _, e := range ready.Send {
		if !e.Early && n.w.cfg.Bug != SendFirst {
			n.send(e)
		}
	}
	for _, change := range ready.Changed {
		n.released("showed", change.Key, change.Record)
		n.w.rivals.shown(n, &change)
		if n.seen[change.Key] = change.Record; change.Record == nil {
			delete(n.seen, change.Key)
		}
	}
	for _, d := range ready.Derived {
		if d.Value == nil {
			delete(n.shown, d.Key)
		} else {
			n.shown[d.Key], n.podRefs[d.Key] = d.Value, d.Pod
		}
	}
	if n.w.cfg.Services {
		n.w.services.carry(n, ready)
	}
	n.w.lan.advise(n, ready.Services)
	for _, e := range ready.Explained {
		if n.w.cfg.Bug != LoseReasons {
			n.why[e.Key] = e
		}
	}
	n.answer(ready.Acks)
	for _, o := range ready.Run {
		n.execute(o)
	}
	for _, p := range ready.Probe {
		n.w.probes.attempt(n, p)
	}
	for _, h := range ready.Hook {
		n.w.probes.tellStarted(n, h)
	}
	for _, o := range ready.Copies {
		n.w.snapshots.copyLater(n, o)
	}
	n.w.engines.order(n, ready.Disks)
	for _, o := range ready.Backups {
		n.w.archive.carryOut(n, o)
	}
	for _, o := range ready.Relocate {
		n.w.cargo.carryOut(n, o)
	}
}

func (n *Node) answer(acks []core.Ack) {
	for _, ack := range acks {
		if answer := n.askers[ack.ID]; answer != nil {
			delete(n.askers, ack.ID)
			answer(ack)
		}
	}
}

func (n *Node) send(e core.Envelope) {
	if again := len(n.sent) > 0 && len(e.Frame) > 0 && &n.sent[0] == &e.Frame[0]; !again { // the same to the next peer
		n.w.auditor.sent(n, e.Frame)
	}
	n.sent = e.Frame
	for _, other := range n.w.machines() {
		if other != n && (e.To == "" || e.To == other.peer) && n.admits(other.peer) {
			n.w.net.send(n, other, e.Frame)
		}
	}
}

// rewake plans the next Woke; one that comes late or twice is harmless, and the
// world makes some of them so.
func (n *Node) rewake(at time.Duration) {
	if at == 0 {
		at = n.w.now + time.Second
	}
	n.wakeAt = at
	boot := n.boot
	n.w.after(at-n.w.now, func() {
		if n.wakeAt == at {
			n.guarded(boot, func() { n.step(core.Woke{}) })
		}
	})
}

// decoded is a workload, and the record that it was read from.
type decoded struct {
	from     *crdt.Record
	workload *state.Workload
	err      error
}

// workload is one as the core holds it. The rules ask after every look at the host, so each record is decoded once.
func (n *Node) workload(key state.Key) (*state.Workload, error) {
	d, known := n.workloads[key]
	if rec := n.newest[key]; !known || d.from != rec {
		d.from = rec
		d.workload, d.err = state.DecodeWorkload(key, rec)
		n.workloads[key] = d
	}
	return d.workload, d.err
}
