package core

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt"
	"holon/crdt/state"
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

// Rules that a test can switch off.
const (
	ReplacedRule Rule = "replaced" // an address is gone once there is another one in its place
	TurnRule     Rule = "turn"     // of a workload one pod at a time is made for another address
)

// move is that of the pod of a workload that is being made anew here.
type move struct {
	run   state.RunID
	until Instant
}

// moves are at most one for each workload, and end with its runs here.
type moves map[crdt.UID]move

// readdressed has all runs judged again, those at once that wait after a failure: it may have
// been for want of an address.
func (c *Core) readdressed() {
	n := &c.runner
	for id, r := range n.runs {
		n.stirred[id] = true
		if r.failed > 0 {
			r.retryAt = 0
		}
	}
	n.moves.end(n.of)
}

// end forgets the moves of workloads that have nothing here any more.
func (m moves) end(of map[crdt.UID]map[state.RunID]*run) {
	for uid := range m {
		if len(of[uid]) == 0 {
			delete(m, uid)
		}
	}
}

// astray names an address that a pod was made for and this host has lost to another one.
func (c *Core) astray(r *run) string {
	h := &c.host
	if !slices.Contains(h.Addresses, h.HostIP) && c.cfg.Ablate != ReplacedRule {
		return "" // nothing is known of addresses, or there is none
	}
	for _, ip := range c.runner.seen[r.id].HostIPs {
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
func elsewhere(kind runtime.Kind, r *run) bool {
	return kind == runtime.PortTaken || kind == runtime.NoDiskSpace || kind == runtime.NoAddress && len(wishes(r.template)) > 0
}

// makeAnew ends a pod that has gone astray, so that another one takes its place, one of a
// workload at a time. It reports whether nothing else is to be done with the pod.
func (c *Core) makeAnew(r *run) bool {
	ip := c.astray(r)
	if ip == "" || !r.ours || c.runner.draining || c.hasAnEnd(r) { // nothing starts on a node that goes down
		return false
	}
	n, uid := &c.runner, r.slot.ID.Workload
	if m, moving := n.moves[uid]; moving && m.run != r.id && c.now < m.until && !c.serves(m.run) && c.cfg.Ablate != TurnRule {
		r.retryAt = c.now + turnPause
		return true
	}
	n.moves[uid] = move{r.id, c.now + r.grace() + turnMax}
	c.recreate(r, "the pod was created with address %s, which %s no longer has; recreating it with %s", ip, c.cfg.Node, c.host.HostIP)
	return true
}

// recreate stops a pod that is still wanted.
func (c *Core) recreate(r *run, why string, args ...any) {
	r.stopped = true
	c.changed(ownWord)
	c.fact(true, r.about(), AddressGone, why, args...)
	c.order(r, c.stopOf(r))
}

// AddressGone is the reason of the Event of a pod that is made anew for another address.
const AddressGone = "AddressGone"

// hasAnEnd reports whether a pod does something once, and is at it: that would have to begin
// anew, and is worth more than an address.
func (c *Core) hasAnEnd(r *run) bool {
	if p := r.template.Spec.RestartPolicy; r.workload.Job == nil && (p == "" || p == corev1.RestartPolicyAlways) {
		return false
	}
	return slices.ContainsFunc(c.runner.seen[r.id].Containers, func(s runtime.ContainerStatus) bool { return s.State == runtime.Running })
}

// serves reports whether a run has done with being made anew: it is not here any more, or all
// of it runs and is ready.
func (c *Core) serves(id state.RunID) bool {
	n := &c.runner
	r := n.runs[id]
	if r == nil || !r.ours {
		return true
	}
	if r.stopped || c.astray(r) != "" {
		return false
	}
	return n.pod(r).Serves()
}
