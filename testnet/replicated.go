package testnet

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core"
	nodedisk "holon/node/disk"
)

// A history of replicated volumes has a database with one or two claims, which writes all the time, and faults that mostly hit
// the nodes of its images.

// engines are the disk processes of a world, and what its volumes should hold.
type engines struct {
	w          *World
	byNode     map[*Node]*engine
	chronicles map[string]*chronicle
	blocked    map[[2]int]bool // pairs between which only the streams do not pass
	lag        time.Duration   // of reports
	resting    bool            // pods write nothing
}

// workEvery is the mean time between a pod's writes and flushes.
const workEvery = 120 * time.Millisecond

func newEngines(w *World) *engines {
	return &engines{w: w, byNode: map[*Node]*engine{}, chronicles: map[string]*chronicle{}, blocked: map[[2]int]bool{}, lag: w.cfg.SyncMax}
}

func (es *engines) on(n *Node) *engine {
	if es.byNode[n] == nil {
		e := &engine{n: n, images: map[string]*blockImage{}, served: map[string]*attached{}}
		es.byNode[n] = e
		var tick func()
		tick = func() {
			e.do(e.work)
			es.w.after(time.Duration(es.w.rng.Int64N(int64(2*workEvery))), tick)
		}
		es.w.after(0, tick)
	}
	return es.byNode[n]
}

func (es *engines) open(from, to *Node) bool {
	return es.w.net.open(from, to) && !es.blocked[pair(from, to)]
}

func (es *engines) chronicle(volume string) *chronicle {
	if es.chronicles[volume] == nil {
		es.chronicles[volume] = &chronicle{w: es.w, name: volume, acked: map[int]uint64{}}
	}
	return es.chronicles[volume]
}

// These are the world's hooks. They do nothing in one without engines.

func (es *engines) started(n *Node) {
	if es != nil {
		e := es.on(n)
		e.on, e.told = true, nil
		e.do(func() {})
	}
}

func (es *engines) powerCut(n *Node, burnt bool) {
	if es == nil {
		return
	}
	if es.on(n).powerCut(); burnt {
		clear(es.on(n).images)
	}
}

func (es *engines) order(n *Node, orders []nodedisk.Order) {
	if es == nil || orders == nil {
		return
	}
	e, boot := es.on(n), n.boot
	var tell func()
	tell = func() {
		if e.killed && n.boot == boot {
			es.w.after(10*time.Millisecond, tell)
		} else if n.boot == boot {
			e.do(func() { e.obey(e.orders) })
		}
	}
	e.orders = orders
	es.w.after(es.lag, tell)
}

func (es *engines) carryOut(n *Node, o *core.Order) error {
	if es == nil {
		return nil
	}
	return es.on(n).carryOut(o)
}

// acknowledge also looks at the disks of the copies that the primary calls current.
func (es *engines) acknowledge(n *Node, volume string, s *attached, writes int) {
	c := es.chronicle(volume)
	c.acknowledge(n, s.term, writes)
	var st nodedisk.State
	s.primary.Describe(&st)
	for _, other := range es.w.nodes {
		image := es.on(other).images[volume]
		current := image != nil && image.label.Term == s.term.number && slices.ContainsFunc(st.Copies, func(cs nodedisk.CopyState) bool {
			return cs.Current && cs.Seat == nodedisk.Seat(other.replica.String(), image.label.ID)
		})
		if current && !c.holds(image.durable) {
			es.w.violate("anytime: %s calls the copy of %s on %s current, whose disk lacks an acknowledged write (D1)", n.name, volume, other.name)
		}
	}
}

// fork renames an image. The new volume owes nothing but what that holds.
func (es *engines) fork(e *engine, volume, name string) {
	image := e.images[volume]
	es.chronicle(volume).judge(e.n, image)
	image.durable, image.unsynced = slices.Clone(image.blocks), nil
	image.label.ID, image.label.Term = e.newID(), 0
	for i := range image.blocks { // its terms begin again at 1
		image.blocks[i] &= 1<<32 - 1
		image.durable[i] = image.blocks[i]
	}
	e.images[name] = image
	es.w.Counts.VolumesForked++
}

// auditDiscard wants acknowledged data to outlive the removal of an image, unless a user has asked for it.
func (es *engines) auditDiscard(n *Node, volume string) {
	w, c := es.w, es.chronicle(volume)
	w.Counts.VolumesRemoved++
	has := func(other *Node) bool {
		image := es.on(other).images[volume]
		// No node can know of a disk that has failed this very moment (seed 2826).
		return image != nil && (image.label.Usable() || !image.label.Inconsistent && w.now < image.broken+time.Second) && c.holds(image.blocks)
	}
	others := slices.DeleteFunc(slices.Clone(w.nodes), func(other *Node) bool { return other == n })
	if uid, _ := state.ClaimOfVolume(volume); !w.deleted(uid) && has(n) && !slices.ContainsFunc(others, has) {
		w.violate("anytime: %s removes the last image of %s that has all acknowledged writes (D5)", n.name, volume)
	}
}

var database = state.MakeKey(state.StatefulSets, "default", "db")

func simClaim(i int) state.Key { return state.MakeKey(state.Claims, "default", fmt.Sprint("data", i)) }

func (n *Node) putReplicated(key state.Key, size string, policy map[string]any) {
	n.put(key, map[string]any{"metadata": map[string]any{"annotations": policy}, "spec": map[string]any{
		"accessModes": []any{"ReadWriteOnce"}, "storageClassName": valid.ReplicatedClass, "volumeMode": "Filesystem",
		"resources": map[string]any{"requests": map[string]any{"storage": size}},
	}})
}

func (n *Node) putDatabase(key state.Key, claims int) {
	spec := claiming("")
	var volumes []any
	for i := range claims {
		_, _, name := simClaim(i).Split()
		volumes = append(volumes, map[string]any{"name": name, "persistentVolumeClaim": map[string]any{"claimName": name}})
	}
	spec["volumes"] = volumes
	n.put(key, map[string]any{"spec": map[string]any{"replicas": int64(1), "template": map[string]any{"spec": spec}}})
}

func (w *World) replicaPolicy() map[string]any {
	pick := func(among ...string) string { return among[w.rng.IntN(len(among))] }
	return map[string]any{
		valid.CopiesAnnotation: pick("1", "2", "2", "2", "2", "3", "3"), valid.ModeAnnotation: pick("sync", "sync", "sync", "sync", "async"),
		valid.FailoverAnnotation: pick("safe", "safe", "safe", "lossy", "manual"), valid.StandInDelayAnnotation: pick("2s", "2s", "4s"),
		valid.ScrubAnnotation: fmt.Sprint(w.rng.Uint32()),
	}
}

func (w *World) playReplicated() {
	claims, policy, first := 1+w.rng.IntN(4)/3, w.replicaPolicy(), w.nodes[0]
	for i := range claims {
		first.putReplicated(simClaim(i), "16Mi", policy)
	}
	first.putDatabase([]state.Key{database, state.MakeKey(state.Deployments, "default", "db")}[w.rng.IntN(2)], claims)
	// A power cut in the first moment would take back the claims, which nobody has acknowledged yet (seed 5054).
	w.Run(max(time.Duration(w.rng.Int64N(int64(3*time.Second))), 100*time.Millisecond))
	for range w.shape.Ops {
		if n := w.randomLive(); n != nil && w.rng.IntN(4) == 0 {
			w.Counts.Ops++
			n.operateReplicated(simClaim(w.rng.IntN(claims)))
		}
		if w.rng.IntN(w.shape.Odds) == 0 {
			w.faultReplicated()
		}
		if w.Run(time.Duration(w.rng.Int64N(int64(2 * w.shape.Every)))); len(w.Violations()) > 0 {
			return
		}
	}
	clear(w.engines.blocked)
	for _, n := range w.nodes {
		w.engines.on(n).trap = 0
	}
	w.calm()
	w.judgeReplicated(claims)
}

func (n *Node) operateReplicated(key state.Key) {
	w := n.w
	claim, _ := state.DecodeClaim(key, n.seen[key])
	switch k := w.rng.IntN(16); {
	case claim == nil:
	case k < 2:
		n.putReplicated(key, claim.Request, w.replicaPolicy())
	case k < 3:
		n.put(key, map[string]any{"spec": map[string]any{"resources": map[string]any{"requests": map[string]any{"storage": "24Mi"}}}})
	case k < 4:
		n.deleteSlotPod()
	case k < 5:
		w.recoverVoters(w.Counts.Recoveries)
	case k < 9:
		n.ask(core.PromoteVolume{Claim: key, Force: k == 8}, func(core.Ack) {})
	default:
		n.ask(core.MoveVolume{Claim: key, To: w.nodes[w.rng.IntN(len(w.nodes))].name}, func(core.Ack) {})
	}
}

func (w *World) faultReplicated() {
	es, n, other := w.engines, w.nodes[w.rng.IntN(len(w.nodes))], w.nodes[w.rng.IntN(len(w.nodes))]
	for _, one := range w.nodes {
		if len(es.on(one).images) > 0 && w.rng.IntN(3) == 0 {
			n = one
		}
	}
	e := es.on(n)
	switch k := w.rng.IntN(40); {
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
		e.trap, e.spring = 1+w.rng.IntN(12), e.kill
	case k < 37:
		e.trap, e.spring = 1+w.rng.IntN(12), func() { w.cutPower(n) }
	case k < 38:
		w.breakImage(e)
	case w.joinsKnown(n) && k < 39:
		w.loseDisk(n)
	case w.joinsKnown(n):
		w.rollBack(n, true)
		w.copyDisk(other)
	}
}

func (w *World) breakImage(e *engine) {
	if volumes := slices.Sorted(maps.Keys(e.images)); len(volumes) > 0 {
		w.did("the disk of %s fails under an image", e.n.name)
		e.images[volumes[w.rng.IntN(len(volumes))]].broken = w.now
	}
}

// judgeReplicated does what `holon status` advises, and then wants each volume to have its copies and its pod (D7).
func (w *World) judgeReplicated(claims int) {
	const rounds, pause = 40, 3 * time.Second
	w.recoverVoters(0)
	unwell := ""
	for round := range rounds {
		if w.Run(pause); len(w.Violations()) > 0 {
			return
		}
		if unwell = w.tendVolumes(claims, round%4 == 3); unwell == "" {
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
	if w.Run(2 * pause); w.Counts.Flushes == flushes && w.tendVolumes(claims, false) == "" {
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
func (w *World) tendVolumes(claims int, act bool) (unwell string) {
	volumes := w.nodes[0].core.View().Replicated
	if len(volumes) < claims {
		return "a claim has no volume"
	}
	for _, v := range volumes {
		primary := w.named(v.Images[0].Node)
		full := v.Health == core.VolumeDegraded && len(w.nodes) < v.Policy.Copies && len(v.Images) == len(w.nodes) &&
			!slices.ContainsFunc(v.Images, func(i core.VolumeImage) bool { return i.State == state.ReplicaFailed || i.State == state.ReplicaAway })
		switch {
		case v.Health != core.VolumeHealthy && !full:
			if unwell = fmt.Sprintf("%s is %s: %s", v.Claim, v.Health, v.Why); act {
				w.mendVolume(&v)
			}
		case !w.engines.on(primary).written(v.Name):
			unwell = fmt.Sprintf("no pod runs with %s on %s", v.Claim, primary.name)
		}
	}
	if act && unwell != "" {
		w.removeFailed()
	}
	return unwell
}

// mendVolume promotes a copy where only a person may, and gives the data up where no image is left.
func (w *World) mendVolume(v *core.ReplicatedVolume) {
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

func (w *World) removeFailed() {
	for _, n := range w.nodes {
		for _, volume := range slices.Sorted(maps.Keys(w.engines.on(n).images)) {
			if w.engines.on(n).images[volume].label.Failed != "" {
				n.ask(core.RemoveVolume{Name: volume}, func(core.Ack) {})
			}
		}
	}
}
