package core

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/clock"
	"holon/node/core/pressure"
	"holon/node/core/replica"
	"holon/node/core/steady"
	"holon/node/network"
	"holon/p2p"
	"holon/p2p/swim"
)

// Config is who a node is and how it behaves.
type Config struct {
	Node    string         // its name
	Peer    p2p.PeerID     // its peer ID
	Cluster string         // 32 hex digits
	Epoch   uint64         // boot counter, persisted by the shell before New
	Replica crdt.ReplicaID // names this database
	// FormerNames are those that this machine bore in the cluster before: what claims have on
	// them is here.
	FormerNames []string
	// Doubt says why the database may have been rolled back or copied; empty: it
	// was not. Then Replica is a fresh one, and Former is the one before: writes
	// that it issued may be missing here, so its reserved counters are not claimed.
	Doubt  string
	Former crdt.ReplicaID
	// ClusterKey verifies the certificates of members.
	ClusterKey ed25519.PublicKey
	// Known are peers that may speak before their member records are here: those
	// that let this node in. A record that says a peer has left overrules it.
	Known []p2p.Member
	// RootCA is the certificate of the API's CA (PEM), which pods find in the ConfigMap that
	// each namespace is given. Empty: none is given.
	RootCA string
	// Seed of this node's own random numbers (probe order, jitter).
	Seed uint64
	Swim swim.Config
	// RankDelay is how long the standby of rank k waits, k times, for the work of
	// those before it. 0: 400 ms.
	RankDelay time.Duration
	// LostAfter is how long a node is out of reach before its homes move. 0: 5 min.
	LostAfter time.Duration
	// BootGrace is how long a booting node plans nothing for others while it has
	// not yet heard of every member. 0: 10 intervals of probes (3 s in a LAN), more
	// than detection takes.
	BootGrace time.Duration
	// OrphanGrace is how long containers of unknown slots are left alone after
	// boot. 0: 30 s.
	OrphanGrace time.Duration
	// Passive cores only write what they are asked to: they plan nothing. They fill a
	// store that another core will start from.
	Passive bool
	// AbsentAfter is how long a member that is not heard of counts for the purge
	// floor. 0: 7 days.
	AbsentAfter time.Duration
	// BrakeCalm is how long homes are held after many members vanished at once. 0: 2 min.
	BrakeCalm time.Duration
	// FloorEvery is the pace at which the purge floor is raised. 0: 1 min.
	FloorEvery time.Duration
	// ServiceRange is where Services have their addresses, the same on all nodes. Zero: state.ServiceRange.
	ServiceRange netip.Prefix
	// PodRange is where pods have theirs, likewise, and Tunnel how others reach those of this node. Zero: it takes no part.
	PodRange netip.Prefix
	Tunnel   *state.Tunnel
	// Carried is what the data path had been told when this daemon started; nil: none has outlived the daemon before.
	Carried []network.Service
	// Level is what the node understands of workloads. 0: state.Level; a test plays an older one.
	Level int
	// Ablate switches one rule off, for tests that show that it is needed.
	Ablate Rule
}

// Rule names a rule that a test can switch off.
type Rule string

// The rules. MajorityRule: homes move only in a view that holds more than half of the
// counted members.
//
// StaleRule: whoever is behind a peer's floor asks what was deleted before it
// claims that peer's context. IngestRule: an object that is not here though the
// context has its birth is not taken in. OrphanRule: what is left of a workload
// whose birth the context has is buried. ReplicaRule: a database that was lost or
// rolled back gets another replica ID.
const (
	MajorityRule Rule = "majority"
	SetRule      Rule = "set" // a slot of a StatefulSet waits until nobody in sight has it
	StaleRule    Rule = replica.StaleRule
	IngestRule   Rule = replica.IngestRule
	OrphanRule   Rule = "orphan"
	ReplicaRule  Rule = replica.ReplicaRule
	CronRule     Rule = "cron"    // the name of a CronJob's Job follows from when it is due
	ClaimRule    Rule = "claim"   // a run ends where the data of its claims is not
	HoldRule     Rule = "hold"    // an object with finalizers is only marked
	ReleaseRule  Rule = "release" // what is marked and nothing holds is deleted, whoever finds it
	ProofRule    Rule = "proof"   // an owner is gone if its tombstone was here
	ShortRule    Rule = "short"   // memory is short only if a sample says so
	PaceRule     Rule = "pace"    // one eviction, then a pause
	ShunRule     Rule = "shun"    // what was evicted is not taken back while the pressure lasts
	CopyRule     Rule = "copy"    // a copy of a Snapshot goes once that is known to be deleted
	LastRule     Rule = "last"    // a run counts once its start has lasted
	DurableRule  Rule = "durable" // a copy is told of once it is durable
	NameRule     Rule = "name"    // whose name is another's stops
	DataRule     Rule = "data"    // a claim's volume that is not there any more is not made anew
	PairRule     Rule = "pair"    // a run ends whose written volume is another claim's
	UnseenRule   Rule = "unseen"  // an autoscaler takes no pod for idle of which nothing is known
	GreaterRule  Rule = "greater" // of the replicas that autoscalers on two sides chose the greater number counts
	AllotRule    Rule = "allot"   // a Service keeps the address that it was given
)

func (c *Config) validate() error {
	if c.Node == "" || c.Peer == "" || c.Cluster == "" || c.Replica == (crdt.ReplicaID{}) {
		return errors.New("core: node name, peer ID, cluster and replica ID are required")
	}
	if c.PodRange.IsValid() && (c.Tunnel == nil || !signedBy(c.Tunnel, c.Peer)) {
		return errors.New("core: a pod range needs a tunnel that this node has signed")
	}
	profile, err := c.Swim.Complete()
	if err != nil {
		return err
	}
	c.Swim = profile
	for value, preset := range map[*time.Duration]time.Duration{
		&c.RankDelay: 400 * time.Millisecond, &c.LostAfter: 5 * time.Minute,
		&c.BootGrace: 10 * c.Swim.ProbeInterval, &c.OrphanGrace: 30 * time.Second,
		&c.BrakeCalm: steady.Calm,
	} {
		if *value == 0 {
			*value = preset
		}
	}
	if !c.ServiceRange.IsValid() {
		c.ServiceRange = state.ServiceRange
	}
	if c.Level == 0 {
		c.Level = state.Level
	}
	return nil
}

// Core is the state of one node. It is not safe for concurrent use.
type Core struct {
	cfg      Config
	now      Instant
	booted   Instant
	out      Ready
	replica  *replica.Replica
	orphans  int // see Counters
	members  members
	counted  counted
	levels   levels
	brake    steady.Brake
	status   statuses
	index    index
	sched    schedule
	runner   runner
	resumed  resumed
	derived  derived
	copies   copies
	overlay  overlay
	host     Host
	pressure pressure.Pressure
	clocks   clock.Clocks
	todo     stages

	autoscalers autoscalers
}

// New makes a core from what its disk holds. load calls f for every stored pair
// whose key starts with prefix.
func New(cfg Config, now Instant, load func(prefix string, f func(key string, value []byte) error) error) (*Core, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	c := &Core{cfg: cfg, now: now, booted: now, todo: atFirst, clocks: clock.New(cfg.Node)}
	c.index = newIndex(cfg.Node)
	c.status = newStatuses()
	c.levels = newLevels()
	c.sched = newSchedule()
	c.runner = newRunner()
	c.derived = newDerived()
	c.copies = newCopies()
	c.autoscalers = newAutoscalers()
	first, err := c.loadRecords(load)
	if err != nil {
		return nil, err
	}
	c.initMembers()
	for _, key := range c.replica.Keys() {
		if !unplanned(key) {
			c.reindex(key, c.replica.Record(key))
		}
	}
	c.resumed, c.cfg.Carried = resume(cfg.Node, cfg.Carried, &c.index.services), nil
	c.out = first // what loading asks for comes with the first Step
	return c, nil
}

// Step applies ev at now. It does no IO, starts nothing and reads no clock.
func (c *Core) Step(now Instant, ev Event) Ready {
	before := c.now
	c.now = max(now, c.now)
	c.noticeSleep(before)
	c.happen(ev)
	c.settle()
	ready := c.out
	c.out = Ready{}
	return ready
}

func (c *Core) happen(ev Event) {
	switch ev := ev.(type) {
	case Backlog:
		for _, one := range ev {
			c.happen(one)
		}
	case Received:
		c.receive(ev.From, ev.Frame)
	case PeerUp:
		c.peerUp(ev.Peer)
	case PeerDown:
		c.peerDown(ev.Peer)
	case Observed:
		c.observed(ev)
	case Ordered:
		c.ordered(ev)
	case Hooked:
		c.hooked(ev)
	case Probed:
		c.probed(ev)
	case Measured:
		c.measured(ev)
	case Surveyed:
		c.surveyed(ev)
	case Arrived:
		c.arrived(ev.Run)
	case CopiesFound:
		c.copiesFound(ev)
	case CopyEnded:
		c.copyEnded(ev)
	case HostChanged:
		c.hostChanged(ev.Host)
	case Cloned:
		c.cloned(ev)
	case Asked:
		c.asked(ev.ID, ev.Op)
	case Woke:
	}
}

func (c *Core) hostChanged(h Host) {
	before := c.host
	c.host = h
	before.Wall, before.Spare = h.Wall, h.Spare // which others hear of in other ways
	if c.clocks.HearOwn(h.Wall, c.now) {
		c.changed(ownWord) // soon: somebody has set it
	}
	c.feel(h.Spare)
	if !reflect.DeepEqual(before, h) {
		c.changed(theHost)
	}
	if before.Runtime.OwnFiles != h.Runtime.OwnFiles { // known only now: what pods are given follows from it
		c.allFilesChanged()
	}
	if before.HostIP != h.HostIP || !slices.Equal(before.Addresses, h.Addresses) {
		c.readdressed()
	}
}

// settle does all that is due after an event: membership, then plans, then what
// runs here, then word of it.
func (c *Core) settle() {
	c.tickMembers()
	c.tickCounted()
	c.tickNames()
	c.tickClone()
	c.tickBrake()
	c.tickFlaps()
	c.tickLevels()
	c.tickAllocations()
	c.claimSubnet()
	c.replicaOutput(c.replica.Tick(c.now))
	c.keepTime()
	c.sayParting()
	c.pair()
	c.endGathering()
	c.plan()
	c.reconcile()
	c.pair()
	c.keepCopies()
	c.autoscale()
	c.tickServices()
	c.derive()
	c.tellServices()
	c.publishStatus()
	c.tellOverlay()
	c.replicaOutput(c.replica.Save(c.now))
	if c.todo.has(toPlan) || len(c.index.touched) > 0 || c.index.claims.stale {
		c.wake(c.now) // what this Step wrote is planned with in the next one
	}
}

// wake asks to be stepped at t at the latest.
func (c *Core) wake(t Instant) {
	if c.out.Wake == 0 || t < c.out.Wake {
		c.out.Wake = max(t, c.now+time.Millisecond)
	}
}

func (c *Core) fact(warning bool, about state.Key, reason, format string, args ...any) {
	c.out.Facts = append(c.out.Facts, Fact{Warning: warning, Reason: reason, About: about, Message: fmt.Sprintf(format, args...)})
}

func sortedKeys[M ~map[K]V, K ~string, V any](m M) []K {
	keys := make([]K, 0, len(m))
	for k := range m {
		keys = append(keys, k)
	}
	slices.SortFunc(keys, func(a, b K) int { return strings.Compare(string(a), string(b)) })
	return keys
}
