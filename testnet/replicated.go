package testnet

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core"
)

// replicatedFeature: a database writes to replicated volumes all the time, and faults mostly hit the nodes of their images.
var replicatedFeature = feature{
	name: "replicated",
	tune: func(h *history) {
		h.Disks, h.honestDisks = true, true
		h.slowTo(700 * time.Millisecond)
		h.faultsAtLeast(3)
	},
	rises: []string{
		"Terms", "Flushes", "CatchUps", "Failovers", "HandedOver", "VolumesForked", "EngineKills", "ReplicatedBackups", "ReplicatedRestores", "ReplicatedUndeleted",
		"ReplicatedConnections",
	},
	join: func(w *World) role {
		w.replicated.setUp()
		return role{operate: w.replicated.operate, often: 8, fault: w.replicated.fault, calm: w.replicated.calm, tend: w.replicated.tend, await: w.replicated.judge}
	},
}

// replicated are the people who run that database.
type replicated struct {
	part
	claims int                       // one or two
	key    state.Key                 // of the database
	tie    func(spec map[string]any) // keeps the database off some nodes; nil: nothing does
}

func (rp *replicated) setUp() {
	rp.claims = 1 + rp.rng.IntN(4)/3
	policy, first := rp.policy(), rp.w.nodes[0]
	for i := range rp.claims {
		rp.putClaim(first, simClaim(i), "16Mi", policy)
	}
	rp.key = []state.Key{database, state.MakeKey(state.Deployments, "default", "db")}[rp.rng.IntN(2)]
	rp.putDatabase(first, rp.key, rp.claims)
	// A crash in the first moment would take back what nobody has acknowledged yet.
	rp.w.Run(max(time.Duration(rp.rng.Int64N(int64(3*time.Second))), 100*time.Millisecond))
	for limit := rp.w.now + time.Second; first.seen[rp.key] == nil && rp.w.now < limit; {
		rp.w.Run(rp.w.cfg.SyncMax)
	}
}

// database is that workload as a node knows it; nil if it does not.
func (rp *replicated) database(n *Node) *state.Workload {
	wl, _ := n.workload(rp.key)
	return wl
}

func (rp *replicated) calm() {
	w := rp.w
	clear(w.engines.blocked)
	for _, n := range w.nodes {
		w.engines.on(n).trap = 0
	}
}

// tend makes the claims again that the clients of other features have deleted.
func (rp *replicated) tend() {
	for i := range rp.claims {
		if first := rp.w.nodes[0]; first.newest[simClaim(i)].Live() == nil {
			rp.putClaim(first, simClaim(i), "16Mi", rp.policy())
		}
	}
}

// databaseApp is the label by which Services select the database.
const databaseApp = "db"

var database = state.MakeKey(state.StatefulSets, "default", "db")

func simClaim(i int) state.Key  { return state.MakeKey(state.Claims, "default", simClaimName(i)) }
func simClaimName(i int) string { return fmt.Sprint("data", i) }

func (rp *replicated) putClaim(n *Node, key state.Key, size string, policy map[string]any) {
	n.put(key, map[string]any{"metadata": map[string]any{"annotations": policy}, "spec": map[string]any{
		"accessModes": []any{"ReadWriteOnce"}, "storageClassName": valid.ReplicatedClass, "volumeMode": "Filesystem",
		"resources": map[string]any{"requests": map[string]any{"storage": size}},
	}})
}

func (rp *replicated) putDatabase(n *Node, key state.Key, claims int) {
	spec := claiming("")
	var volumes []any
	for i := range claims {
		name := simClaimName(i)
		volumes = append(volumes, map[string]any{"name": name, "persistentVolumeClaim": map[string]any{"claimName": name}})
	}
	if spec["volumes"] = volumes; rp.tie != nil {
		rp.tie(spec)
	}
	n.put(key, map[string]any{"spec": map[string]any{"replicas": int64(1), "template": map[string]any{
		"metadata": map[string]any{"labels": map[string]any{"app": databaseApp}}, "spec": spec,
	}}})
}

func (rp *replicated) policy() map[string]any {
	pick := func(among ...string) string { return among[rp.rng.IntN(len(among))] }
	return map[string]any{
		valid.CopiesAnnotation: pick("1", "2", "2", "2", "2", "3", "3"), valid.ModeAnnotation: pick("sync", "sync", "sync", "sync", "async"),
		valid.FailoverAnnotation: pick("safe", "safe", "safe", "lossy", "manual"), valid.StandInDelayAnnotation: pick("2s", "2s", "4s"),
		valid.ScrubAnnotation: fmt.Sprint(rp.rng.Uint32()),
	}
}

func (rp *replicated) operate(n *Node) {
	key := simClaim(rp.rng.IntN(rp.claims))
	w := rp.w
	claim, _ := state.DecodeClaim(key, n.seen[key])
	switch k := rp.rng.IntN(16); {
	case claim == nil:
		if k < 4 {
			rp.putClaim(n, key, "16Mi", rp.policy())
		}
	case k < 2:
		rp.putClaim(n, key, claim.Request, rp.policy())
	case k < 3:
		n.put(key, map[string]any{"spec": map[string]any{"resources": map[string]any{"requests": map[string]any{"storage": "24Mi"}}}})
	case k < 4:
		w.basics.deleteSlotPod(n)
	case k < 5:
		w.electorate.recover(w.Counts.Recoveries)
	case k < 9:
		n.ask(core.PromoteVolume{Claim: key, Force: k == 8}, func(core.Ack) {})
	default:
		n.ask(core.MoveVolume{Claim: key, To: rp.anyNode().name}, func(core.Ack) {})
	}
}

func (rp *replicated) fault() {
	w := rp.w
	es, n, other := w.engines, rp.anyNode(), rp.anyNode()
	for _, one := range w.nodes {
		if len(es.on(one).images) > 0 && rp.rng.IntN(3) == 0 {
			n = one
		}
	}
	e := es.on(n)
	switch k := rp.rng.IntN(40); {
	case k < 2:
		w.net.partition()
	case k < 5:
		w.net.isolate(n)
	case k < 6:
		w.net.oneWay()
	case k < 9:
		w.did("no stream passes between %s and %s", n.name, other.name)
		es.blocked[pair(n, other)] = true
	case k < 19:
		clear(es.blocked)
		w.net.heal()
		w.recover()
		w.recover()
	case k < 21:
		w.crash(n, false)
	case k < 25:
		w.crash(n, true)
	case k < 26:
		w.did("blackout")
		for _, one := range w.nodes {
			w.crash(one, true)
		}
	case k < 28:
		w.pause(n)
	case k < 29:
		w.restart(n)
	case k < 31:
		e.kill()
	case k < 34:
		e.trap, e.spring = 1+rp.rng.IntN(12), e.kill
	case k < 37:
		e.trap, e.spring = 1+rp.rng.IntN(12), func() { w.cutPower(n) }
	case k < 38:
		if image := rp.breakImage(e); image != nil && rp.rng.IntN(3) > 0 {
			image.passes = w.now + time.Duration(rp.rng.Int64N(int64(10*time.Second)))
		}
	case w.joinsKnown(n) && k < 39:
		w.loseDisk(n)
	case w.joinsKnown(n):
		w.rollBack(n, true)
		w.copyDisk(other)
	}
}

func (rp *replicated) breakImage(e *engine) (image *blockImage) {
	if volumes := slices.Sorted(maps.Keys(e.images)); len(volumes) > 0 {
		rp.w.did("the disk of %s fails under an image", e.n.name)
		image = e.images[volumes[rp.rng.IntN(len(volumes))]]
		image.broken, image.passes = rp.w.now, 0
	}
	return image
}

// judge does what `holon status` advises, and then wants each volume to have its copies and its pod (D7).
func (rp *replicated) judge() {
	w := rp.w
	const rounds, pause = 40, 3 * time.Second
	unwell := ""
	for round := range rounds {
		if w.Run(pause); len(w.Violations()) > 0 {
			return
		}
		if unwell = rp.tendVolumes(round%4 == 3); unwell == "" {
			break
		}
	}
	if unwell != "" {
		for _, n := range w.nodes {
			w.did("%s has %+v", n.name, w.engines.on(n).describe().Volumes)
		}
		w.violate("eventually: %s (D7): %+v", unwell, w.nodes[0].core.View().Replicated)
		return
	}
	flushes := w.Counts.Flushes
	if w.Run(2 * pause); w.Counts.Flushes == flushes && rp.tendVolumes(false) == "" {
		w.violate("eventually: no flush is acknowledged (D7)")
	}
	w.engines.resting = true
	w.Run(time.Second)
	for _, v := range w.nodes[0].core.View().Replicated {
		primary := w.engines.on(w.named(v.Images[0].Node)).images[v.Name]
		for _, i := range v.Images {
			image := w.engines.on(w.named(i.Node)).images[v.Name]
			if v.Images[0].State == state.ReplicaPrimary && i.State.InStep() && !slices.Equal(image.blocks, primary.blocks) || len(i.Differs) > 0 {
				w.violate("eventually: the image of %s on %s differs from the primary's, at %v by the scrub (D7)", v.Name, i.Node, i.Differs)
			}
		}
	}
}

func (w *World) named(name string) *Node {
	return w.nodes[slices.IndexFunc(w.nodes, func(n *Node) bool { return n.name == name })]
}

// tendVolumes says what is not well yet. With act, a user does what holon cannot decide.
func (rp *replicated) tendVolumes(act bool) (unwell string) {
	w := rp.w
	volumes := w.nodes[0].core.View().Replicated
	if len(volumes) < rp.claims {
		if act {
			rp.leaveDeleted()
		}
		unwell = "a claim has no volume" // its pod may wait for the other one, which needs a person
	}
	for _, v := range volumes {
		primary := w.named(v.Images[0].Node)
		full := v.Health == core.VolumeDegraded && len(w.nodes) < v.Policy.Copies && len(v.Images) == len(w.nodes) &&
			!slices.ContainsFunc(v.Images, func(i core.VolumeImage) bool { return i.State == state.ReplicaFailed || i.State == state.ReplicaAway })
		switch {
		case v.Health != core.VolumeHealthy && !full:
			if unwell = fmt.Sprintf("%s is %s: %s", v.Claim, v.Health, v.Why); act {
				rp.mendVolume(&v)
			}
		case !w.engines.on(primary).written(v.Name):
			unwell = fmt.Sprintf("no pod runs with %s on %s", v.Claim, primary.name)
		}
	}
	if act && unwell != "" {
		rp.removeFailed()
	}
	return unwell
}

// mendVolume promotes a copy where only a person may, and gives the data up where no image is left.
func (rp *replicated) mendVolume(v *core.ReplicatedVolume) {
	w := rp.w
	var usable *Node
	for _, n := range w.nodes {
		if image := w.engines.on(n).images[v.Name]; image != nil && image.label.Usable() && (usable == nil || n.name == v.Images[0].Node) {
			usable = n
		}
	}
	automatic := w.Counts.Recoveries == 0 && (v.Images[0].State == state.ReplicaPrimary || slices.ContainsFunc(v.Images, func(i core.VolumeImage) bool { return i.TakesOver }))
	switch {
	case usable == nil:
		w.Counts.DataLost++
		w.nodes[0].ask(core.AbandonVolume{Claim: v.Claim, Force: true}, func(core.Ack) {})
	case v.Health == core.VolumeNeedsPromotion || v.Health == core.VolumeWaiting && !automatic:
		usable.ask(core.PromoteVolume{Claim: v.Claim, Force: true}, func(core.Ack) {})
	}
}

func (rp *replicated) removeFailed() {
	w := rp.w
	for _, n := range w.nodes {
		for _, volume := range slices.Sorted(maps.Keys(w.engines.on(n).images)) {
			if w.engines.on(n).images[volume].label.Failed != "" {
				n.ask(core.RemoveVolume{Name: volume}, func(core.Ack) {})
			}
		}
	}
}

// leaveDeleted deletes the pod of the database if it goes on with the volume of a claim that was deleted under it.
func (rp *replicated) leaveDeleted() {
	for _, n := range rp.w.nodes {
		for _, p := range n.host.Statuses(rp.w.now) {
			slot, err := state.ParseSlotID(p.Slot)
			if err == nil && slices.ContainsFunc(slices.Collect(maps.Values(p.Claims)), func(volume string) bool {
				uid, _ := state.ClaimOfVolume(volume)
				live := n.newest[rp.w.deletions.keys[uid]].Live()
				return state.Replicated(volume) && (live == nil || live.UID != uid)
			}) {
				n.ask(core.DeletePod{Slot: slot}, func(core.Ack) {})
			}
		}
	}
}
