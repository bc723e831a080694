package testnet

import (
	"errors"
	"fmt"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core"
	"holon/runtime"
)

// restoresFeature: people restore claims from backups, in place and as new ones.
var restoresFeature = feature{
	name:  "restores",
	needs: []string{"volumes"},
	tune:  func(h *history) { h.slowTo(300 * time.Millisecond) },
	rises: []string{"VolumesRestored"},
	join: func(w *World) role {
		w.restores.played = true
		return role{operate: w.restores.restoreSome, often: 6}
	},
}

// restores knows which backup each volume was filled from. That what a restore replaces stays (D5) is the
// business of auditDiscard, like any other removal.
type restores struct {
	part
	holds   map[shelf]string
	filling map[shelf]filling
	born    map[crdt.UID]string // the claims that named a backup when they were created
}

// filling is a staged volume, which the next boot discards.
type filling struct {
	boot  int
	until time.Duration
}

func newRestores(p part) *restores {
	return &restores{p, map[shelf]string{}, map[shelf]filling{}, map[crdt.UID]string{}}
}

// worldBackups is how many backups people choose from. With so few, two sides of a split also choose the same.
const worldBackups = 3

func worldBackup(i int) string {
	return valid.BackupRef{Target: "nas", Cluster: "old", Namespace: "default", Claim: "v", UID: "u", ID: fmt.Sprintf("%064x", i)}.String()
}

// restoreSome restores a claim in place, or creates one from a backup.
func (r *restores) restoreSome(n *Node) {
	backup := worldBackup(r.rng.IntN(worldBackups))
	key := state.MakeKey(state.Claims, "default", fmt.Sprintf("v%d", r.rng.IntN(3)))
	if n.seen[key].Live() == nil {
		r.create(n, key, backup)
	} else if key, ok := r.w.volumes.someClaim(n); ok && r.rng.IntN(2) == 0 {
		n.ask(core.RestoreVolume{Claim: key, Backup: backup}, func(core.Ack) {})
	}
}

func (r *restores) create(n *Node, key state.Key, backup string) {
	_, _, name := key.Split()
	n.put(key, map[string]any{
		"metadata": map[string]any{"annotations": map[string]any{state.RestoreFrom: backup}},
		"spec": map[string]any{
			"accessModes": []any{"ReadWriteOnce"}, "storageClassName": classOf(name), "volumeMode": "Filesystem",
			"resources": map[string]any{"requests": map[string]any{"storage": "1Gi"}},
		},
	})
}

// fill does what a shell does with an order for a volume from a backup. It takes a while, and sometimes fails.
func (r *restores) fill(n *Node, o core.Order) error {
	here := shelf{n.host, o.Volume}
	f, begun := r.filling[here]
	if !begun || f.boot != n.boot {
		f = filling{n.boot, r.w.now + time.Duration(r.rng.Int64N(int64(1500*time.Millisecond)))}
		r.filling[here] = f
	}
	if r.w.now < f.until {
		return &runtime.Error{Kind: runtime.Pulling, Err: errors.New("restoring")}
	}
	delete(r.filling, here)
	if r.storms() && r.rng.IntN(6) == 0 {
		return &runtime.Error{Kind: runtime.Failed, Op: "restore", Err: errors.New("the target is gone")}
	}
	if err := n.host.MakeVolume(r.w.now, o.Volume); err != nil {
		return err
	}
	r.holds[dataOf(n, o.Volume)] = o.Fill.Origin.Backup
	if r.w.Counts.VolumesRestored++; state.Replicated(o.Volume) {
		r.w.Counts.ReplicatedRestores++
	}
	return nil
}

// note remembers the backup that a claim is created with.
func (r *restores) note(key state.Key, rec *crdt.Record) {
	if claim, err := state.DecodeClaim(key, rec); err == nil && claim != nil && claim.Round == 0 && claim.Restore != "" {
		r.born[claim.UID] = claim.Restore
	}
}

// auditStart judges a volume that a run is given: if it was made for a backup, it holds that backup.
func (r *restores) auditStart(n *Node, volume string) {
	uid, _ := state.ClaimOfVolume(volume)
	want := ""
	if volume == (&state.Claim{UID: uid}).NextVolume() {
		want = r.born[uid]
	}
	for i := range worldBackups {
		if state.RestoredVolume(volume, worldBackup(i)) {
			want = worldBackup(i)
		}
	}
	if got := r.holds[dataOf(n, volume)]; want != "" && got != want {
		r.w.violate("anytime: %s starts a run with volume %s, which holds %q in place of its backup", n.name, volume, got)
	}
}

// dataOf names what a volume holds on a node. All images of a replicated one hold the same, as its chronicle sees to.
func dataOf(n *Node, volume string) shelf {
	if state.Replicated(volume) {
		return shelf{volume: volume}
	}
	return shelf{n.host, volume}
}
