package node

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/core"
	"holon/node/image"
	"holon/node/internal/shell/datadir"
	"holon/node/internal/shell/feature"
	"holon/node/internal/volume/replicated"
	"holon/node/network"
	"holon/p2p"
	"holon/p2p/cert"
	"holon/runtime"
	"holon/runtime/guard"
)

// Bounds of the shell.
const (
	inboxMax   = 4096           // events waiting for the loop, and as many of the mesh
	framesMax  = inboxMax - 512 // frames beyond are dropped, which leaves room for word of connections
	backlogMax = 128            // events of the mesh in one step
	batchMax   = 256            // events per batch
	asksMax    = 1024           // requests waiting for their Ack

	wakeMax = time.Second // the loop steps at least this often
)

// Mesh is what a node asks of its network beyond p2p.Mesh: a door for those who
// hold a token, and a way to play partition in a test network.
type Mesh interface {
	p2p.Mesh
	OpenDoor(admit func(context.Context, cert.JoinRequest) (cert.JoinGrant, error)) error
	CloseDoor() error
	DoorAddrs() []string
	SetBlocked(blocked func(p2p.PeerID) bool)
}

// DiskEngine says how a node runs its disk process.
type DiskEngine = replicated.Engine

// Config is what a node is made of. All fields are required unless said.
type Config struct {
	Identity Identity
	Store    Store
	// DataDir holds the mark, which must not lie in the store's own directory.
	DataDir string
	// LeaseDir holds the lease files for the guards of pods, best in memory; empty: no pod starts that runs at most once.
	LeaseDir string
	// Socket is that of the node's API, in DataDir; empty: GitSources cannot be applied here.
	Socket string
	// Machine is where this node runs; nil: ThisMachine.
	Machine Machine
	Runtime runtime.Runtime
	// Volumes holds the volumes that outlive pods; nil: runtime.VolumesOf(Runtime).
	Volumes runtime.VolumeStore
	// Disks serves replicated volumes; nil: this node has none.
	Disks *DiskEngine
	// ProbeDisks has the disks under DataDir tried every few seconds. Without it, one that hangs is found by the next write.
	ProbeDisks bool
	// Network carries connections to Services, where Host.Network says; nil: nothing does.
	Network network.Network
	// NetworkProblems are shown beside those that it reports: what it was not asked for, as it cannot.
	NetworkProblems []network.Problem
	// NewMesh connects this node to all members but the blocked ones (nil: none);
	// it is called once, when events can be taken.
	NewMesh func(ctx context.Context, members []p2p.Member, blocked func(p2p.PeerID) bool, events p2p.Events) (Mesh, error)
	Cache   *cache.Cache
	Logger  *slog.Logger
	Core    core.Config // identity, Epoch, Replica, Former, Doubt, MovedFrom and Seed are filled by New
	// Facts of this host that do not change.
	Host      core.Host
	Introduce bool // this node may admit others
	// Clock is the time that everything here goes by; nil: BootTime.
	Clock func() core.Instant
	// Blocked names the nodes that this one must not see, in a test network that is
	// cut when it starts; Block replaces it. Usually nil.
	Blocked []string
	// SaveDataKeys keeps the data keys beside the identity, synced; nil: nowhere.
	SaveDataKeys func([][]byte) error
	// SaveClusterKey does the same with the cluster key, when another member has handed it over. The two may be called concurrently.
	SaveClusterKey func(ed25519.PrivateKey) error
	// DiskFree tells how many bytes are free where a directory is; nil: the file
	// system says.
	DiskFree func(dir string) (uint64, error)
	// Dial opens the connections with which the links of applications are tried and the hub is called; nil: neither is done.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Listen opens a TCP port at the addresses of the API, for the sites of a hub; nil: this node takes no calls of sites.
	Listen func(port string) (net.Listener, error)
	// HostUsage tells what is used of the machine; nil: ThisHostUsage.
	HostUsage func() (HostUsage, error)
	// HostSpare tells what the machine has left, and the disks of directories; nil: ThisHostSpare.
	HostSpare func(dirs ...string) core.Spare
	// Devices finds what the host can give to pods, see DeviceFinder; nil: nothing.
	Devices func(*runtime.Info) []core.Device
	// Left is called when this node has left the cluster for good.
	Left func()
	// Restart is called when NextKeys are in DataDir, and must not block. The caller then ends Run, calls AdoptKeys and
	// makes a new Node. nil: this node takes no part in rotations.
	Restart func()
}

// Node is a running node. Make it with New, run it with Run.
type Node struct {
	cfg    Config
	log    *slog.Logger
	core   *core.Core
	mesh   Mesh
	inbox  chan core.Event
	heard  chan core.Event // the mesh's own inbox, so that a flood of frames holds up no request
	asks   asks
	disk   diskState
	held   heldUpdate
	steps  atomic.Uint64
	view   atomic.Pointer[core.View]
	tokens tokenBook
	door   sync.Mutex // held while the door is opened or closed
	ready  chan struct{}
	caught chan struct{} // closed once it has what its peers wrote while it was down, or has given up on that
	group  sync.WaitGroup
	stop   context.CancelCauseFunc

	evicted     chan struct{} // closed when a view says so
	evictedOnce sync.Once

	parts

	pending batch         // owned by the loop
	wake    core.Instant  // owned by the loop
	idle    chan struct{} // the committer waits for a batch
	commits chan batch    // from the loop to the committer
}

// New loads a node from its store. It fails if what is stored does not decode.
func New(cfg Config) (*Node, error) {
	if cfg.Clock == nil {
		cfg.Clock = BootTime
	}
	if cfg.Machine == nil {
		cfg.Machine = ThisMachine()
	}
	if cfg.DiskFree == nil {
		cfg.DiskFree = image.FreeBytes
	}
	if cfg.HostSpare == nil {
		cfg.HostSpare = ThisHostSpare
	}
	if cfg.HostUsage == nil {
		cfg.HostUsage = ThisHostUsage
	}
	if cfg.Volumes == nil {
		cfg.Volumes = runtime.VolumesOf(cfg.Runtime)
	}
	given := cfg.Store
	c, err := cfg.load(given)
	if datadir.Damaged(err) { // again, without what was in the damaged records
		c, err = cfg.load(given)
	}
	if err != nil {
		return nil, err
	}
	n := &Node{
		cfg: cfg, log: cfg.Logger, core: c,
		inbox: make(chan core.Event, inboxMax), idle: make(chan struct{}), commits: make(chan batch),
		heard: make(chan core.Event, inboxMax), ready: make(chan struct{}), caught: make(chan struct{}), evicted: make(chan struct{}),
	}
	n.asks.waiting = map[uint64]asker{}
	n.tokens.load(cfg.Store)
	if err := n.makeParts(); err != nil {
		return nil, err
	}
	n.sayDoubt()
	n.projection.Load(c.Snapshot())
	n.view.Store(c.View()) // Blocked is by name, and the mesh starts before the first step
	return n, nil
}

// load boots a store and makes the core from it. It fills in Core and Store.
func (cfg *Config) load(s Store) (*core.Core, error) {
	store, boot, err := datadir.Boot(s, cfg.DataDir, cfg.Machine)
	if err != nil {
		return nil, err
	}
	id := cfg.Identity
	cc := &cfg.Core
	cc.Node, cc.Peer, cc.Cluster, cc.ClusterKey = id.Name, id.Peer(), id.Cluster, id.ClusterKey
	cc.FormerNames = id.FormerNames
	cc.Known, cc.RootCA = id.Known, string(id.CACert)
	if boot.Fresh {
		if cc.Known, err = datadir.Known(cfg.DataDir, &id); err != nil {
			cfg.Logger.Warn("cannot read the list of known members; using those from when this node joined", "file", KnownFile, "error", err)
		}
	}
	cc.Epoch, cc.Seed = boot.Epoch, boot.Seed
	cc.Replica, cc.Former, cc.Doubt, cc.MovedFrom = boot.Replica, boot.Former, boot.Doubt, boot.MovedFrom
	if cc.Guarded, err = guardedIn(guard.Dir(cfg.LeaseDir)); err != nil {
		cfg.Logger.Warn("cannot read the leases of pods; those that run at most once start again", "error", err)
	}
	cfg.Store, cc.Votes = store, true
	return core.New(*cc, cfg.Clock(), store.Load)
}

// sayDoubt tells the operator that this node goes on under a fresh replica ID.
func (n *Node) sayDoubt() {
	cc := &n.cfg.Core
	if cc.Doubt == "" {
		return
	}
	moved := ""
	if len(cc.MovedFrom) > 0 {
		moved = ". If it was moved, and replicated volumes or the voters wait, run 'holon node moved " + cc.Node + "'"
	}
	n.events.Record(core.Fact{
		Warning: true, Reason: "ReplicaReplaced", About: state.MakeKey(state.Nodes, "", cc.Node),
		Message: fmt.Sprintf("the database of this node is in doubt: %s. So the node continues as a new replica (%s, formerly %s) and gets "+
			"missing data from its peers. You only need to act if the data directory is in use on two machines: then stop one of them and let "+
			"it join again from an empty directory%s",
			cc.Doubt, cc.Replica, cc.Former, moved),
	})
}

// Run connects the node and runs it until ctx ends. Pods go on running: stopping
// them is an explicit request (StopAll).
func (n *Node) Run(ctx context.Context) (err error) {
	ctx, n.stop = context.WithCancelCause(ctx)
	defer func() {
		n.stop(err)
		n.group.Wait()
	}()
	n.mesh, err = n.cfg.NewMesh(ctx, n.core.Speakers(), n.hides(n.cfg.Blocked), (*meshEvents)(n))
	if err != nil {
		return err
	}
	defer func() { _ = n.mesh.Close() }()
	n.peers.Connect(n.mesh)
	close(n.ready)
	loops := []feature.Loop{n.loop, n.commit, n.watchTokens, n.watchEviction, n.host.Run, n.health.Run, n.merged.Run, n.renewals.Run, n.catchUpOnce}
	for _, f := range n.features {
		loops = append(loops, f.Loops...)
	}
	for _, run := range loops {
		n.group.Go(func() { run(ctx) })
	}
	<-ctx.Done()
	if cause := context.Cause(ctx); !errors.Is(cause, context.Canceled) {
		return cause
	}
	return nil
}

// ClusterTime is what most clocks in reach say.
func (n *Node) ClusterTime() (time.Time, bool) { return n.view.Load().ClusterTime(n.now()) }

func (n *Node) now() core.Instant { return n.cfg.Clock() }

// Mesh is the node's network, once Run has connected it.
func (n *Node) Mesh(ctx context.Context) (Mesh, error) {
	select {
	case <-n.ready:
		return n.mesh, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// meshEvents turns what the mesh tells into events. It never blocks: frames are
// hints, and a loop that cannot keep up drops them.
type meshEvents Node

func (m *meshEvents) Frame(from p2p.PeerID, frame []byte) {
	if id, is := core.ReceiptIn(frame); is {
		m.receipts.Received(from, id)
	} else if len(m.heard) < framesMax {
		m.offer(core.Received{From: from, Frame: frame})
	}
}
func (m *meshEvents) Up(peer p2p.PeerID)   { m.offer(core.PeerUp{Peer: peer}) }
func (m *meshEvents) Down(peer p2p.PeerID) { m.offer(core.PeerDown{Peer: peer}) }

// Receiving implements p2p.ProgressEvents.
func (m *meshEvents) Receiving(from p2p.PeerID) {
	if len(m.heard) < framesMax {
		m.offer(core.Receiving{From: from})
	}
}

// Cloned implements p2p.CloneEvents.
func (m *meshEvents) Cloned(at string) { m.offer(core.Cloned{At: at}) }

func (m *meshEvents) offer(ev core.Event) {
	select {
	case m.heard <- ev:
	default:
	}
}

// tell hands an event to the loop and waits for room.
func (n *Node) tell(ctx context.Context, ev core.Event) bool {
	select {
	case n.inbox <- ev:
		return true
	case <-ctx.Done():
		return false
	}
}

// loop owns the Core: it steps it and hands batches to the committer.
func (n *Node) loop(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		var idle chan struct{}
		if !n.pending.empty() {
			idle = n.idle
		}
		select {
		case <-ctx.Done():
			return
		case <-idle:
			if !n.handOver(ctx) {
				return
			}
		case ev := <-n.inbox:
			n.step(ctx, ev)
			n.drain(ctx)
		case ev := <-n.heard:
			n.step(ctx, n.backlog(ev))
		case <-timer.C:
			n.step(ctx, core.Woke{})
		}
		timer.Reset(max(n.wake-n.now(), 0))
	}
}

// handOver gives the committer what it is to make durable, and what may be said of
// it afterwards.
func (n *Node) handOver(ctx context.Context) bool {
	if n.asks.wantReceipts(n.pending.acks) {
		n.pending.confirm = n.core.Unspread()
	}
	n.pending.send = append(n.pending.send, n.core.Spread()...)
	n.held.hold(n.pending.carry)
	select {
	case n.commits <- n.pending:
		n.pending = batch{}
		return true
	case <-ctx.Done():
		return false
	}
}

// drain takes what else is waiting, so that one sync serves many events.
func (n *Node) drain(ctx context.Context) {
	for range batchMax {
		select {
		case ev := <-n.inbox:
			n.step(ctx, ev)
		default:
			return
		}
	}
}

// backlog is an event of the mesh with those that wait behind it.
func (n *Node) backlog(first core.Event) core.Backlog {
	all := core.Backlog{first}
	for len(all) < backlogMax && len(n.heard) > 0 {
		all = append(all, <-n.heard)
	}
	return slices.DeleteFunc(all, func(ev core.Event) bool { return !n.disk.admits(ev, &n.pending) })
}

func (n *Node) step(ctx context.Context, ev core.Event) {
	ready := n.core.Step(n.now(), ev)
	for _, e := range ready.Send {
		if e.Early {
			n.send(e)
		}
	}
	for _, p := range ready.Probe {
		n.pods.Worker.Probe(ctx, p)
	}
	if ready.Measure != nil {
		m := *ready.Measure
		n.group.Go(func() { n.meter.Measure(ctx, m) })
	}
	if ready.Survey != nil {
		n.group.Go(func() { n.meter.Survey(ctx) })
	}
	if ready.Suspend != nil {
		n.pods.Worker.Suspend(ready.Suspend)
	}
	n.pending.add(ready)
	if n.disk.failure() != "" {
		n.held.hold(n.pending.carry)
		n.held.release(n.traffic.Carrier)
		n.pending.carry = nil
	}
	n.steps.Add(1)
	n.wake = ready.Wake
	if n.wake == 0 {
		n.wake = n.now() + wakeMax
	}
}

func (n *Node) send(e core.Envelope) {
	switch latest, replaces := n.mesh.(p2p.LatestSender); {
	case e.To == "":
		n.mesh.Broadcast(e.Frame)
	case replaces && core.IsStatus(e.Frame):
		latest.SendLatest(e.To, e.Frame)
	case e.Early:
		n.mesh.SendFirst(e.To, e.Frame)
	default:
		n.mesh.Send(e.To, e.Frame)
	}
}
