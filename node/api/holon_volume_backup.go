package api

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/kinds"
)

// BackupNone is the phase of a claim that no BackupTarget is backing up, because there is none or all are suspended.
const BackupNone = "None"

// VolumeBackup is how the backups of a claim stand, over all targets.
type VolumeBackup struct {
	// Phase is the worst at any target: Failed, Overdue, Pending, Current, Excluded or None.
	Phase string `json:"phase"`
	// Message says at which target, and why, backups have failed or are overdue.
	Message string `json:"message,omitempty"`
	// LastGood is the newest complete backup, if there is one. It prefers one that would outlive the volume's node.
	LastGood *LastBackup `json:"lastGood,omitempty"`
}

// LastBackup is the newest complete backup of a claim.
type LastBackup struct {
	Target     string    `json:"target"`
	Time       time.Time `json:"time"`
	AgeSeconds int64     `json:"ageSeconds"` // by cluster time
	Bytes      int64     `json:"bytes"`      // of the volume's files at that time
	// SameNode: the target is a directory on the node that has the volume.
	SameNode bool `json:"sameNode,omitempty"`
}

// LostData is a claim whose data is on a node that a what-if loses.
type LostData struct {
	Namespace string `json:"namespace"`
	Claim     string `json:"claim"`
	Node      string `json:"node"`
	// LastGood is the newest backup that is not lost with the nodes. Without one, all of the data would be gone.
	LastGood *LastBackup `json:"lastGood,omitempty"`
}

// backupLedger is what the BackupTargets say of each claim at one moment.
type backupLedger struct {
	objects *cache.State
	now     time.Time
	targets []*state.BackupTarget
	byClaim map[string][]backupEntry // by UID, so that a new claim does not show the backups of its predecessor
}

type backupEntry struct {
	target *state.BackupTarget
	*state.BackupState
}

func readBackupLedger(c *cache.Cache, clock Horizon) (*backupLedger, error) {
	l := &backupLedger{objects: c.Now(), byClaim: map[string][]backupEntry{}}
	if now, known := clock.ClusterTime(); known {
		l.now = now
	} else {
		l.now = time.Now()
	}
	for _, o := range l.objects.List(state.BackupTargets, "") {
		t := new(state.BackupTarget)
		if err := kinds.IntoGo(o.Value(), t); err != nil {
			return nil, err
		}
		l.targets = append(l.targets, t)
		for i := range t.Status.Claims {
			c := &t.Status.Claims[i]
			l.byClaim[c.UID] = append(l.byClaim[c.UID], backupEntry{t, &c.BackupState})
		}
	}
	return l, nil
}

// liesOn reports whether a target is a directory on one of some nodes.
func liesOn(t *state.BackupTarget, nodes ...string) bool {
	return slices.ContainsFunc(nodes, func(node string) bool { return strings.HasPrefix(t.Spec.URL, "dir:"+node+":") })
}

func (l *backupLedger) entries(namespace, name string) []backupEntry {
	claim := l.objects.Find(cache.Key{Resource: state.Claims, Namespace: namespace, Name: name})
	if claim == nil {
		return nil
	}
	meta, _ := claim.Value()["metadata"].(map[string]any)
	uid, _ := meta["uid"].(string)
	return l.byClaim[uid]
}

// newest is the last good backup that would be left without some nodes; nil if there is none.
func (l *backupLedger) newest(entries []backupEntry, without ...string) (last *LastBackup) {
	for _, e := range entries {
		if good := e.LastGood; good != nil && !liesOn(e.target, without...) && (last == nil || good.Time.After(last.Time)) {
			age := max(l.now.Sub(good.Time.Time), 0)
			last = &LastBackup{Target: e.target.Name, Time: good.Time.UTC(), AgeSeconds: int64(age.Seconds()), Bytes: good.Bytes}
		}
	}
	return last
}

// backupPhases are ordered from the least to the most urgent.
var backupPhases = []string{BackupNone, state.BackupExcluded, state.BackupCurrent, state.BackupPending, state.BackupOverdue, state.BackupFailed}

func (l *backupLedger) backupOf(v *VolumeInfo) *VolumeBackup {
	entries := l.entries(v.Namespace, v.Claim)
	b := &VolumeBackup{Phase: BackupNone, LastGood: l.newest(entries, v.Node)}
	if b.LastGood == nil {
		if b.LastGood = l.newest(entries); b.LastGood != nil {
			b.LastGood.SameNode = true
		}
	}
	for _, e := range entries {
		if !e.target.Spec.Suspend && slices.Index(backupPhases, e.Phase) > slices.Index(backupPhases, b.Phase) {
			if b.Phase, b.Message = e.Phase, ""; e.Message != "" {
				b.Message = e.target.Name + ": " + e.Message
			}
		}
	}
	return b
}

// addLosses completes a what-if with the claims and the BackupTargets that are on its nodes.
func (l *backupLedger) addLosses(w *WhatIf) error {
	w.Data = []LostData{}
	for _, o := range l.objects.List(state.Claims, "") {
		var claim corev1.PersistentVolumeClaim
		if err := kinds.IntoGo(o.Value(), &claim); err != nil {
			return err
		}
		// An unbound claim may have the annotation too, if its manifest comes from another cluster.
		node := state.DataNode(claim.Annotations)
		copied := slices.ContainsFunc(w.Replicated, func(v VolumeFate) bool { return v.Namespace == o.Namespace && v.Claim == o.Name && len(v.Left) > 0 })
		if claim.Status.Phase == corev1.ClaimBound && slices.Contains(w.Lose, node) && !copied {
			w.Data = append(w.Data, LostData{o.Namespace, o.Name, node, l.newest(l.byClaim[string(claim.UID)], w.Lose...)})
		}
	}
	slices.SortFunc(w.Data, func(a, b LostData) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Claim, b.Claim))
	})
	for _, t := range l.targets {
		if liesOn(t, w.Lose...) {
			w.BackupTargets = append(w.BackupTargets, t.Name)
		}
	}
	return nil
}
