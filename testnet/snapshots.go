package testnet

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core"
)

// snapshotsFeature: nodes are asked to keep copies, and have room for them or not.
var snapshotsFeature = feature{
	name:  "snapshots",
	tune:  func(h *history) { h.calmFor(50 * time.Second) },
	rises: []string{"CopiesWritten", "CopiesRemoved", "CopiesRefused"},
	join: func(w *World) role {
		w.snapshots.played = true
		for _, n := range w.nodes {
			w.snapshots.keepFiles(n)
		}
		return role{operate: w.snapshots.operate, often: 12, calm: func() { clear(w.snapshots.full) }, judge: w.snapshots.judge}
	},
}

// snapshots are those who ask, and the shells that write the copies.
type snapshots struct {
	part
	full    map[*Node]bool // there is no room for copies on its disk
	copying map[*Node]bool // an order for one is under way
}

// snapshotNames are so many that at times more Snapshots are wanted than a node keeps copies.
const snapshotNames = state.SnapshotsMax + 6

// operate asks for copies, labels or deletes a Snapshot, or fills or empties a disk.
func (sp *snapshots) operate(n *Node) {
	rng := sp.rng
	key := state.MakeKey(state.Snapshots, "", fmt.Sprintf("s%d", rng.IntN(snapshotNames)))
	live := n.seen[key].Live() != nil
	switch k := rng.IntN(20); {
	case k < 12 && !live:
		spec := map[string]any{}
		if rng.IntN(3) == 0 {
			spec["nodes"] = sp.someNames()
		}
		n.put(key, map[string]any{"spec": spec})
	case k < 14 && live:
		n.put(key, map[string]any{"metadata": map[string]any{"labels": map[string]any{"l": fmt.Sprint(rng.IntN(9))}}})
	case k < 18:
		n.remove(key)
	case k < 19:
		sp.full[n] = !sp.full[n]
	}
}

func (sp *snapshots) someNames() (names []any) {
	for _, n := range sp.w.nodes {
		if sp.rng.IntN(2) == 0 {
			names = append(names, n.name)
		}
	}
	return names
}

// ---- the shell's part

// keepFiles tells a core that has just booted which files are there.
func (sp *snapshots) keepFiles(n *Node) {
	if !sp.played {
		return
	}
	var found []state.SnapshotCopy
	for _, uid := range slices.SortedFunc(maps.Keys(n.disk.files), crdt.UID.Compare) {
		found = append(found, n.disk.files[uid])
	}
	sp.copying[n] = false
	n.step(core.CopiesFound{Copies: found})
}

// copyLater carries an order to the disk: a file is there some time before anybody is told,
// and a crash may come at any point.
func (sp *snapshots) copyLater(n *Node, o core.CopyOrder) {
	w, boot := sp.w, n.boot
	sp.auditCopyOrder(n, o)
	sp.copying[n] = true
	then := func(do func()) {
		w.after(time.Duration(1+sp.rng.IntN(150))*time.Millisecond, func() { n.guarded(boot, do) })
	}
	ended := func(file state.SnapshotCopy) {
		then(func() {
			sp.copying[n] = false
			n.step(core.CopyEnded{Order: o, Copy: file})
		})
	}
	switch {
	case o.Remove:
		then(func() {
			w.Counts.CopiesRemoved++
			delete(n.disk.files, o.UID)
			ended(state.SnapshotCopy{UID: o.UID})
		})
	case sp.full[n]:
		w.Counts.CopiesRefused++
		ended(state.SnapshotCopy{UID: o.UID, State: state.CopyRefused, Message: "the disk is full"})
	default:
		then(func() {
			n.ask(core.Copy{}, func(ack core.Ack) {
				sp.auditCopied(n, o, ack.Copied)
				then(func() {
					w.Counts.CopiesWritten++
					file := state.SnapshotCopy{UID: o.UID, State: state.CopyKept, Bytes: 1}
					n.disk.files[o.UID] = file
					sp.auditFiles(n)
					ended(file)
				})
			})
		})
	}
}

// ---- rules

// auditCopyOrder judges an order: one at a time, and only what was deleted goes.
func (sp *snapshots) auditCopyOrder(n *Node, o core.CopyOrder) {
	w := sp.w
	if sp.copying[n] {
		w.violate("anytime: %s orders a copy while another one is under way", n.name)
	}
	if o.Remove && !w.deletions.deleted(o.UID) {
		w.violate("anytime: %s removes the copy for Snapshot %s, which nobody has deleted", n.name, o.UID)
	}
}

// auditCopied judges what is copied: it is on the disk, and the Snapshot is in it unless it was
// deleted meanwhile.
func (sp *snapshots) auditCopied(n *Node, o core.CopyOrder, copied *core.Copied) {
	w := sp.w
	asked := false
	for _, kv := range copied.Records {
		rec, err := crdt.Decode(kv.Value)
		if err != nil {
			w.violate("anytime: %s copies %s, which does not decode: %v", n.name, kv.Key, err)
			continue
		}
		key := state.Key(kv.Key)
		n.released("copied", key, rec)
		if _, of := rec.Objects[o.UID]; key.Resource() == state.Snapshots && of {
			asked = true
		}
	}
	if uid := sp.newest(n, o.UID); uid != nil && !asked {
		w.violate("anytime: the copy of %s for Snapshot %s lacks it", n.name, o.UID)
	}
}

// newest is a Snapshot as the core has it; nil if it has it no more.
func (sp *snapshots) newest(n *Node, uid crdt.UID) *crdt.Object {
	rec := n.newest[sp.w.deletions.keys[uid]]
	if live := rec.Live(); live != nil && live.UID == uid {
		return live
	}
	return nil
}

func (sp *snapshots) auditFiles(n *Node) {
	if len(n.disk.files) > state.SnapshotsMax {
		sp.w.violate("anytime: %s keeps %d copies, at most %d", n.name, len(n.disk.files), state.SnapshotsMax)
	}
}

// judgeTold looks whether a node has on its disk what it says that it keeps.
func (sp *snapshots) judgeTold(n *Node, frame []byte) {
	s := core.StatusIn(frame)
	if s == nil || !sp.played {
		return
	}
	for _, file := range s.Copies {
		if _, there := n.disk.files[file.UID]; file.State == state.CopyKept && !there {
			sp.w.violate("anytime: %s says that it keeps a copy for Snapshot %s before it is on its disk", n.name, file.UID)
		}
	}
}

// judge looks after the calm whether every node keeps what it was asked for, and shows
// of all others that they do.
func (sp *snapshots) judge() {
	w := sp.w
	for _, n := range w.nodes {
		for _, key := range slices.Sorted(maps.Keys(n.seen)) {
			if key.Resource() != state.Snapshots {
				continue
			}
			s, err := state.DecodeSnapshot(key, n.seen[key])
			if err != nil || s == nil {
				continue
			}
			if _, kept := n.disk.files[s.UID]; s.Asks(n.name) && !kept && len(n.disk.files) < state.SnapshotsMax {
				w.violate("eventually: %s keeps no copy for %s, though it has room", n.name, key)
			}
			sp.judgeShown(n, key, s)
		}
		if w.deletions.proven() {
			for uid := range n.disk.files {
				if w.deletions.forgotten[uid] {
					w.violate("eventually: %s still keeps the copy for %s (%s), which was deleted", n.name, w.deletions.keys[uid], uid)
				}
			}
		}
	}
}

// judgeShown compares what a node shows of the copies of all nodes with their disks.
func (sp *snapshots) judgeShown(n *Node, key state.Key, s *state.Snapshot) {
	status, _ := n.shown[key]["status"].(map[string]any)
	said := map[string]string{}
	for _, item := range listOf(status["copies"]) {
		c, _ := item.(map[string]any)
		node, _ := c["node"].(string)
		said[node], _ = c["state"].(string)
	}
	for _, other := range sp.w.nodes {
		if !s.Asks(other.name) {
			continue
		}
		want := string(state.CopyKept)
		if _, kept := other.disk.files[s.UID]; !kept {
			want = string(state.CopyRefused)
		}
		if said[other.name] != want {
			sp.w.violate("eventually: %s shows %q of the copy of %s for %s, which is %s", n.name, said[other.name], other.name, key, want)
		}
	}
}

// noCopies looks for copies that outlived their Snapshots.
func (sp *snapshots) noCopies() {
	w := sp.w
	for _, n := range w.nodes {
		for uid := range n.disk.files {
			w.violate("finally: %s still keeps the copy for %s (%s); deleted: %v, its name lost: %v", n.name, w.deletions.keys[uid], uid, w.deletions.forgotten[uid], w.deletions.nameLost[uid])
		}
	}
}
