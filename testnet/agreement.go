package testnet

import (
	"fmt"
	"strings"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core"
)

// agreementFeature: pods run at most once, and clients race for Leases and for conditional writes.
var agreementFeature = feature{
	name: "agreement",
	tune: func(h *history) {
		h.guarded, h.honestDisks = true, true
		h.slowTo(600 * time.Millisecond) // only a fault that outlasts a lease can make it fail
		h.faultsAtLeast(4)
	},
	rises: []string{"Fenced", "FencedStarts", "RacesWon", "RacesLost"},
	join: func(w *World) role {
		w.agreement.played = true
		w.agreement.setUp()
		return role{operate: w.agreement.operate, often: 36, fault: w.agreement.fault, await: w.agreement.await, judge: w.agreement.judge}
	},
}

// agreement makes those pods, and has faults hit the nodes that run them.
type agreement struct{ part }

func (ag *agreement) setUp() {
	w := ag.w
	first := w.nodes[0]
	first.put(state.MakeKey(state.Namespaces, "", "default"), annotated(valid.LeaseAnnotation, valid.LeaseMajority))
	w.clocks.tell()
	w.Run(time.Second)
	for _, name := range []string{"once0", "once1", "once-cron"} {
		ag.putOnce(first, name)
	}
}

// await gives leases that were lengthened the time to end. The Jobs that came due meanwhile share one lease, and run one after another.
func (ag *agreement) await() {
	for s := 0; s < 2*int(valid.TermMax/time.Second) && (!ag.allOnceRun() || ag.jobWaits()); s++ {
		ag.w.Run(time.Second)
	}
	ag.w.Run(newsMax)
	ag.w.clocks.awaitLull()
}

// simTerm is the term of the leases of pods.
const simTerm = valid.TermMin

const simLeases = 2

func simLease(i int) state.Key { return state.MakeKey(state.Leases, "default", fmt.Sprint("l", i)) }

func annotated(name, value string) map[string]any {
	return map[string]any{"metadata": map[string]any{"annotations": map[string]any{name: value}}}
}

func (ag *agreement) putOnce(n *Node, name string) {
	value := annotated(valid.AtMostOnceAnnotation, simTerm.String())
	container := map[string]any{"name": "app", "image": "web", "command": []any{"run", fmt.Sprint(ag.rng.IntN(2))}}
	pod := map[string]any{"containers": []any{container}}
	template := map[string]any{"metadata": map[string]any{"labels": map[string]any{"app": name}}, "spec": pod}
	resource, spec := state.Deployments, map[string]any{"replicas": int64(1 + ag.rng.IntN(2)), "template": template}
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

func (ag *agreement) operate(n *Node) {
	w := ag.w
	switch k := ag.rng.IntN(40); {
	case k < 2:
		ag.putOnce(n, fmt.Sprint("once", k))
	case k < 3:
		n.remove(state.MakeKey(state.Deployments, "default", "once0"))
	case k < 4:
		w.basics.deleteSlotPod(n)
	case k < 5:
		w.policies.evictSlotPod(n)
	case k < 7:
		w.electorate.recover(w.Counts.Recoveries)
	case k < 14:
		w.rivals.renew(n, simLease(ag.rng.IntN(simLeases)))
	default:
		key := simLease(ag.rng.IntN(simLeases))
		for range 1 + ag.rng.IntN(2) {
			w.rivals.elect(w.randomLive(ag.rng), key)
		}
	}
}

// fault hits mostly the nodes that have a lease.
func (ag *agreement) fault() {
	w := ag.w
	n := ag.anyNode()
	for _, other := range w.nodes {
		if len(w.guards.on(other).guards) > 0 && ag.rng.IntN(3) == 0 {
			n = other
		}
	}
	switch k := ag.rng.IntN(20); {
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
		if ag.rng.IntN(2) == 0 {
			w.recover()
		}
	case k < 16:
		w.pause(n)
	case k < 17:
		ag.planRestart(n)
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
func (ag *agreement) planRestart(n *Node) {
	if !n.up || n.paused {
		return
	}
	boot, tries := n.boot, 0
	var lengthen func()
	lengthen = func() {
		n.ask(core.Lengthen{Own: true}, func(ack core.Ack) {
			if tries++; ack.Err == nil || tries == 20 {
				ag.w.restart(n)
			} else {
				ag.w.after(50*time.Millisecond, func() { n.guarded(boot, lengthen) })
			}
		})
	}
	lengthen()
}

// allOnceRun reports whether every wanted slot has a running pod.
func (ag *agreement) allOnceRun() bool {
	w := ag.w
	running := map[string]bool{}
	for _, n := range w.nodes {
		for _, p := range n.host.Statuses(w.now) {
			running[p.Slot] = running[p.Slot] || alive(&p)
		}
	}
	for key, rec := range w.nodes[0].seen {
		if r, _, name := key.Split(); r != state.Deployments && r != state.StatefulSets || !runsOnce(name) {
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

// jobWaits reports whether a Job that runs at most once has not ended.
func (ag *agreement) jobWaits() bool {
	first := ag.w.nodes[0]
	for key := range first.newest {
		if r, _, name := key.Split(); r == state.Jobs && runsOnce(name) {
			if wl, _ := first.workload(key); wl != nil && wl.Job.State == state.JobOpen {
				return true
			}
		}
	}
	return false
}

// judge wants a calm cluster to run everything, and to give every race one winner.
func (ag *agreement) judge() {
	w := ag.w
	if !ag.allOnceRun() {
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
		w.rivals.judgeMirrors(n)
	}
}

// runsOnce reports whether a workload of this name is one that putOnce makes.
func runsOnce(name string) bool { return strings.HasPrefix(name, "once") }
