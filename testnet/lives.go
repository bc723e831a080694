package testnet

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core"
	"holon/testnet/check"
)

// livesFeature: objects have finalizers and owners.
var livesFeature = feature{
	name:  "lives",
	rises: []string{"Released", "Collected"},
	join: func(w *World) role {
		return role{operate: w.lives.operate, often: 18, judge: w.lives.judge, leave: w.lives.letAllGo}
	},
}

// lives gives them those, and judges every deletion that a node makes itself.
type lives struct {
	part
	dead   map[string]bool   // UIDs of which somebody had a tombstone
	losers map[crdt.UID]bool // objects that lost their name on some node
}

// operate makes objects that finalizers hold and that others own, deletes some, and
// takes finalizers away.
func (lv *lives) operate(n *Node) {
	rng := lv.rng
	owner := state.MakeKey(state.ConfigMaps, "default", fmt.Sprintf("o%d", rng.IntN(4)))
	member := state.MakeKey(state.ConfigMaps, "default", fmt.Sprintf("m%d", rng.IntN(6)))
	switch rng.IntN(10) {
	case 0, 1:
		lv.putHeld(n, owner, map[string]any{"data": map[string]any{"k": fmt.Sprint(rng.IntN(100))}})
	case 2, 3, 4:
		lv.putHeld(n, member, map[string]any{"metadata": map[string]any{"ownerReferences": lv.anyOwners(n)}})
	case 5:
		lv.putHeld(n, state.MakeKey(state.Pods, "default", fmt.Sprintf("h%d", rng.IntN(2))), map[string]any{"spec": lv.w.templates.pod("")})
	case 6:
		lv.endHow(n, owner)
	case 7:
		lv.endHow(n, []state.Key{
			member, state.MakeKey(state.Pods, "default", fmt.Sprintf("h%d", rng.IntN(2))),
			state.MakeKey(state.Deployments, "default", fmt.Sprintf("d%d", rng.IntN(4))),
		}[rng.IntN(3)])
	default:
		lv.letGo(n, rng.IntN(2) == 0)
	}
}

// putHeld creates an object, sometimes with finalizers; one that is there gets new values
// unless it is being deleted.
func (lv *lives) putHeld(n *Node, key state.Key, value map[string]any) {
	life := state.LifeOf(n.seen[key].Live())
	if life.Deleting || key.Resource() == state.Pods && life.UID != (crdt.UID{}) {
		return
	}
	if lv.rng.IntN(2) == 0 {
		meta, _ := value["metadata"].(map[string]any)
		if meta == nil {
			meta = map[string]any{}
			value["metadata"] = meta
		}
		for i := range 1 + lv.rng.IntN(2) {
			meta["finalizers"] = append(listOf(meta["finalizers"]), fmt.Sprintf("sim.io/f%d", i))
		}
	}
	n.put(key, value)
}

func listOf(v any) []any { list, _ := v.([]any); return list }

// anyOwners names one or two owners that this node shows.
func (lv *lives) anyOwners(n *Node) (refs []any) {
	for _, key := range slices.Sorted(maps.Keys(n.seen)) {
		_, _, name := key.Split()
		live := n.seen[key].Live()
		if key.Resource() != state.ConfigMaps || name[0] != 'o' || live == nil || lv.rng.IntN(2) == 0 {
			continue
		}
		refs = append(refs, map[string]any{
			"apiVersion": "v1", "kind": "ConfigMap", "name": name, "uid": live.UID.String(), "blockOwnerDeletion": lv.rng.IntN(2) == 0,
		})
	}
	return refs[:min(len(refs), 2)]
}

func (lv *lives) endHow(n *Node, key state.Key) {
	how := []state.Cascade{"", state.Background, state.Foreground, state.Orphan}[lv.rng.IntN(4)]
	if live := n.seen[key].Live(); live != nil {
		n.mutate(core.Mutate{Key: key, UID: live.UID, Delete: true, Cascade: how})
	}
}

// letGo takes finalizers of users from objects that are being deleted: from each, or now and
// then.
func (lv *lives) letGo(n *Node, some bool) {
	for _, key := range slices.Sorted(maps.Keys(n.seen)) {
		live := n.seen[key].Live()
		life := state.LifeOf(live)
		if !life.Deleting || some && lv.rng.IntN(2) == 0 {
			continue
		}
		for _, f := range life.Finalizers {
			if f == state.ForegroundFinalizer || f == state.OrphanFinalizer || some && lv.rng.IntN(2) == 0 {
				continue
			}
			lv.w.Counts.Released++
			lv.take(n, key, live, f)
			break
		}
	}
}

// take removes one finalizer, as a client does that has read the object.
func (lv *lives) take(n *Node, key state.Key, live *crdt.Object, finalizer string) {
	life := state.LifeOf(live)
	delta, err := state.Builtin().OfObjects(key, live).WithoutFinalizer(live, &life, finalizer)
	if err != nil {
		lv.w.violate("world: %v", err)
		return
	}
	op := core.Mutate{Key: key, UID: live.UID, Old: map[string][]byte{}, New: map[string][]byte{}}
	for path, g := range live.Registers {
		if g.Value != nil {
			op.Old[path], op.New[path] = g.Value, g.Value
		}
	}
	for path, value := range delta {
		if op.New[path] = value; value == nil {
			delete(op.New, path)
		}
	}
	n.mutate(op)
}

// audit judges what a node has deleted itself: nobody deletes what finalizers of users
// hold, nor collects what has an owner that may be alive. Objects that lost their name, or
// whose place another one takes, are not held. said tells of what was said of the key.
func (lv *lives) audit(n *Node, key state.Key, before, after *crdt.Record, said func(reason string) bool) {
	w := lv.w
	if key.Internal() {
		return
	}
	live := before.Live()
	if before != nil {
		for uid, o := range before.Objects {
			if o.Dead == nil && uid != live.UID {
				lv.losers[uid] = true
			}
			if after == nil || after.Objects[uid] == nil { // purged in the same step, or elsewhere
				lv.dead[uid.String()] = true
			}
		}
	}
	for _, uid := range slices.SortedFunc(maps.Keys(crdt.Join(after, nil).Objects), crdt.UID.Compare) {
		o := after.Objects[uid]
		if o.Dead == nil || lv.dead[uid.String()] {
			continue
		}
		lv.dead[uid.String()] = true
		if live == nil || uid != live.UID || lv.losers[uid] || o.Dead.Dot.Replica != n.core.Replica() || said("Compacted") {
			continue
		}
		life := state.LifeOf(live)
		held := slices.DeleteFunc(life.Finalizers, func(f string) bool { return f == state.ForegroundFinalizer || f == state.OrphanFinalizer })
		if w.Counts.Ended++; len(held) > 0 {
			w.violate("anytime: %s deletes %s, which %v holds", n.name, key, held)
		}
	}
	if !said("OwnersGone") || live == nil || lv.losers[live.UID] || !after.Gone(live.UID) && !state.LifeOf(after.Live()).Deleting {
		return
	}
	w.Counts.Collected++
	_, namespace, _ := key.Split()
	for _, o := range state.LifeOf(live).Owners {
		owner := n.newest[state.Builtin().OwnerKey(o, namespace)].Live()
		at := state.LifeOf(owner)
		waits := owner != nil && at.InForeground() && slices.Contains(state.Names(owner), o.UID)
		if !lv.dead[o.UID] && !waits {
			w.violate("anytime: %s collects %s, whose owner %s may be alive", n.name, key, o.UID)
		}
	}
}

// judge judges what is left after the calm; then every finalizer is taken away, and
// nothing may be held any more.
func (lv *lives) judge() {
	w := lv.w
	if w.Counts.disksLost() == 0 && !w.operators.quarantined { // or the proof of a death may be lost
		w.bad = append(w.bad, check.Lives(w.verdict.replicas(), lv.dead)...)
	}
	lv.letAllGo()
}

// letAllGo takes away all finalizers of what is being deleted, after which nothing may be.
func (lv *lives) letAllGo() {
	w := lv.w
	for range finalizersMax {
		lv.letGo(w.nodes[0], false)
		w.Run(livesCalm)
	}
	for key, rec := range w.nodes[0].seen {
		switch life := state.LifeOf(rec.Live()); {
		case life.Deleting && len(life.Finalizers) > 0:
			w.violate("eventually: %s is still held by %v", key, life.Finalizers)
		case life.Deleting:
			w.violate("eventually: nothing holds %s, and it is still there", key)
		}
	}
}

const (
	finalizersMax = 6               // rounds in which one finalizer of each object goes
	livesCalm     = 5 * time.Second // after each
)
