package core

import (
	"crypto/ed25519"
	"errors"
	"net/netip"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/roster"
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
	// MovedFrom are the IDs that the database had before its data directory was copied or put into another machine, if nothing
	// else has happened to it since. Unlike Former, they outlast this boot.
	MovedFrom []crdt.ReplicaID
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
	// Votes says that the node takes part in the quorum registers. Without it, it never grants or gets a lease.
	Votes bool
	// Guarded lists the lease files that the previous daemon left, so that this one can go on renewing them.
	Guarded []Guard
	// Level is what the node understands of workloads. 0: state.Level; a test plays an older one.
	Level int
	// Ablate switches one rule off, for tests that show that it is needed.
	Ablate Rule
}

func (c *Config) validate() error {
	if c.Node == "" || c.Peer == "" || c.Cluster == "" || c.Replica == (crdt.ReplicaID{}) {
		return errors.New("core: node name, peer ID, cluster and replica ID are required")
	}
	if c.PodRange.IsValid() && (c.Tunnel == nil || !roster.SignedBy(c.Tunnel, c.Peer)) {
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
