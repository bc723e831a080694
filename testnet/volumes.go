package testnet

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/core"
	"holon/runtime"
)

// volumesFeature: pods have claims, and people give data up and delete it.
var volumesFeature = feature{
	name:  "volumes",
	rises: []string{"ClaimStarts", "RunsAway", "Abandoned", "VolumesRemoved", "VolumesUnused", "DataLost"},
	join: func(w *World) role {
		return role{operate: w.volumes.operate, often: 12, tend: w.volumes.tend}
	},
}

// volumes are those people, and the rules for the claims of any feature.
type volumes struct {
	part
	away     map[awayRun]time.Duration // since when runs go on where their data is not
	unwanted map[string]bool           // volumes that a user has removed
}

// inUse reports whether there has been a claim.
func (vs *volumes) inUse() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(vs.w.deletions.keys)), func(key state.Key) bool { return key.Resource() == state.Claims })
}

func (vs *volumes) tend() {
	vs.abandonLost()
	vs.claimTheirs()
}

// operate does something to a claim, to somebody who uses one, or to a volume.
func (vs *volumes) operate(n *Node) {
	w := vs.w
	rng := vs.rng
	name := fmt.Sprintf("v%d", rng.IntN(3))
	if w.written.played && rng.IntN(2) == 0 {
		if rng.IntN(3) == 0 {
			w.written.operate(n)
			return
		}
		name = writtenName(name)
	}
	claim, pod := state.MakeKey(state.Claims, "default", name), state.MakeKey(state.Pods, "default", name)
	shop, set := state.MakeKey(state.Deployments, "default", name), state.MakeKey(state.StatefulSets, "default", name)
	switch k := rng.IntN(30); {
	case k < 6:
		vs.putClaim(n, claim)
	case k < 11:
		if n.seen[pod].Live() == nil {
			n.put(pod, map[string]any{"spec": claiming(name)})
		}
	case k < 13:
		n.put(shop, map[string]any{"spec": map[string]any{"replicas": int64(1 + rng.IntN(2)), "template": map[string]any{"spec": claiming(name)}}})
	case k < 19:
		vs.putClaimingSet(n, set)
	case k < 20:
		n.remove(claim)
	case k < 22:
		n.remove([]state.Key{pod, shop, set}[rng.IntN(3)])
	case k < 24:
		vs.removeSomeClaim(n)
	case k < 27:
		vs.abandonSome(n)
	case k < 28:
		vs.removeUnused(n)
	default:
		w.policies.evictSlotPod(n)
	}
}

func (vs *volumes) putClaim(n *Node, key state.Key) {
	_, _, name := key.Split()
	n.put(key, map[string]any{"spec": map[string]any{
		"accessModes": []any{"ReadWriteOnce"}, "storageClassName": classOf(name), "volumeMode": "Filesystem",
		"resources": map[string]any{"requests": map[string]any{"storage": fmt.Sprintf("%dGi", 1+vs.rng.IntN(2))}},
	}})
}

// claiming is the spec of a pod with a claim, so small that there is room for it wherever
// its data is.
func claiming(claim string) map[string]any {
	return map[string]any{
		"containers": []any{map[string]any{"name": "app", "image": "web", "resources": map[string]any{"requests": map[string]any{"cpu": "10m"}}}},
		"volumes":    []any{map[string]any{"name": "data", "persistentVolumeClaim": map[string]any{"claimName": claim}}},
	}
}

func (vs *volumes) putClaimingSet(n *Node, key state.Key) {
	rng := vs.rng
	if n.seen[key].Live() != nil {
		n.put(key, map[string]any{"spec": map[string]any{"replicas": int64(rng.IntN(4))}})
		return
	}
	spec := claiming("")
	delete(spec, "volumes")
	_, _, name := key.Split()
	n.put(key, map[string]any{"spec": map[string]any{
		"replicas": int64(1 + rng.IntN(3)), "podManagementPolicy": []string{"OrderedReady", "Parallel"}[rng.IntN(2)],
		"template": map[string]any{"spec": spec}, "updateStrategy": map[string]any{"type": "RollingUpdate"},
		"volumeClaimTemplates": []any{map[string]any{"metadata": map[string]any{"name": "data"}, "spec": map[string]any{
			"accessModes": []any{"ReadWriteOnce"}, "resources": map[string]any{"requests": map[string]any{"storage": "1Gi"}}, "storageClassName": classOf(name),
		}}},
	}})
}

// someClaim is one that this node knows.
func (vs *volumes) someClaim(n *Node) (state.Key, bool) {
	claims := slices.DeleteFunc(slices.Sorted(maps.Keys(n.seen)), func(key state.Key) bool {
		return key.Resource() != state.Claims || n.seen[key].Live() == nil
	})
	if len(claims) == 0 {
		return "", false
	}
	return claims[vs.rng.IntN(len(claims))], true
}

func (vs *volumes) removeSomeClaim(n *Node) {
	if key, ok := vs.someClaim(n); ok {
		n.remove(key)
	}
}

// abandonSome gives the data of a claim up, sometimes though its node is there.
func (vs *volumes) abandonSome(n *Node) {
	key, ok := vs.someClaim(n)
	if !ok {
		return
	}
	n.ask(core.AbandonVolume{Claim: key, Force: vs.rng.IntN(3) == 0}, func(ack core.Ack) {
		if ack.Err == nil {
			vs.w.Counts.Abandoned++
		}
	})
}

// removeUnused does what a user does who has looked at `holon volume ls`.
func (vs *volumes) removeUnused(n *Node) {
	n.ask(core.ListVolumes{}, func(ack core.Ack) {
		for _, v := range ack.Volumes {
			if v.Node == n.name && v.State == core.VolumeUnused {
				vs.w.Counts.VolumesUnused++
				vs.unwanted[v.Name] = true
				n.ask(core.RemoveVolume{Name: v.Name}, func(core.Ack) {})
				return
			}
		}
	})
}

// claimTheirs makes the claims that are missing, as their users do once all is calm.
func (vs *volumes) claimTheirs() {
	n := vs.w.nodes[0]
	for _, key := range slices.Sorted(maps.Keys(n.seen)) {
		if !state.IsWorkload(key.Resource()) {
			continue
		}
		wl, err := state.DecodeWorkload(key, n.seen[key])
		if err != nil || wl == nil || wl.Set() {
			continue
		}
		for _, use := range wl.Claims(wl.Template, 0) {
			if n.seen[use.Claim].Live() == nil {
				vs.putClaim(n, use.Claim)
			}
		}
	}
}

// ---- rules

// auditClaims judges an order to start something with claims: the data of each is here by
// what this node knows, or the pod that is here has it already.
func (vs *volumes) auditClaims(n *Node, o core.Order) {
	w := vs.w
	for volume, kept := range runtime.ClaimsOf(o.Spec.Volumes) {
		w.Counts.ClaimStarts++
		w.restores.auditStart(n, kept)
		b, claim, known := vs.bindingOf(n, o.Spec, volume)
		if known && (b.Node != n.name || b.Volume != kept) && !vs.holdsDead(n, o.Run, kept, claim) {
			w.violate("anytime: %s starts run %s with volume %s, and claim %s is bound to %s on %s", n.name, o.Run, kept, claim.Key, b.Volume, b.Node)
		} else if known && w.written.olderHas(n, claim, kept) {
			w.violate("anytime: %s starts run %s of %s with volume %s, which an older claim has", n.name, o.Run, claim.Key, kept)
		}
	}
}

// auditProvision judges the making of a volume: no claim that this node knows has its data
// there already. After a disk was lost it is the user who gives that up.
func (vs *volumes) auditProvision(n *Node, o core.Order) {
	uid, own := state.ClaimOfVolume(o.Volume)
	if !own {
		vs.w.violate("anytime: %s makes volume %s, which people write", n.name, o.Volume)
	}
	for key, rec := range n.newest {
		if key.Resource() != state.Claims {
			continue
		}
		if claim, err := state.DecodeClaim(key, rec); err == nil && claim != nil && claim.UID == uid && claim.Volume == o.Volume {
			vs.w.violate("anytime: %s makes volume %s of %s, though its data was there once", n.name, o.Volume, key)
		}
	}
}

// abandonLost does what users do whose data is gone with a machine, once all is calm.
func (vs *volumes) abandonLost() {
	w := vs.w
	n := w.nodes[0]
	for _, l := range n.core.View().Lacked {
		if claim, ok := n.claim(l.Claim); ok && claim.Replicated() {
			continue // it may have a copy: see replicated.mendVolume
		}
		n.ask(core.AbandonVolume{Claim: l.Claim}, func(ack core.Ack) {
			if ack.Err != nil {
				w.violate("world: %s has lost the data of %s, and it cannot be given up: %v", l.Node, l.Claim, ack.Err)
			}
			w.Counts.DataLost++
		})
	}
}

// holdsDead reports whether a pod is here with a volume of a claim that is gone, or with a later
// one than this node's old disk knows of: it goes on with it.
func (vs *volumes) holdsDead(n *Node, run runtime.RunID, kept string, claim *state.Claim) bool {
	return !claim.Gave(kept) && slices.ContainsFunc(n.host.Statuses(vs.w.now), func(p runtime.Status) bool {
		return p.ID == run && runtime.InUse(kept, []runtime.Status{p})
	}) && (claim.Node == "" || claim.Node == n.name)
}

// lacks reports whether the data of a claim of a run is not here any more, or whether its
// pod, which may be older than the spec, has other data, or waits for a claim and has not
// begun.
func (vs *volumes) lacks(n *Node, spec *runtime.Spec, run runtime.RunID) bool {
	if runtime.ClaimsOf(spec.Volumes) != nil && !n.hosts(run) {
		return true
	}
	return vs.rebound(n, spec, runtime.ClaimsOf(spec.Volumes)) || slices.ContainsFunc(n.host.Statuses(vs.w.now), func(p runtime.Status) bool {
		return p.ID == run && vs.rebound(n, spec, p.Claims)
	})
}

// rebound reports whether one of the volumes that a pod was given is no longer its claim's.
func (vs *volumes) rebound(n *Node, spec *runtime.Spec, claims map[string]string) bool {
	for volume, kept := range claims {
		b, claim, known := vs.bindingOf(n, spec, volume)
		if known && (b.Node != n.name || b.Volume != kept) || vs.w.written.givenAway(n, kept, claim) {
			return true
		}
	}
	return false
}

// bindingOf is what this node knows of the claim behind a volume of a run; false: it
// knows no such claim.
func (vs *volumes) bindingOf(n *Node, spec *runtime.Spec, volume string) (b state.Binding, claim *state.Claim, known bool) {
	id, err := state.ParseSlotID(spec.Slot)
	if err != nil {
		return b, nil, false
	}
	for key, rec := range n.newest {
		if _, namespace, _ := key.Split(); !state.IsWorkload(key.Resource()) || namespace != spec.Namespace || rec.Live() == nil {
			continue
		}
		wl, err := n.workload(key)
		if err != nil || wl == nil || wl.UID != id.Workload {
			continue
		}
		for _, use := range wl.Claims(wl.Template, id.Index) {
			if use.Volume != volume {
				continue
			}
			claim, err := state.DecodeClaim(use.Claim, n.newest[use.Claim])
			if err != nil || claim == nil {
				return b, nil, false
			}
			return claim.Binding, claim, true
		}
	}
	return b, nil, false
}

// auditDiscard judges the removal of a volume: a user has deleted its claim, or has seen
// that it is unused.
func (vs *volumes) auditDiscard(n *Node, o core.Order) {
	w := vs.w
	if state.Replicated(o.Volume) {
		return // see engines.auditDiscard
	}
	w.Counts.VolumesRemoved++
	if uid, _ := state.ClaimOfVolume(o.Volume); !w.deletions.deleted(uid) && !vs.unwanted[o.Volume] {
		w.violate("anytime: %s removes volume %s, whose claim nobody has deleted", n.name, o.Volume)
	}
	w.trash.auditDiscard(n, o.Volume)
}

// awayMax is for how long a run may go on where the data of its claims is known not to be:
// until it has stopped.
const awayMax = 10 * time.Second

type awayRun struct {
	node string
	run  runtime.RunID
}

// auditAway looks for pods that go on here although this node knows that the data of
// their claims is elsewhere.
func (vs *volumes) auditAway(n *Node, pods []runtime.Status) {
	w := vs.w
	for i := range pods {
		p, at := &pods[i], awayRun{n.name, pods[i].ID}
		away := false
		for volume, kept := range p.Claims {
			b, claim, known := vs.bindingOf(n, &runtime.Spec{Slot: p.Slot, Namespace: p.Namespace}, volume)
			away = away || known && (b.Node != "" && b.Node != n.name || claim.Gave(kept) || w.written.olderHas(n, claim, kept))
		}
		switch {
		case !away || !alive(p) || n.down != "":
			delete(vs.away, at)
		case vs.away[at] == 0:
			vs.away[at] = w.now
			w.Counts.RunsAway++
		case w.now-vs.away[at] > awayMax:
			w.violate("anytime: run %s goes on on %s %v after the node knows that its data is elsewhere", p.ID, n.name, w.now-vs.away[at])
		}
	}
}

// forgetClaims deletes what is left of claims, volumes and Snapshots, at the very end.
func (vs *volumes) forgetClaims() {
	n := vs.w.nodes[0]
	for _, key := range slices.Sorted(maps.Keys(n.seen)) {
		if r := key.Resource(); r == state.Claims || r == state.Volumes || r == state.Snapshots {
			n.remove(key)
		}
	}
}

// noVolumes looks for volumes that outlived their claims.
func (vs *volumes) noVolumes() {
	w := vs.w
	for _, n := range w.nodes {
		names, _ := n.host.Volumes()
		for _, name := range names {
			uid, _ := state.ClaimOfVolume(name)
			w.violate("finally: %s still keeps volume %s of %s; deleted: %v, its name lost: %v", n.name, name, w.deletions.keys[uid], w.deletions.forgotten[uid], w.deletions.nameLost[uid])
		}
	}
}
