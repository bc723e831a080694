// Package roster knows the members of the cluster: who belongs to it, who is reachable, who counts
// towards a majority, and what each says of itself. It is the first part of the core and reads no other.
package roster

import (
	"crypto/ed25519"
	"encoding/binary"
	"fmt"
	"maps"
	"net/netip"
	"time"

	"github.com/fxamacker/cbor/v2"

	"holon/crdt/state"
	"holon/node/core/clone"
	"holon/node/core/internal/step"
	"holon/node/core/replica"
	"holon/node/core/steady"
	"holon/p2p"
	"holon/p2p/cert"
	"holon/p2p/swim"
)

// Config is what the roster needs of core.Config, which explains the fields.
type Config struct {
	Peer       p2p.PeerID
	Cluster    string
	ClusterKey ed25519.PublicKey
	Known      []p2p.Member
	Epoch      uint64
	Seed       uint64
	Swim       swim.Config
	Level      int
	PodRange   netip.Prefix
	Tunnel     *state.Tunnel

	RankDelay, LostAfter, BootGrace, BrakeCalm time.Duration
}

// Roster is the list of members.
//
// A peer is a member once a record says so whose certificate chain leads to the
// cluster key. A node that lost its disk joins again under its old name, so several peers
// may have one name; renameMembers picks the one that the name stands for.
type Roster struct {
	Statuses *Statuses
	Levels   *Levels
	Subnets  *Subnets

	env     *step.Env
	cfg     Config
	changes step.Cursor

	swim       *swim.Machine
	byPeer     map[p2p.PeerID]*member
	byName     map[string]*member
	connected  map[p2p.PeerID]bool // the mesh has reported them up, and not down
	complaints map[p2p.PeerID]int  // frames and records that did not decode
	counted    counted
	brake      steady.Brake
	clone      clone.Sighting

	incarnation uint64       // of the failure detector, as saved last
	awake       step.Instant // frames from before it do not count, see NoticeSleep
	askedAt     step.Instant // see askUnheard
	steadyAt    step.Instant // when the next penalty for flapping ends; 0: there is none
	alone       step.Instant // since when no majority is in sight, suspects included; 0: one is
	together    step.Instant // since when one is; 0: none is
	evicted     bool         // this node is no longer a member, and did not ask for that
	parting     string       // why, until a Fact has said it
	rival       p2p.PeerID   // a reachable machine that joined later under this node's name

	rotated bool // the cluster key is not the first one

	// What the next Step has to do.
	recount, tellMesh, resurvey bool
}

type member struct {
	state.Member
	peer       p2p.PeerID
	live       bool // alive or suspect in this view
	state      swim.State
	since      step.Instant // of the state
	epoch      uint64       // of the boot that this view sees
	restarting bool         // said that it will be back soon
	seen       bool         // heard of since this node booted
	word       step.Instant // when it was heard itself last
	flaps      steady.Flaps
	standing   cert.Standing // empty: its certificate leads to the cluster key

	statuses state.StatusReader
}

// complaintsMax is how many bad frames of a peer are reported, each once.
const complaintsMax = 3

// Keys of what the roster keeps on disk. The shell has its own under "n/".
const (
	diskSwim   = "m/incarnation"
	diskLevels = "m/levels"
)

// New makes a roster without members from what is on disk.
func New(env *step.Env, cfg Config, load replica.Load) (*Roster, error) {
	ro := &Roster{
		env: env, cfg: cfg, recount: true, resurvey: true,
		byPeer: map[p2p.PeerID]*member{}, byName: map[string]*member{}, connected: map[p2p.PeerID]bool{}, complaints: map[p2p.PeerID]int{},
	}
	ro.Statuses, ro.Levels, ro.Subnets = newStatuses(env, ro), newLevels(env, ro), &Subnets{env: env, roster: ro}
	if err := ro.loadMarks(load); err != nil {
		return nil, fmt.Errorf("load marks: %w", err)
	}
	// A peer that claimed the highest incarnation there is keeps nobody from booting.
	incarnation := min(ro.incarnation, swim.IncarnationMax-1-unsavedMax) + unsavedMax
	ro.swim = swim.New(swim.Self{ID: swim.ID(cfg.Peer), Incarnation: incarnation, Epoch: cfg.Epoch}, cfg.Swim, cfg.Seed)
	return ro, nil
}

func (ro *Roster) loadMarks(load replica.Load) error {
	return load("m/", func(key string, value []byte) (err error) {
		switch key {
		case diskLevels:
			err = cbor.Unmarshal(value, &ro.Levels.of)
		case diskSwim:
			if len(value) == 8 {
				ro.incarnation = binary.BigEndian.Uint64(value)
			}
		}
		return err
	})
}

// Follow reads the journal.
func (ro *Roster) Follow() {
	for ch := range ro.env.Journal.Read(&ro.changes) {
		if ch.Is(step.HostChanged | step.MemberChanged | step.ReachChanged | step.NameReassigned | step.NodeChanged) {
			ro.resurvey = true
		}
	}
}

// Step runs the failure detector, and writes what is due about members.
func (ro *Roster) Step() {
	ro.tickDetector()
	ro.askUnheard()
	ro.tickCounted()
	ro.tickNames()
	ro.tickClone()
	ro.tickBrake()
	ro.tickFlaps()
	ro.Levels.tick()
	ro.Subnets.claim()
	ro.sayParting()
	ro.Follow()
	if (ro.resurvey || ro.env.Clocks.Moved()) && ro.env.Clocks.Keep(ro.env.Now, ro.Statuses.Believed) {
		ro.env.Journal.Note(step.ClockChanged)
	}
	if ro.resurvey {
		ro.noteMajority()
	}
	ro.resurvey = false
}

// TakeSpeakers is Speakers if they have changed since the last call, and else nil.
func (ro *Roster) TakeSpeakers() []p2p.Member {
	if !ro.tellMesh {
		return nil
	}
	ro.tellMesh = false
	return ro.Speakers()
}

// Audit compares what the roster keeps with a scan of the members and their statuses.
func (ro *Roster) Audit(say step.Say) {
	if !ro.recount && !maps.Equal(ro.counted.peers, ro.counting()) {
		say("those who count are %v, kept is %v", ro.counting(), ro.counted.peers)
	}
	ro.Statuses.audit(say)
}
