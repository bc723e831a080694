package testnet

import (
	"fmt"
	"maps"
	"slices"

	"holon/crdt/state"
	"holon/node/core"
	"holon/runtime"
)

// writtenFeature: people write the volumes for some of the claims.
var writtenFeature = feature{
	name:  "written",
	needs: []string{"volumes"},
	rises: []string{"WrittenUsed", "VolumesContested", "VolumesFreed"},
	join: func(w *World) role {
		w.written.played = true
		return role{tend: w.written.writeTheirs, judge: w.written.judge}
	},
}

// written are those people, and the rules for their volumes.
type written struct{ part }

// manual is the class of the volumes that people write, and of the claims for them.
const manual = "manual"

// writtenName makes the name of a claim, and of who uses it, into one whose volume people write.
func writtenName(name string) string { return "m" + name[1:] }

// classOf is the class of a claim by its name.
func classOf(claim string) string {
	if claim[0] == 'm' {
		return manual
	}
	return state.LocalClass
}

// operate writes a volume, deletes one, or gives a released one free.
func (wr *written) operate(n *Node) {
	w := wr.w
	rng := wr.rng
	key := state.MakeKey(state.Volumes, "", fmt.Sprintf("disk%d", rng.IntN(6)))
	v, err := state.DecodeVolume(key, n.seen[key])
	switch {
	case err != nil:
		w.violate("world: %v", err)
	case v == nil:
		on := ""
		if rng.IntN(2) == 0 {
			on = w.nodes[rng.IntN(len(w.nodes))].name
		}
		wr.put(n, key, 1+rng.IntN(3), on)
	case rng.IntN(4) == 0:
		n.remove(key)
	default:
		wr.free(n, key)
	}
}

// free removes the claimRef of a volume, so that another claim gets it.
func (wr *written) free(n *Node, key state.Key) {
	live := n.seen[key].Live()
	if live == nil || live.Registers[state.VolumeClaimPath].Value == nil {
		return
	}
	wr.w.Counts.VolumesFreed++
	op := core.Mutate{Key: key, UID: live.UID, Old: map[string][]byte{}}
	for path, r := range live.Registers {
		if r.Value != nil {
			op.Old[path] = r.Value
		}
	}
	op.New = maps.Clone(op.Old)
	delete(op.New, state.VolumeClaimPath)
	n.mutate(op)
}

// put writes a volume that can be reached from one node; empty: from all.
func (wr *written) put(n *Node, key state.Key, size int, on string) {
	spec := map[string]any{
		"accessModes": []any{"ReadWriteOnce"}, "capacity": map[string]any{"storage": fmt.Sprintf("%dGi", size)}, "storageClassName": manual,
		"hostPath": map[string]any{"path": "/mnt/data"},
	}
	if on != "" {
		spec["nodeAffinity"] = map[string]any{"required": map[string]any{"nodeSelectorTerms": []any{map[string]any{"matchFields": []any{
			map[string]any{"key": "metadata.name", "operator": "In", "values": []any{on}},
		}}}}}
	}
	n.put(key, map[string]any{"spec": spec})
}

// spareVolumes are enough for all claims for written volumes that there can be: of three sets and
// by themselves.
const spareVolumes = 16

// writeTheirs does what people do whose claims have lost their volumes, or find none, once all is calm.
func (wr *written) writeTheirs() {
	w := wr.w
	n := w.nodes[0]
	for _, key := range slices.Sorted(maps.Keys(n.seen)) {
		claim, ok := n.claim(key)
		if !ok || !claim.Written() {
			continue
		}
		if at := state.MakeKey(state.Volumes, "", claim.Volume); n.seen[at].Live() == nil || wr.olderHas(n, claim, claim.Volume) {
			w.Counts.VolumesContested++
			n.ask(core.AbandonVolume{Claim: key}, func(ack core.Ack) {
				if ack.Err != nil {
					w.violate("world: %s has lost its volume %s, and cannot give it up: %v", key, claim.Volume, ack.Err)
				}
			})
		}
	}
	for i := range spareVolumes {
		wr.put(n, state.MakeKey(state.Volumes, "", fmt.Sprintf("spare%d", i)), 10, "")
	}
}

// claim is one by what this node knows.
func (n *Node) claim(key state.Key) (*state.Claim, bool) {
	if key.Resource() != state.Claims {
		return nil, false
	}
	claim, err := state.DecodeClaim(key, n.newest[key])
	return claim, err == nil && claim != nil
}

// olderHas reports whether this node knows of an older claim that has the data in a written volume.
func (wr *written) olderHas(n *Node, claim *state.Claim, volume string) bool {
	if !state.WrittenVolume(volume) {
		return false
	}
	for key := range n.newest {
		if other, ok := n.claim(key); ok && other.Volume == volume && other.Born.Compare(claim.Born) < 0 {
			return true
		}
	}
	return false
}

// judge looks, once all is quiet, for written volumes that the pods of two claims have, or
// that are in use on two nodes.
func (wr *written) judge() {
	w := wr.w
	users := map[string]string{}
	for _, n := range w.nodes {
		pods := n.host.Statuses(w.now)
		for i := range pods {
			for volume, kept := range pods[i].Claims {
				if !state.WrittenVolume(kept) || !alive(&pods[i]) {
					continue
				}
				_, claim, known := w.volumes.bindingOf(n, &runtime.Spec{Slot: pods[i].Slot, Namespace: pods[i].Namespace}, volume)
				if !known {
					continue // it was deleted under its pod
				}
				w.Counts.WrittenUsed++
				use := fmt.Sprintf("%s on %s", claim.Key, n.name)
				if other := users[kept]; other != "" && other != use {
					w.violate("eventually: volume %s is written to by %s and by %s", kept, other, use)
				}
				users[kept] = use
			}
		}
	}
}

// givenAway reports whether a written volume is another claim's by what this node knows, or gone: the
// pod of a claim that is gone has to end then.
func (wr *written) givenAway(n *Node, volume string, from *state.Claim) bool {
	claims, volumes := map[state.Key]*state.Claim{}, map[state.Key]*state.Volume{}
	at := state.MakeKey(state.Volumes, "", volume)
	switch {
	case !state.WrittenVolume(volume):
		return false
	case n.newest[at].Live() == nil:
		return from != nil && from.Volume != volume
	}
	for key, rec := range n.newest {
		if claim, ok := n.claim(key); ok {
			claims[key] = claim
		} else if v, err := state.DecodeVolume(key, rec); key.Resource() == state.Volumes && err == nil && v != nil {
			volumes[key] = v
		}
	}
	to := state.Pair(claims, volumes).Claim[at]
	return to != nil && (from == nil || to.UID != from.UID)
}
