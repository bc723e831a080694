package testnet

import (
	"maps"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/core"
	nodedisk "holon/node/disk"
	"holon/runtime"
)

// engines are the disk processes of a world, and what its volumes should hold.
type engines struct {
	part
	byNode     map[*Node]*engine
	chronicles map[string]*chronicle
	blocked    map[[2]int]bool // pairs between which only the streams do not pass
	lag        time.Duration   // of reports
	resting    bool            // pods write nothing
}

// workEvery is the mean time between a pod's writes and flushes.
const workEvery = 120 * time.Millisecond

func newEngines(p part) *engines {
	return &engines{part: p, byNode: map[*Node]*engine{}, chronicles: map[string]*chronicle{}, blocked: map[[2]int]bool{}, lag: p.w.cfg.SyncMax}
}

func (es *engines) on(n *Node) *engine {
	if es.byNode[n] == nil {
		e := &engine{n: n, images: map[string]*blockImage{}, served: map[string]*attached{}}
		es.byNode[n] = e
		var tick func()
		tick = func() {
			e.do(e.work)
			es.w.after(time.Duration(es.rng.Int64N(int64(2*workEvery))), tick)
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

// setAside leaves the images of a node with the machine that it had.
func (es *engines) setAside(n, former *Node) {
	if es != nil {
		es.on(n).powerCut()
		es.on(former).images = maps.Clone(es.on(n).images)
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

// note keeps what a step of the core has decided about replicated volumes.
func (es *engines) note(n *Node, ready *core.Ready) {
	if es == nil {
		return
	}
	if ready.Disks != nil {
		es.on(n).decided = ready.Disks
	}
	for _, f := range ready.Facts {
		switch f.Reason {
		case "VolumeMoving":
			n.movingClaims[f.About] = true
		case "VolumeMoved", "VolumeMoveFailed":
			delete(n.movingClaims, f.About)
		}
	}
}

// noteConversion follows a user's request to convert or repair a volume, which moves its data to a new one.
func (n *Node) noteConversion(op core.Op) {
	switch op := op.(type) {
	case core.ConvertVolume:
		n.movingClaims[op.Claim] = op.Stop
	case core.EndConversion:
		delete(n.movingClaims, op.Claim)
	}
}

// handsOver reports whether the move of a run's replicated volume has begun, and not yet ended.
func (es *engines) handsOver(n *Node, spec *runtime.Spec) bool {
	for _, volume := range runtime.ClaimsOf(spec.Volumes) {
		uid, _ := state.ClaimOfVolume(volume)
		if es != nil && state.Replicated(volume) && n.movingClaims[es.w.deletions.keys[uid]] {
			return true
		}
	}
	return false
}

// unmounts reports whether a replicated volume of a run is not mounted on its node, or is about to be unmounted.
func (es *engines) unmounts(n *Node, spec *runtime.Spec) bool {
	if es == nil {
		return false
	}
	e := es.on(n)
	for _, volume := range runtime.ClaimsOf(spec.Volumes) {
		mounted := e.served[volume] != nil && e.served[volume].mount == nodedisk.Mounted
		stays := slices.ContainsFunc(e.decided, func(o nodedisk.Order) bool { return o.Volume == volume && o.Mount })
		if state.Replicated(volume) && !(mounted && stays) {
			return true
		}
	}
	return false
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
	image.label.ID, image.label.Term, image.label.Activity = e.newID(), 0, ""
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
	if uid, _ := state.ClaimOfVolume(volume); !w.deletions.deleted(uid) && !w.volumes.unwanted[volume] && has(n) && !slices.ContainsFunc(others, has) {
		w.violate("anytime: %s removes the last image of %s that has all acknowledged writes (D5)", n.name, volume)
	}
}

// made gives a replicated volume that the host has just made its first image.
func (es *engines) made(n *Node, volume string) {
	if es != nil && state.Replicated(volume) && es.on(n).images[volume] == nil {
		es.on(n).newImage(volume, 16*blockStands, true)
	}
}

// unmountPatience is how long the shell waits for a volume to be unmounted before it removes or renames it.
const unmountPatience = 5 * time.Second

// awaitUnmount goes on with an order when the shell would.
func (es *engines) awaitUnmount(n *Node, o *core.Order, until time.Duration, then func()) {
	if es != nil && (o.Kind == core.Discard || o.Kind == core.Rename) && es.w.now < until {
		if s := es.on(n).served[o.Volume]; s != nil && s.mount != nodedisk.Unmounted {
			es.w.after(20*time.Millisecond, func() { es.awaitUnmount(n, o, until, then) })
			return
		}
	}
	then()
}
