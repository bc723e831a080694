package testnet

import (
	"fmt"
	"slices"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/runtime"
	"holon/testnet/check"
)

// jobsFeature: some of what clients make has an end.
var jobsFeature = feature{
	name:  "jobs",
	tune:  func(h *history) { h.calmFor(time.Minute) },
	rises: []string{"JobsDone", "JobsFailed"},
	join: func(w *World) role {
		return role{operate: w.jobs.operate, often: 4}
	},
}

// jobs makes them, and judges that none is done twice.
type jobs struct {
	part
	endedIn map[state.RunID]crdt.UID // the object in which the end of each run was last seen
}

func (jb *jobs) operate(n *Node) { jb.put(n, fmt.Sprintf("j%d", jb.rng.IntN(4))) }

// put makes a Job that will succeed, or fail, or takes one away.
func (jb *jobs) put(n *Node, name string) {
	key := state.MakeKey(state.Jobs, "default", name)
	if n.seen[key].Live() != nil {
		if jb.rng.IntN(3) == 0 {
			n.remove(key)
		}
		return
	}
	spec := map[string]any{"parallelism": int64(1 + jb.rng.IntN(3)), "backoffLimit": int64(20)}
	if jb.rng.IntN(4) > 0 {
		spec["completions"] = int64(1 + jb.rng.IntN(4))
	}
	image := "done"
	if jb.rng.IntN(4) == 0 {
		image, spec["backoffLimit"] = "crash", int64(1)
	}
	pod := map[string]any{
		"restartPolicy": []string{"Never", "OnFailure"}[jb.rng.IntN(2)],
		"containers": []any{map[string]any{
			"name": "app", "image": image, "resources": map[string]any{"requests": map[string]any{"cpu": "50m"}},
		}},
	}
	if jb.w.inits.played {
		jb.w.inits.addTo(name, pod)
	}
	spec["template"] = map[string]any{"spec": pod}
	n.put(key, map[string]any{"spec": spec})
}

// auditRedone judges an order to start a pod by what this node knew when it was given.
func (jb *jobs) auditRedone(n *Node, spec *runtime.Spec) {
	id, err := state.ParseSlotID(spec.Slot)
	if err != nil {
		return
	}
	s, ok, err := state.DecodeSlot(state.SlotKey(spec.Namespace, id), n.seen[state.SlotKey(spec.Namespace, id)])
	if err == nil && ok && s.Owner.Resource() == state.Jobs {
		jb.w.bad = append(jb.w.bad, check.Redone(n.name, s.Owner, id.Index, n.seen[s.Owner])...)
	}
}

func (jb *jobs) count(r check.Replica) {
	for _, wl := range workloadsOf(r) {
		switch {
		case wl.Job == nil:
		case wl.Job.State == state.JobComplete:
			jb.w.Counts.JobsDone++
		case wl.Job.State == state.JobFailed:
			jb.w.Counts.JobsFailed++
		}
	}
}

// noteEnds looks at a Job that has changed on a node.
func (jb *jobs) noteEnds(n *Node, key state.Key) {
	if wl, _ := n.workload(key); wl != nil && wl.Job != nil {
		for _, attempt := range wl.Job.Attempts {
			jb.endedIn[attempt.Run] = wl.ObjectUID
		}
	}
}

// forgotEnd reports whether a pod's end was written into a Job that has been compacted without it. The manual asks for that to be
// done while all nodes are connected: otherwise the Job forgets the ends on the other side, and takes its slots in turn again.
func (jb *jobs) forgotEnd(n *Node, s *state.Slot, run runtime.RunID) bool {
	object, written := jb.endedIn[state.RunID(run)]
	job, _ := n.workload(s.Owner)
	return job != nil && job.Job != nil && job.ObjectUID != job.UID && written && object != job.ObjectUID && job.Job.Ended(state.RunID(run)) == nil &&
		slices.ContainsFunc(n.host.Statuses(n.w.now), func(p runtime.Status) bool {
			return p.ID == run && len(p.Containers) > 0 && p.Containers[0].State == runtime.Exited && !alive(&p)
		})
}
