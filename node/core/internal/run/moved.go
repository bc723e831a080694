package run

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
	"holon/runtime"
)

// A pod can be made for an address of its node: it listens there, or its ports are published
// there. When the host has another one, nobody reaches the pod any more, and a container that
// starts again cannot listen. So the pod is made anew. While no address has taken the place of
// the one that is gone nothing is stopped: with the cable plugged in again all may be as before.

const (
	// turnMax is how long the next pod of a workload waits for the one before to serve again,
	// beyond the time that that one has to end.
	turnMax   = 10 * time.Second
	turnPause = 250 * time.Millisecond // between two looks whose turn it is
)

// move is that of the pod of a workload that is being made anew here.
type move struct {
	run   state.RunID
	until step.Instant
}

// moves are at most one for each workload, and end with its runs here.
type moves map[crdt.UID]move

// readdressed has all runs judged again, those at once that wait after a failure: it may have
// been for want of an address.
func (rn *Runner) readdressed() {
	for id, r := range rn.runs {
		rn.dirty[id] = true
		if r.failed > 0 {
			r.retryAt = 0
		}
	}
	rn.moves.end(rn.of)
}

// end forgets the moves of workloads that have nothing here any more.
func (m moves) end(of map[crdt.UID]map[state.RunID]*record) {
	for uid := range m {
		if len(of[uid]) == 0 {
			delete(m, uid)
		}
	}
}

// astray names an address that a pod was made for and this host has lost to another one.
func (rn *Runner) astray(r *record) string {
	h := &rn.env.Host
	if !slices.Contains(h.Addresses, h.HostIP) && rn.env.Ablate != step.ReplacedRule {
		return "" // nothing is known of addresses, or there is none
	}
	for _, ip := range rn.seen[r.id].HostIPs {
		if !slices.Contains(h.Addresses, ip) && !slices.Contains(wishes(r.template), ip) {
			return ip
		}
	}
	return ""
}

// wishes are the addresses that a template itself names for its ports. Another pod of it would
// have the same ones.
func wishes(t *corev1.PodTemplateSpec) (ips []string) {
	for _, c := range state.Containers(&t.Spec) {
		for _, p := range c.Ports {
			if p.HostIP != "" {
				ips = append(ips, p.HostIP)
			}
		}
	}
	return ips
}

// elsewhere reports whether a run that failed here for want of something may start on
// another node: a node's own address will be there again, one that a template names may be
// another node's.
func elsewhere(kind runtime.Kind, r *record) bool {
	return kind == runtime.PortTaken || kind == runtime.NoDiskSpace || kind == runtime.CannotMount || kind == runtime.NoAddress && len(wishes(r.template)) > 0
}

// makeAnew ends a pod that has gone astray, so that another one takes its place, one of a
// workload at a time. It reports whether nothing else is to be done with the pod.
func (rn *Runner) makeAnew(r *record) bool {
	ip := rn.astray(r)
	if ip == "" || !r.ours || rn.gate.draining || rn.hasAnEnd(r) { // nothing starts on a node that goes down
		return false
	}
	uid := r.slot.ID.Workload
	if m, moving := rn.moves[uid]; moving && m.run != r.id && rn.env.Now < m.until && !rn.serves(m.run) && rn.env.Ablate != step.TurnRule {
		r.retryAt = rn.env.Now + turnPause
		return true
	}
	rn.moves[uid] = move{r.id, rn.env.Now + r.grace() + turnMax}
	rn.recreate(r, "the pod was created with address %s, which %s no longer has; recreating it with %s", ip, rn.env.Node, rn.env.Host.HostIP)
	return true
}

// renumber ends a pod whose subnet this node has lost, without waiting for its turn: its address may be another pod's.
func (rn *Runner) renumber(r *record) bool {
	has := rn.seen[r.id].Subnet
	if !rn.roster.Subnets.Lost(has) {
		return false
	}
	rn.recreate(r, "the pod was created in the subnet %s, which %s no longer has; recreating it", has, rn.env.Node)
	return true
}

// recreate stops a pod that is still wanted.
func (rn *Runner) recreate(r *record, why string, args ...any) {
	r.stopped = true
	rn.env.Journal.Note(step.ReportChanged)
	rn.env.Warn(r.about(), AddressGone, why, args...)
	rn.order(r, rn.stopOf(r))
}

// AddressGone is the reason of the Event of a pod that is made anew for another address.
const AddressGone = "AddressGone"

// hasAnEnd reports whether a pod does something once, and is at it: that would have to begin
// anew, and is worth more than an address.
func (rn *Runner) hasAnEnd(r *record) bool {
	if p := r.template.Spec.RestartPolicy; !workload.TraitsOf(r.workload).Finite && (p == "" || p == corev1.RestartPolicyAlways) {
		return false
	}
	return slices.ContainsFunc(rn.seen[r.id].Containers, func(s runtime.ContainerStatus) bool { return s.State == runtime.Running })
}

// serves reports whether a run has done with being made anew: it is not here any more, or all
// of it runs and is ready.
func (rn *Runner) serves(id state.RunID) bool {
	r := rn.runs[id]
	if r == nil || !r.ours {
		return true
	}
	if r.stopped || rn.astray(r) != "" {
		return false
	}
	return rn.pod(r).Serves()
}
