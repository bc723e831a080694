package core

import (
	"maps"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/core/clock"
	"holon/node/core/replica"
	"holon/p2p"
	"holon/p2p/swim"
)

// View is what this node believes of the cluster now.
type View struct {
	At       Instant
	Members  []MemberView
	Majority bool // more than half of the counted members are there
	Records  int
	// Counted is how many members count for a majority, CountedThere how many of them are
	// there beyond doubt. Awaited are the joins and departures that do not count yet.
	Counted, CountedThere int
	Awaited               []string
	Evicted               bool // this node, by another one
	EvictedBy             string
	Awaiting              []Awaiting
	Braked                bool // many members vanished at once, so no home moves for a while
	Draining              bool
	// ClockOff is how far this node's wall clock is ahead of cluster time, if that is
	// worth telling.
	ClockOff time.Duration
	time     clock.Time // see ClusterTime
	Runs     int        // that this node still executes, and pods here without one
	// Staying is, while this node goes down, how many of Runs no other node will take over.
	Staying int
	// Grace is, while this node goes down, the longest grace period of a pod here.
	Grace time.Duration
	// Blind: since this node booted the runtime has not told yet what runs here.
	Blind bool
	// Aside is what was put aside, the oldest first; Held, if not nil, a sync that
	// waits for a person.
	Aside []replica.QuarantineView
	Held  *replica.HeldView
	// Strays are copies in reach that are kept for Snapshots of which nothing is known here.
	Strays []StrayCopy
	// Doubles are machines in reach whose name is another's: they stop their pods and end.
	Doubles []Double
	// Lacked are claims in reach whose data is not there any more.
	Lacked []Lacked
}

// MemberView is one member as this node sees it. Status is shared: read only.
type MemberView struct {
	Name   string
	Peer   p2p.PeerID
	State  string
	Since  Instant
	Addrs  []string
	Status *state.NodeStatus
	// Unsteady is until when it is the last choice for new slots, as it comes and goes.
	Unsteady Instant
}

// InReach reports whether the member can be asked, as far as is known here.
func (m *MemberView) InReach() bool {
	return m.State == swim.Alive.String() || m.State == swim.Suspect.String()
}

// view describes the members by name.
func (c *Core) view() *View {
	v := &View{
		Majority: c.majority(), Braked: c.homesHeld(), Evicted: c.members.evicted,
		Counted: len(c.counted.peers), CountedThere: c.countedThere(), Awaited: c.awaited(),
	}
	v.Doubles = c.doubles()
	if own := c.members.byPeer[c.cfg.Peer]; v.Evicted && own != nil {
		v.EvictedBy = own.EvictedBy
	}
	c.summarize(v)
	for _, name := range slices.Sorted(maps.Keys(c.members.byName)) {
		b := c.members.byName[name]
		m := MemberView{Name: name, Peer: b.peer, State: b.state.String(), Since: b.since, Addrs: b.Addrs, Unsteady: b.flaps.Until, Status: c.statusOf(name)}
		if name == c.cfg.Node {
			m.State, m.Since = swim.Alive.String(), c.booted
		}
		if b.Left {
			m.State = swim.Left.String()
		}
		v.Members = append(v.Members, m)
	}
	return v
}

// summarize describes all but the members and their majority.
func (c *Core) summarize(v *View) {
	v.At, v.Records, v.Draining, v.Runs, v.Aside = c.now, c.replica.Len(), c.drained(), len(c.runner.runs)+len(c.runner.strangers), c.replica.Aside()
	v.Blind, v.Staying = c.runner.lastSeen == 0, c.runner.staying()
	if v.Grace = 0; c.runner.draining {
		v.Grace = c.runner.longestGrace()
	}
	v.Held = c.replica.Held()
	v.ClockOff, v.time, v.Awaiting = c.clocks.Off(c.now, c.believed), c.clocks.Kept(), c.awaiting()
	v.Strays, v.Lacked = c.strayCopies(v.Members), c.lacked()
}

// staying counts the pods of DaemonSets, and those of Jobs that are only kept for their logs.
func (n *runner) staying() (count int) {
	if !n.draining {
		return 0
	}
	for _, r := range n.runs {
		if r.kept || r.workload != nil && r.workload.Daemon() {
			count++
		}
	}
	return count
}

// View is what this node believes now, as Ready.View says when it changes.
func (c *Core) View() *View { return c.view() }

// ClusterTime is the time of day in this node's view; ok is false as long as no clock
// is known.
func (c *Core) ClusterTime(now Instant) (t time.Time, ok bool) {
	return c.clocks.Now(now, c.believed)
}

// ClusterTime is the time of day as of this view, for what must not be taken in by a clock
// that was never set; ok is false if there is no better one.
func (v *View) ClusterTime(now Instant) (t time.Time, ok bool) {
	t, ok = v.time.At(now)
	return t, ok && t.UnixMilli() >= clock.First
}

// display is this node's wall clock as objects show it (RFC 3339); empty: it has none.
func (c *Core) display() string { return c.clocks.Shown(c.now) }
