package testnet

import (
	"fmt"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core"
)

// A history of agreement has few objects and long faults, since only a fault that outlasts a lease can make it fail.

// simTerm is the term of the leases of pods.
const simTerm = valid.TermMin

const simLeases = 2

func simLease(i int) state.Key { return state.MakeKey(state.Leases, "default", fmt.Sprint("l", i)) }

func (w *World) playAgreement() {
	w.nodes[0].put(state.MakeKey(state.Namespaces, "", "default"), annotated(valid.LeaseAnnotation, valid.LeaseMajority))
	w.tellClocks()
	w.Run(time.Second)
	for _, name := range []string{"once0", "once1", "once-cron"} {
		w.nodes[0].putOnce(name)
	}
	for range w.shape.Ops {
		if n := w.randomLive(); n != nil {
			w.Counts.Ops++
			n.operateAgreement()
		}
		if w.rng.IntN(w.shape.Odds) == 0 {
			w.faultAgreement()
		}
		if w.Run(time.Duration(w.rng.Int64N(int64(2 * w.shape.Every)))); len(w.Violations()) > 0 {
			return
		}
	}
	w.calm()
	w.recoverVoters(0) // one that was asked for may have been lost in a crash (seed 1838)
	w.Run(3 * simTerm)
	for s := 0; s < 2*int(valid.TermMax/time.Second) && !w.allOnceRun(); s++ { // a lease may have been lengthened
		w.Run(time.Second)
	}
	w.judgeAgreement()
}

func annotated(name, value string) map[string]any {
	return map[string]any{"metadata": map[string]any{"annotations": map[string]any{name: value}}}
}

func (n *Node) putOnce(name string) {
	value := annotated(valid.AtMostOnceAnnotation, simTerm.String())
	container := map[string]any{"name": "app", "image": "web", "command": []any{"run", fmt.Sprint(n.w.rng.IntN(2))}}
	pod := map[string]any{"containers": []any{container}}
	template := map[string]any{"metadata": map[string]any{"labels": map[string]any{"app": name}}, "spec": pod}
	resource, spec := state.Deployments, map[string]any{"replicas": int64(1 + n.w.rng.IntN(2)), "template": template}
	switch name {
	case "once1":
		resource, spec["podManagementPolicy"] = state.StatefulSets, "Parallel"
	case "once-cron":
		container["image"], pod["restartPolicy"] = "done", "Never"
		job := map[string]any{"template": template, "backoffLimit": int64(0)}
		resource, spec = state.CronJobs, map[string]any{"schedule": "* * * * *", "jobTemplate": map[string]any{"spec": job}}
	}
	value["spec"] = spec
	n.put(state.MakeKey(resource, "default", name), value)
}

func (n *Node) operateAgreement() {
	w := n.w
	switch k := w.rng.IntN(40); {
	case k < 2:
		n.putOnce(fmt.Sprint("once", k))
	case k < 3:
		n.remove(state.MakeKey(state.Deployments, "default", "once0"))
	case k < 4:
		n.deleteSlotPod()
	case k < 5:
		n.evictSlotPod()
	case k < 7:
		w.recoverVoters(w.Counts.Recoveries)
	default:
		key := simLease(w.rng.IntN(simLeases))
		for range 1 + w.rng.IntN(2) {
			w.rivals.elect(w.randomLive(), key)
		}
	}
}

// faultAgreement hits mostly the nodes that have a lease.
func (w *World) faultAgreement() {
	n := w.nodes[w.rng.IntN(len(w.nodes))]
	for _, other := range w.nodes {
		if len(w.guards.on(other).guards) > 0 && w.rng.IntN(3) == 0 {
			n = other
		}
	}
	switch k := w.rng.IntN(20); {
	case k < 2:
		w.net.partition()
	case k < 5:
		w.net.isolate(n)
	case k < 6:
		w.net.oneWay()
	case k < 10:
		w.net.heal()
		w.recover()
	case k < 14:
		w.crash(n, k == 13)
		if w.rng.IntN(2) == 0 {
			w.recover()
		}
	case k < 16:
		w.pause(n)
	case k < 17:
		w.planRestart(n)
	case k < 19 && !w.joinsKnown(n):
	case k < 18:
		w.loseDisk(n)
	case k < 19:
		w.rollBack(n, true)
	default:
		w.copyDisk(n)
		w.killContainer(n)
	}
}

// planRestart restarts a daemon as an update does.
func (w *World) planRestart(n *Node) {
	if !n.up || n.paused {
		return
	}
	boot, tries := n.boot, 0
	var lengthen func()
	lengthen = func() {
		n.ask(core.Lengthen{Own: true}, func(ack core.Ack) {
			if tries++; ack.Err == nil || tries == 20 {
				w.restart(n)
			} else {
				w.after(50*time.Millisecond, func() { n.guarded(boot, lengthen) })
			}
		})
	}
	lengthen()
}

// recoverVoters is a careful administrator, who acts when all nodes agree that most voters are gone for good,
// or when no disk is left that knows of any (seed 329). Nodes must first have heard of so many earlier recoveries.
func (w *World) recoverVoters(earlier int) {
	lost, unknown := true, true
	for _, n := range w.nodes {
		if !n.up || n.paused {
			return
		}
		q := n.core.View().Quorum
		lost = lost && int(q.Recoveries) >= earlier && (mostLost(q.Voters) || mostLost(q.Next))
		unknown = unknown && len(q.Voters) == 0
	}
	if !lost && !unknown {
		return
	}
	w.Counts.Recoveries++
	w.rivals.forget()
	w.nodes[0].ask(core.RecoverQuorum{}, func(ack core.Ack) {
		if ack.Err != nil {
			w.Counts.Recoveries--
		}
	})
}

func mostLost(voters []core.VoterView) bool {
	return 2*len(slices.DeleteFunc(slices.Clone(voters), func(v core.VoterView) bool { return !v.Lost })) > len(voters)
}

// allOnceRun reports whether every wanted slot has a running pod.
func (w *World) allOnceRun() bool {
	running := map[string]bool{}
	for _, n := range w.nodes {
		for _, p := range n.host.Statuses(w.now) {
			running[p.Slot] = running[p.Slot] || alive(&p)
		}
	}
	for key, rec := range w.nodes[0].seen {
		if r := key.Resource(); r != state.Deployments && r != state.StatefulSets {
			continue
		}
		if wl, _ := state.DecodeWorkload(key, rec); wl != nil {
			for index := range state.SlotIndex(wl.Replicas) {
				if !running[state.SlotID{Workload: wl.UID, Index: index}.String()] {
					return false
				}
			}
		}
	}
	return true
}

// judgeAgreement wants a calm cluster to have sound voters, to run everything, and to give every race one winner.
func (w *World) judgeAgreement() {
	if !w.allOnceRun() {
		w.violate("eventually: a pod that runs at most once is stuck")
	}
	if w.Counts.DiskLosts+w.Counts.RollbacksSeen > 0 { // the only record of a write may be gone, until the next get (seed 3133)
		for i := range simLeases {
			w.nodes[0].ask(core.ReadLease{Key: simLease(i)}, func(core.Ack) {})
		}
		w.Run(newsMax)
	}
	const wins = 3
	w.cfg.Loss, w.cfg.Duplicate = 0.02, 0.05
	w.rivals.race("contested", wins)
	for s := 0; s < 60 && w.rivals.won < wins*len(w.nodes); s++ {
		w.Run(time.Second)
	}
	if w.rivals.won < wins*len(w.nodes) {
		w.violate("eventually: only %d conditional writes have won", w.rivals.won)
	}
	for _, n := range w.nodes {
		q := n.core.View().Quorum
		if !q.InReach || len(q.Next) > 0 || len(q.Voters) != min((len(w.nodes)-1)/2*2+1, 5) || slices.ContainsFunc(q.Voters, func(v core.VoterView) bool { return v.Lost }) {
			w.violate("eventually: the voters are stuck for %s: %+v", n.name, q)
		}
		if int(q.Recoveries) > w.Counts.Recoveries {
			w.violate("eventually: %s knows of a recovery that nobody asked for", n.name)
		}
		w.rivals.judgeMirrors(n)
	}
}
