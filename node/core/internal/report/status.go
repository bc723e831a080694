package report

import (
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/core/clock"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
)

// Pace of this node's status.
const (
	StatusSoon  = 50 * time.Millisecond // changes within this go out together
	statusAgain = 30 * time.Second      // after a change, in case a frame was lost
)

// NodeShutdown is why a node is not Ready whose machine shuts down.
const NodeShutdown = step.NodeShutdown

// publishStatus tells every live peer what this node is and runs, if that has changed, or once in a while.
func (rp *Reporter) publishStatus() {
	own, now, due := rp.statuses.Own(), rp.env.Now, rp.repeat
	switch {
	case own.Seq == 0:
		due = rp.run.SettlesAt()
	case rp.statusDue:
		due = min(due, rp.sent+rp.roster.Spaced(StatusSoon))
	}
	if now < due {
		rp.env.Wake(due)
		return
	}
	next := rp.describe()
	next.Seq, rp.statusDue = own.Seq, false
	switch {
	case own.Seq == 0 || !sameStatus(next, own) || !clock.Same(next.Wall, own.Wall, now-rp.sent):
		rp.repeat = now + statusAgain
	case now >= rp.repeat:
		rp.repeat = now + rp.heartbeat()
	default:
		rp.env.Wake(rp.repeat)
		return
	}
	next.Seq++
	rp.sent = now
	rp.statuses.Publish(next)
	rp.env.Wake(now) // for the other parts to follow it
}

// heartbeat is the pause between repetitions of an unchanged status. It grows with the cluster, so that an idle node's traffic
// does not, up to the five minutes of a kubelet. On links that cost money it is that long at once.
func (rp *Reporter) heartbeat() time.Duration {
	const membersPerStep, longest = 10, 5 * time.Minute
	if rp.roster.Sparing() {
		return longest
	}
	return min(statusAgain*time.Duration(1+rp.roster.Size()/membersPerStep), longest)
}

func sameStatus(a, b *state.NodeStatus) bool {
	sameRun := func(r, o state.RunStatus) bool { return r.Equal(&o) }
	return slices.EqualFunc(a.Runs, b.Runs, sameRun) && slices.Equal(a.Copies, b.Copies) &&
		slices.EqualFunc(a.Scaled, b.Scaled, state.Scaled.Equal) && roster.WithoutRuns(a) == roster.WithoutRuns(b)
}

// describe is the status of this node, without its Seq.
func (rp *Reporter) describe() *state.NodeStatus {
	h, runner := &rp.env.Host, rp.run.Summary()
	s := &state.NodeStatus{
		Node: rp.env.Node, Epoch: rp.cfg.Epoch, Replica: rp.env.Records.ID(), Profile: rp.cfg.Profile, Level: rp.cfg.Level, Wall: rp.env.Clocks.Own(rp.env.Now),
		Runtime: h.Runtime.Name, Version: h.Runtime.Version, HostPortsOnly: h.Runtime.HostPortsOnly, Server: h.Server, HostIP: h.HostIP,
		Allocatable: h.Allocatable, OS: h.OS, Arch: h.Arch, Kernel: h.Kernel, HolonVersion: h.HolonVersion, Unheard: h.Unheard, Enforcement: h.Enforcement,
		Draining: runner.Draining, Runs: rp.run.Report(), Lacks: rp.storage.Report(), Scaled: rp.scale.Report(), Copies: rp.snapshots.Report(),
		Floating: rp.env.Floating, Balancing: balancing(h), Devices: h.Offered(), Witness: h.Witness, Votes: rp.votes.Report(),
		Disks: rp.custody.Report(),
	}
	s.Troubles = rp.troubles()
	s.Conditions = rp.since(slices.Concat(rp.run.Conditions(), rp.roster.Conditions(), rp.custody.Conditions(), networkConditions(h), []state.Condition{ready(rp.env, runner.ShuttingDown)}))
	if rp.cfg.ServiceRange != state.ServiceRange {
		s.Range = rp.cfg.ServiceRange.String()
	}
	s.Abridge()
	return s
}

// noteBehind has the status tell while this node does not catch up. The text stays as it began, so that the status does too.
func (rp *Reporter) noteBehind() {
	switch peer := rp.env.Records.Behind(); {
	case (peer != "") == (rp.behind != nil):
	case peer == "":
		rp.behind, rp.statusDue = nil, true
	default:
		text := "For over a minute it has lacked changes that " + rp.roster.NameOf(peer) + " has, so it shows and runs an older state"
		rp.behind, rp.statusDue = []state.Trouble{{Reason: "NodeBehind", Text: text, Since: rp.env.Clocks.Own(rp.env.Now) / 1000}}, true
	}
}

// troubles are those of the shell and of the core. Each has half of the room at least.
func (rp *Reporter) troubles() []state.Trouble {
	host, own := rp.env.Host.Troubles, slices.Concat(rp.behind, rp.custody.Troubles(), rp.env.Troubles(), rp.storage.Unused())
	all := slices.Concat(host[:min(len(host), max(state.TroublesMax/2, state.TroublesMax-len(own)))], own)
	return all[:min(len(all), state.TroublesMax)]
}

func ready(env *step.Env, shuttingDown bool) state.Condition {
	switch {
	case shuttingDown:
		return state.Condition{Type: "Ready", Reason: NodeShutdown, Message: "the machine is shutting down"}
	case env.DiskError() != "":
		return state.Condition{Type: "Ready", Reason: state.DiskFailure, Message: env.DiskError()}
	case env.RuntimeError() != "":
		return state.Condition{Type: "Ready", Reason: state.RuntimeUnavailable, Message: env.RuntimeError()}
	case env.Host.Runtime.Name == "":
		return state.Condition{Type: "Ready", Reason: "Starting", Message: "the container runtime has not responded yet"}
	}
	return state.Condition{Type: "Ready", True: true, Reason: "HolonReady", Message: "holon is ready to run pods"}
}

func balancing(h *step.Host) state.Balancing {
	b := state.Balancing{Able: h.Network.Range.IsValid() && h.NetworkError == "", Withheld: h.Withheld[:min(len(h.Withheld), state.WithheldMax)]}
	if web := h.Network.Web; !web.Off && (web.HTTP != 0 || web.HTTPS != 0) {
		plain, secure := web.Ports()
		b.Web = []uint16{plain, secure}
	}
	return b
}

// networkConditions keep new pods away from a node on which they would find no Service and no name. Those that run there stay.
func networkConditions(h *step.Host) []state.Condition {
	if h.NetworkError == "" {
		return nil
	}
	return []state.Condition{{
		Type: "NetworkUnavailable", True: true, Reason: "ServicesNotCarried",
		Message: "it gets no new pods, because Services and their names do not work there: " + h.NetworkError,
	}}
}

// since notes in each condition of this node when it became what it is. Nobody remembers
// that over a restart of the daemon: then it is when it was found so.
func (rp *Reporter) since(conditions []state.Condition) []state.Condition {
	for i := range conditions {
		now := &conditions[i]
		now.Since = rp.env.Timestamp()
		for _, before := range rp.statuses.Own().Conditions {
			if before.Type == now.Type && before.True == now.True && before.Since != "" {
				now.Since = before.Since
			}
		}
	}
	return conditions
}
