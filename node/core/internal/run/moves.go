package run

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/roster"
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

// moves makes pods anew whose address is gone.
type moves struct {
	env     *step.Env
	roster  *roster.Roster
	agenda  *agenda
	table   *table
	stopper *stopper

	current map[crdt.UID]move // at most one for each workload; it ends with its runs here
}

// readdressed has all runs judged again, those at once that wait after a failure: it may have
// been for want of an address.
func (mv *moves) readdressed() {
	for id, r := range mv.table.runs {
		mv.agenda.dirty[id] = true
		if r.failed > 0 {
			r.retryAt = 0
		}
	}
	for uid := range mv.current {
		if len(mv.table.of[uid]) == 0 {
			delete(mv.current, uid)
		}
	}
}

// astray names an address that a pod was made for and this host has lost to another one.
func (mv *moves) astray(r *record) string {
	h := &mv.env.Host
	if !slices.Contains(h.Addresses, h.HostIP) && mv.env.Ablate != step.ReplacedRule {
		return "" // nothing is known of addresses, or there is none
	}
	for _, ip := range mv.table.seen[r.id].HostIPs {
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

// makeAnew ends a pod that has gone astray, so that another one takes its place, one of a
// workload at a time. It reports whether nothing else is to be done with the pod.
func (mv *moves) makeAnew(r *record) bool {
	ip := mv.astray(r)
	if ip == "" || !r.ours || mv.hasAnEnd(r) {
		return false
	}
	uid := r.slot.ID.Workload
	if m, moving := mv.current[uid]; moving && m.run != r.id && mv.env.Now < m.until && !mv.serves(m.run) && mv.env.Ablate != step.TurnRule {
		r.retryAt = mv.env.Now + turnPause
		return true
	}
	mv.current[uid] = move{r.id, mv.env.Now + r.grace() + turnMax}
	mv.recreate(r, "the pod was created with address %s, which %s no longer has; recreating it with %s", ip, mv.env.Node, mv.env.Host.HostIP)
	return true
}

// renumber ends a pod whose subnet this node has lost, without waiting for its turn: its address may be another pod's.
func (mv *moves) renumber(r *record) bool {
	has := mv.table.seen[r.id].Subnet
	if !mv.roster.Subnets.Lost(has) {
		return false
	}
	mv.recreate(r, "the pod was created in the subnet %s, which %s no longer has; recreating it", has, mv.env.Node)
	return true
}

// recreate stops a pod that is still wanted.
func (mv *moves) recreate(r *record, why string, args ...any) {
	mv.env.Journal.Note(step.ReportChanged)
	mv.env.Warn(r.about(), AddressGone, why, args...)
	mv.stopper.stop(r)
}

// AddressGone is the reason of the Event of a pod that is made anew for another address.
const AddressGone = "AddressGone"

// hasAnEnd reports whether a pod does something once, and is at it: that would have to begin
// anew, and is worth more than an address.
func (mv *moves) hasAnEnd(r *record) bool {
	if p := r.template.Spec.RestartPolicy; !workload.TraitsOf(r.workload).Finite && (p == "" || p == corev1.RestartPolicyAlways) {
		return false
	}
	return slices.ContainsFunc(mv.table.seen[r.id].Containers, func(s runtime.ContainerStatus) bool { return s.State == runtime.Running })
}

// serves reports whether a run has done with being made anew: it is not here any more, or all
// of it runs and is ready.
func (mv *moves) serves(id state.RunID) bool {
	r := mv.table.runs[id]
	if r == nil || !r.ours {
		return true
	}
	if r.stopped || mv.astray(r) != "" {
		return false
	}
	return mv.table.pod(r).Serves()
}
