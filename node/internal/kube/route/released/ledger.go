package released

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
	"holon/node/internal/kube/route"
)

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

func readBackupLedger(c *cache.Cache, clusterTime func() (time.Time, bool)) (*backupLedger, error) {
	l := &backupLedger{objects: c.Now(), byClaim: map[string][]backupEntry{}}
	if now, known := clusterTime(); known {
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
func (l *backupLedger) newest(entries []backupEntry, without ...string) (last *holonv1.LastBackup) {
	for _, e := range entries {
		if good := e.LastGood; good != nil && !liesOn(e.target, without...) && (last == nil || good.Time.After(last.Time)) {
			age := max(l.now.Sub(good.Time.Time), 0)
			last = &holonv1.LastBackup{Target: e.target.Name, Time: good.Time.UTC(), AgeSeconds: int64(age.Seconds()), Bytes: good.Bytes}
		}
	}
	return last
}

// backupPhases are ordered from the least to the most urgent.
var backupPhases = []string{holonv1.BackupNone, state.BackupExcluded, state.BackupCurrent, state.BackupPending, state.BackupOverdue, state.BackupDamaged, state.BackupFailed}

func (l *backupLedger) backupOf(v *holonv1.VolumeInfo) *holonv1.VolumeBackup {
	entries := l.entries(v.Namespace, v.Claim)
	b := &holonv1.VolumeBackup{Phase: holonv1.BackupNone, LastGood: l.newest(entries, v.Node)}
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

// AddLosses completes a what-if with the claims and the BackupTargets that are on its nodes.
func AddLosses(s *route.Server, w *holonv1.WhatIf) error {
	l, err := readBackupLedger(s.Cache, s.ClusterTime)
	if err != nil {
		return err
	}
	return l.addLosses(w)
}

func (l *backupLedger) addLosses(w *holonv1.WhatIf) error {
	w.Data = []holonv1.LostData{}
	for _, o := range l.objects.List(state.Claims, "") {
		var claim corev1.PersistentVolumeClaim
		if err := kinds.IntoGo(o.Value(), &claim); err != nil {
			return err
		}
		// An unbound claim may have the annotation too, if its manifest comes from another cluster.
		node := state.DataNode(claim.Annotations)
		copied := slices.ContainsFunc(w.Replicated, func(v holonv1.VolumeFate) bool {
			return v.Namespace == o.Namespace && v.Claim == o.Name && len(v.Left) > 0
		})
		if claim.Status.Phase == corev1.ClaimBound && slices.Contains(w.Lose, node) && !copied {
			w.Data = append(w.Data, holonv1.LostData{
				Namespace: o.Namespace, Claim: o.Name, Node: node, Path: claim.Annotations[state.PathAnnotation],
				LastGood: l.newest(l.byClaim[string(claim.UID)], w.Lose...),
			})
		}
	}
	slices.SortFunc(w.Data, func(a, b holonv1.LostData) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Claim, b.Claim))
	})
	w.Unsaved = slices.DeleteFunc(Unsaved(l.objects), func(u holonv1.Unsaved) bool { return u.Claim != "" || !slices.Contains(w.Lose, u.Node) })
	for _, t := range l.targets {
		if liesOn(t, w.Lose...) {
			w.BackupTargets = append(w.BackupTargets, t.Name)
		}
	}
	return nil
}
