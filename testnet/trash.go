package testnet

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/crdt/state/valid"
	"holon/node/core"
)

// trashFeature: the volumes of deleted claims wait, and people undelete them.
var trashFeature = feature{
	name:  "trash",
	needs: []string{"volumes"},
	tune:  func(h *history) { h.slowTo(300 * time.Millisecond) },
	rises: []string{"Undeleted", "WaitsEnded", "WaitsCut"},
	join: func(w *World) role {
		w.trash.played = true
		w.trash.keepDeleted()
		w.clocks.tell()
		return role{operate: w.trash.operate, often: 12, leave: func() { w.Run(keepFor) }}
	},
}

// keepFor is how long the volumes of deleted claims wait. Some waits end within a history.
const keepFor = 12 * time.Second

// trash is what the world knows about volumes that wait.
type trash struct {
	part
	deleted map[crdt.UID]time.Duration // when a user first deleted each claim
	tight   map[string]bool            // the nodes whose disks are almost full
	told    map[string]time.Duration   // when each was last told so
	heirs   map[shelf]string           // the names that acknowledged undeletions have promised
}

func newTrash(p part) *trash {
	return &trash{part: p, deleted: map[crdt.UID]time.Duration{}, tight: map[string]bool{}, told: map[string]time.Duration{}, heirs: map[shelf]string{}}
}

// keepDeleted sets the cluster's wait.
func (t *trash) keepDeleted() {
	t.w.nodes[0].put(defaults.ClusterKey, map[string]any{
		"metadata": map[string]any{"annotations": map[string]any{valid.KeepDeleted: keepFor.String()}},
	})
	t.w.Run(3 * time.Second)
}

// operate deletes a claim, does something to a volume that waits or is unused, fills a disk, cuts the power or sets a clock.
func (t *trash) operate(n *Node) {
	switch k := t.rng.IntN(26); {
	case k < 8:
		t.w.volumes.removeSomeClaim(n)
	case k < 16:
		t.pick(n, t.undelete)
	case k < 17:
		t.pick(n, func(n *Node, v core.KeptVolume) {
			t.w.volumes.unwanted[v.Name] = true
			n.ask(core.RemoveVolume{Name: v.Name}, func(core.Ack) {})
		})
	case k < 18:
		t.w.did("the disk of %s is almost full", n.name)
		t.tight[n.name] = true
		t.w.after(keepFor/2, func() { delete(t.tight, n.name) })
	case k < 24:
		t.pick(n, t.reboot)
	default:
		t.w.clocks.set(n)
	}
}

// reboot cuts the power for so short a time that waits are still on afterwards.
func (t *trash) reboot(n *Node, _ core.KeptVolume) {
	boot := n.boot
	t.w.after(time.Millisecond, func() {
		if n.boot == boot {
			t.w.crash(n, true)
		}
	})
	t.w.after(time.Second, func() {
		if n.boot == boot+1 && !n.up && !n.rejoining {
			n.start()
		}
	})
}

// pick does something to one of the volumes that a user would find in `holon volume ls`.
func (t *trash) pick(n *Node, do func(*Node, core.KeptVolume)) {
	n.ask(core.ListVolumes{}, func(ack core.Ack) {
		found := slices.DeleteFunc(ack.Volumes, func(v core.KeptVolume) bool {
			return v.Node != n.name || v.Claim == "" || v.State != core.VolumeDeleted && v.State != core.VolumeUnused
		})
		if len(found) > 0 {
			do(n, found[t.rng.IntN(len(found))])
		}
	})
}

func (t *trash) undelete(n *Node, v core.KeptVolume) {
	op := core.UndeleteVolume{Volume: v.Name, Claim: v.Claim, NewUID: state.DerivedUID("undeleted", fmt.Sprint(t.rng.Uint64()))}
	if live := n.seen[v.Claim].Live(); live != nil {
		op.UID = live.UID
	}
	n.ask(op, func(ack core.Ack) {
		if ack.Err == nil {
			t.w.did("%s undeletes %s as %s", n.name, v.Name, ack.Undeleted.Volume)
			t.heirs[shelf{n.host, v.Name}] = ack.Undeleted.Volume
		}
	})
}

// space is what a node is told of the disk that holds its volumes.
func (t *trash) space(n *Node) core.Gauge {
	const total = 100 << 30
	if !t.tight[n.name] {
		return core.Gauge{Free: total, Total: total}
	}
	t.told[n.name] = t.w.now
	return core.Gauge{Free: total / 100, Total: total}
}

func (t *trash) noteDeleted(uid crdt.UID) {
	if t.deleted[uid] == 0 {
		t.deleted[uid] = t.w.now
	}
}

// auditDiscard judges a removal by D5: the claim was deleted long enough ago, or the disk was almost full since, or
// a user has asked for it. A volume that was undeleted stays.
func (t *trash) auditDiscard(n *Node, volume string) {
	w := t.w
	if w.volumes.unwanted[volume] {
		return
	}
	if !t.played {
		if n.defaults().Has(defaults.KeepDeletedVolumes) { // no history lasts for its 24 hours
			w.violate("anytime: %s removes volume %s in a cluster that keeps deleted volumes (D5)", n.name, volume)
		}
		return
	}
	uid, _ := state.ClaimOfVolume(volume)
	key, since := w.deletions.keys[uid], t.deleted[uid]
	for other, at := range t.deleted {
		if w.deletions.nameLost[uid] && w.deletions.keys[other] == key && (since == 0 || at < since) { // it goes with the claim that took its name
			since = at
		}
	}
	claim, _ := state.DecodeClaim(key, n.newest[key])
	switch heir := t.heirs[shelf{n.host, volume}]; {
	case claim != nil && heir != "" && claim.Volume == heir && w.Counts.disksLost() == 0:
		w.violate("anytime: %s removes volume %s, which was undeleted (D5)", n.name, volume)
	case w.now-since >= keepFor:
		w.Counts.WaitsEnded++
	case t.told[n.name] > since:
		w.Counts.WaitsCut++
	default:
		w.violate("anytime: %s removes volume %s only %v after its claim was deleted (D5)", n.name, volume, w.now-since)
	}
}

// rename carries out an order. No pod may have started with an empty volume of the new name.
func (t *trash) rename(n *Node, o core.Order) error {
	volumes, err := n.host.Volumes()
	switch {
	case err != nil:
		return err
	case !slices.Contains(volumes, o.Volume):
		return errors.New("there is no such volume")
	case slices.Contains(volumes, o.NewName):
		t.w.violate("anytime: %s has made %s, which was to get the data of %s (D5)", n.name, o.NewName, o.Volume)
	}
	if err := n.host.RenameVolume(t.w.now, o.Volume, o.NewName); err != nil {
		return err
	}
	t.w.Counts.Undeleted++
	return nil
}
