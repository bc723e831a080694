package testnet

import (
	"fmt"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core"
)

// servedWithin is the 30 s in which a sick node gives a job up, and the time for another one to start the pod.
const servedWithin = 40 * time.Second

// judge strikes what the storm has left once more, and this time nobody comes to help.
func (sk *sickness) judge() {
	w := sk.w
	w.engines.resting = false
	defer func() { w.engines.resting = true }()
	primary, run := sk.server()
	if primary == nil || len(w.Violations()) > 0 || !sk.couldFailOver(primary) {
		return
	}
	if pick := sk.rng.IntN(len(illnesses) + 3); pick < len(illnesses) {
		sk.judgeIllness(primary, run, illnesses[pick])
	} else {
		w.Counts.Hiccups++
		sk.rebootSwitch(time.Second + sk.within(30*time.Second))
		sk.judgeUndisturbed(run, "an outage of the switch")
	}
	w.Run(w.faults.pace.calm)
	w.replicated.judge()
}

// judgeIllness wants the healthy nodes to serve the database (H1).
func (sk *sickness) judgeIllness(primary *Node, run string, ill illness) {
	w := sk.w
	w.Counts.SickPrimaries++
	defer sk.strike(primary, ill)()
	if ill.harmless {
		sk.judgeUndisturbed(run, ill.name)
		return
	}
	limit := servedWithin
	if w.cfg.Edge {
		limit *= 2
	}
	if primary.paused && w.lan != nil { // its floating addresses may still serve
		limit += 5 * time.Minute
	}
	for end := w.now + limit; w.now < end; w.Run(time.Second) {
		if n, _ := sk.server(); n != nil && n != primary {
			return
		}
	}
	if sk.othersHaveRoom(primary) {
		w.violate("eventually: %s has %s, and the healthy nodes do not serve the database (H1): %+v", primary.name, ill.name, w.nodes[0].core.View().Replicated)
	}
}

// judgeUndisturbed wants the very same container to go on (H2).
func (sk *sickness) judgeUndisturbed(run, cause string) {
	sk.w.Run(servedWithin)
	if _, now := sk.server(); now != run {
		sk.w.violate("eventually: the database was %q, and is %q after %s (H2)", run, now, cause)
	}
}

// server finds the pod of the database that can commit, by the hosts and engines alone. run names the attempts of its containers.
func (sk *sickness) server() (server *Node, run string) {
	w := sk.w
	wl := w.replicated.database(w.nodes[0])
	for _, n := range w.nodes {
		for _, p := range slottedPods(n) {
			slot, _ := state.ParseSlotID(p.Slot)
			if wl != nil && slot.Workload == wl.UID && serves(&p) && !p.Suspended && !w.engines.on(n).killed && !w.verdict.held(n, &p) {
				server, run = n, fmt.Sprint(p.ID, " on ", n.name, ", begun at ", p.Containers[0].StartedAt)
			}
		}
	}
	return server, run
}

// couldFailOver reports whether one node has a current copy of each volume of the database, and may take over by itself.
func (sk *sickness) couldFailOver(primary *Node) bool {
	volumes := primary.core.View().Replicated
	return len(volumes) == sk.w.replicated.claims && slices.ContainsFunc(sk.w.nodes, func(n *Node) bool {
		return !slices.ContainsFunc(volumes, func(v core.ReplicatedVolume) bool {
			current := slices.ContainsFunc(v.Images, func(i core.VolumeImage) bool { return i.Node == n.name && i.TakesOver })
			return !current || v.Policy.Failover == valid.FailoverManual
		})
	})
}

// othersHaveRoom is false if the stand-ins of other workloads may have taken the place of the database.
func (sk *sickness) othersHaveRoom(sick *Node) bool {
	return !slices.ContainsFunc(sk.w.nodes, func(n *Node) bool {
		used := state.Requests(&sk.w.replicated.database(n).Template.Spec)
		for _, p := range slottedPods(n) {
			used = used.Add(n.request(p.ID))
		}
		return n != sick && (used.CPU > room.CPU || used.Pods > room.Pods || n.strain.squeezed > 0)
	})
}
