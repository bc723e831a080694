package report

import (
	"cmp"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/core/clock"
	"holon/node/core/internal/agreement/votes"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/snapshot"
	"holon/node/core/internal/step"
	"holon/node/core/internal/storage"
	"holon/node/core/internal/volume/replicated"
	"holon/node/core/replica"
	"holon/p2p"
	"holon/p2p/swim"
)

// View is what this node believes of the cluster now.
type View struct {
	At       step.Instant
	Members  []MemberView
	Majority bool // more than half of the counted members are there
	Records  int
	// Counted is how many members count for a majority, CountedThere how many of them are
	// there beyond doubt. Awaited are the joins and departures that do not count yet.
	Counted, CountedThere int
	Awaited               []string
	Evicted               bool // this node, by another one
	EvictedBy             string
	Awaiting              []roster.Awaiting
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
	Strays []snapshot.StrayCopy
	// Doubles are machines in reach whose name is another's: they stop their pods and end.
	Doubles []roster.Double
	// Lacked are claims in reach whose data is not there any more.
	Lacked []storage.Lacked
	// Quorum is who votes.
	Quorum votes.View
	// Replicated are the replicated volumes of the cluster, and Mounted counts those that this node has not unmounted.
	Replicated []replicated.Volume
	Mounted    int
	// BeforeReplicas are the members whose version has no replicated volumes.
	BeforeReplicas []string
}

// MemberView is one member as this node sees it. Status is shared: read only.
type MemberView struct {
	Name   string
	Peer   p2p.PeerID
	State  string
	Since  step.Instant
	Addrs  []string
	Status *state.NodeStatus
	// Unsteady is until when it is the last choice for new slots, as it comes and goes.
	Unsteady step.Instant
	// ShutOut: it has missed a rotation of the keys. OldKeys: one was cut short before it got to this member.
	ShutOut, OldKeys bool
}

// MaySpeak reports whether the others listen to this member: it has not left, and no rotation has shut it out.
func (m *MemberView) MaySpeak() bool { return m.State != "left" && !m.ShutOut }

// InReach reports whether the member can be asked, as far as is known here.
func (m *MemberView) InReach() bool {
	return m.State == swim.Alive.String() || m.State == swim.Suspect.String()
}

// Speaks reports whether the member is in reach and known to be at a level or above.
func (m *MemberView) Speaks(level int) bool {
	return m.InReach() && m.Status != nil && m.Status.Level >= level
}

// Speaking names the members of which Speaks is true. The first one does what only one node should, so they are sorted, and
// those whose disks fail come last.
func (v *View) Speaking(level int) (names []string) {
	var failing []string
	for i := range v.Members {
		switch m := &v.Members[i]; {
		case !m.Speaks(level):
		case m.Status.DiskFails():
			failing = append(failing, m.Name)
		default:
			names = append(names, m.Name)
		}
	}
	return append(names, failing...)
}

// TooOld names the members that have not left and are known to be below a level.
func (v *View) TooOld(level int) (names []string) {
	for i := range v.Members {
		if m := &v.Members[i]; m.State != "left" && m.Status != nil && m.Status.Level < level {
			names = append(names, m.Name)
		}
	}
	return names
}

// ClusterTime is the time of day as of this view, for what must not be taken in by a clock
// that was never set; ok is false if there is no better one.
func (v *View) ClusterTime(now step.Instant) (t time.Time, ok bool) {
	t, ok = v.time.At(now)
	return t, ok && t.UnixMilli() >= clock.First
}

// publishView copies the last view if only statuses and figures are new, because a large cluster has many members.
func (rp *Reporter) publishView() {
	if rp.membersDue {
		rp.view = rp.View()
	} else {
		next := *rp.view
		if planned := rp.plan.View(); planned != nil {
			next.Majority, next.CountedThere = planned.Majority, rp.roster.CountedThere()
		}
		if len(rp.heard) > 0 {
			next.Members = slices.Clone(next.Members)
		}
		for name := range rp.heard {
			if at, ok := slices.BinarySearchFunc(next.Members, name, func(m MemberView, name string) int { return cmp.Compare(m.Name, name) }); ok {
				next.Members[at].Status = rp.statuses.Of(name)
			}
		}
		rp.summarize(&next)
		rp.view = &next
	}
	rp.out, rp.viewDue, rp.membersDue = rp.view, false, false
	clear(rp.heard)
}

// View makes a view from nothing.
func (rp *Reporter) View() *View {
	ro := rp.roster
	v := &View{
		Majority: ro.Majority(), Braked: ro.HomesHeld(), Evicted: ro.Evicted(), EvictedBy: ro.EvictedBy(),
		Counted: len(ro.Counted()), CountedThere: ro.CountedThere(), Awaited: ro.Awaited(), Doubles: ro.Doubles(),
	}
	for _, name := range slices.Sorted(ro.Names()) {
		b, _ := ro.Member(name)
		m := MemberView{Name: name, Peer: b.Peer, State: b.State.String(), Since: b.Since, Addrs: b.Addrs, Unsteady: b.Unsteady, Status: rp.statuses.Of(name)}
		m.ShutOut, m.OldKeys = b.ShutOut, b.OldKeys
		if name == rp.env.Node {
			m.State, m.Since = swim.Alive.String(), rp.env.Booted
		}
		if b.Left {
			m.State = swim.Left.String()
		}
		v.Members = append(v.Members, m)
	}
	rp.summarize(v)
	return v
}

// summarize fills in all but the members and their majority.
func (rp *Reporter) summarize(v *View) {
	env, runner := rp.env, rp.run.Summary()
	v.At, v.Records, v.Aside, v.Held = env.Now, env.Records.Len(), env.Records.Aside(), env.Records.Held()
	v.Draining, v.Runs, v.Staying, v.Grace, v.Blind = runner.Drained, runner.Runs, runner.Staying, runner.Grace, !rp.run.Observed()
	v.ClockOff, v.time = env.Clocks.Off(env.Now, rp.statuses.Believed), env.Clocks.Kept()
	v.Awaiting, v.Lacked, v.Quorum, v.Strays = rp.roster.Levels.Awaiting(), rp.storage.Lacked(), rp.votes.View(), nil
	v.Replicated, v.Mounted = rp.custody.Volumes(), rp.custody.Mounted()
	v.BeforeReplicas = rp.roster.Levels.TooOld(state.ReplicasLevel)
	for i := range v.Members {
		if m := &v.Members[i]; m.Status != nil && m.InReach() {
			v.Strays = append(v.Strays, rp.snapshots.Strays(m.Status, m.Name)...)
		}
	}
}
