package testnet

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt"
	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core"
	"holon/runtime"
)

// backupsFeature: claims are backed up by clocks that may be wrong, and daemons are killed meanwhile.
var backupsFeature = feature{
	name:  "backups",
	needs: []string{"volumes"},
	tune:  func(h *history) { h.slowTo(400 * time.Millisecond) },
	rises: []string{"BackupsMade", "BackupsForgotten", "BackupHooks", "Freezes", "Thaws"},
	join: func(w *World) role {
		w.archive.played = true
		w.clocks.tell()
		return role{operate: w.archive.operate, often: 24, await: w.archive.judge}
	},
}

// archive is the world's backup targets, and the shells that write to them. A backup is at its
// target some time before its node hears so, and a daemon may be killed at any step.
type archive struct {
	part
	stored   map[repository][]state.Backup                // the oldest first
	reported map[string]bool                              // the key of a record and the ID of a backup that has been in it
	pinned   map[string][]state.Key                       // backups that a user has asked to keep, by ID, and their VolumeSnapshots
	released map[state.Key]bool                           // VolumeSnapshots that a user has deleted
	notes    map[repository]map[string]state.BackupKeeper // which backups are kept
	sessions map[*Node]*backupSession
	made     int
}

type repository struct{ url, claimUID string }

// backupSession is what a daemon's orders say of its backup.
type backupSession struct {
	boot   int
	claim  *state.Claim
	frozen []runtime.RunID
}

// keptLast is the retention of the world's targets.
const keptLast = 2

func newArchive(p part) *archive {
	return &archive{
		part: p, stored: map[repository][]state.Backup{}, reported: map[string]bool{}, pinned: map[string][]state.Key{},
		released: map[state.Key]bool{}, sessions: map[*Node]*backupSession{}, notes: map[repository]map[string]state.BackupKeeper{},
	}
}

func repositoryOf(o *core.BackupOrder) repository {
	if o.Claim == nil {
		return repository{url: o.Spec.URL}
	}
	return repository{o.Spec.URL, o.Claim.UID.String()}
}

func (a *archive) has(url string, b *state.Backup) bool {
	return slices.ContainsFunc(a.stored[repository{url, b.ClaimUID}], func(s state.Backup) bool { return s.ID == b.ID })
}

// ---- clients

// operate does something to a target, to how a claim is backed up, to a VolumeSnapshot or to a clock.
func (a *archive) operate(n *Node) {
	rng := a.rng
	name := fmt.Sprintf("b%d", rng.IntN(4)/3)
	target := state.MakeKey(state.BackupTargets, "", name)
	claim, some := a.w.volumes.someClaim(n)
	_, _, claimName := claim.Split()
	switch k := rng.IntN(40); {
	case k < 16 && n.seen[target].Live() == nil:
		n.put(target, targetSpec(name, false))
	case k < 1:
		n.remove(target)
	case k < 3:
		n.put(target, map[string]any{"metadata": map[string]any{"annotations": map[string]any{state.BackupRequest: fmt.Sprint(rng.Uint32())}}})
	case k < 6:
		a.w.clocks.set(n)
	case !some:
		a.w.volumes.putClaim(n, state.MakeKey(state.Claims, "default", "v0"))
	case k < 10:
		mode := []string{"freeze", "freeze", "stop", "stop", "live", "none"}[rng.IntN(6)]
		n.put(claim, map[string]any{"metadata": map[string]any{"annotations": map[string]any{valid.BackupModeAnnotation: mode}}})
	case k < 14:
		a.putWatchedUser(n, claimName)
	case k < 15:
		if keys := keysOf(n.seen, state.VolumeSnapshots); len(keys) > 0 {
			key := keys[rng.IntN(len(keys))]
			a.released[key] = true
			n.remove(key)
		}
	default:
		n.put(state.MakeKey(state.VolumeSnapshots, "default", fmt.Sprintf("s%d", rng.Uint32())), map[string]any{
			"metadata": map[string]any{"labels": map[string]any{state.BackupExpires: fmt.Sprint(rng.IntN(4) > 0)}},
			"spec":     map[string]any{"source": map[string]any{"persistentVolumeClaimName": claimName}},
		})
	}
}

func targetSpec(name string, suspend bool) map[string]any {
	return map[string]any{"spec": map[string]any{
		"url": "s3:" + name, "secretRef": map[string]any{"namespace": "default", "name": name}, "schedule": "* * * * *",
		"suspend": suspend, "keep": map[string]any{"last": int64(keptLast)},
	}}
}

// putWatchedUser gives a claim a pod that is probed, and that sometimes has hooks.
func (a *archive) putWatchedUser(n *Node, claim string) {
	key := state.MakeKey(state.Pods, "default", "w-"+claim)
	spec, notes := claiming(claim), map[string]any{}
	spec["containers"].([]any)[0].(map[string]any)["livenessProbe"] = map[string]any{"exec": map[string]any{"command": []any{"ok"}}, "periodSeconds": int64(1), "timeoutSeconds": int64(1)}
	if a.rng.IntN(2) == 0 {
		notes[valid.BackupBeforeAnnotation], notes[valid.BackupAfterAnnotation] = "dump", "tidy"
	}
	if n.seen[key].Live() == nil {
		n.put(key, map[string]any{"metadata": map[string]any{"annotations": notes}, "spec": spec})
	}
}

func keysOf(records map[state.Key]*crdt.Record, resource string) []state.Key {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(records)), func(key state.Key) bool { return key.Resource() != resource || records[key].Live() == nil })
}

// ---- the shell's part

// carryOut does what a shell does with an order, in two steps with some time before each.
func (a *archive) carryOut(n *Node, o core.BackupOrder) {
	w, boot := a.w, n.boot
	if o.Kind == core.CloseBackup {
		return
	}
	later := func(do func()) {
		w.after(time.Duration(1+a.rng.IntN(200))*time.Millisecond, func() { n.guarded(boot, do) })
	}
	var answer core.BackupAnswer
	err := a.begin(n, &o)
	if a.unlucky(40) || len(o.Freeze) > 0 && a.unlucky(6) {
		later(func() { a.kill(n) })
	}
	later(func() {
		if err = errors.Join(err, a.finish(n, &o, &answer, err == nil)); err != nil {
			answer.Failure = err.Error()
		}
		later(func() { n.step(core.BackupStepped{Order: o, BackupAnswer: answer}) })
	})
}

// unlucky is true once in so many times, until the calm.
func (a *archive) unlucky(odds int) bool { return a.storms() && a.rng.IntN(odds) == 0 }

// kill ends a daemon, which is started again soon.
func (a *archive) kill(n *Node) {
	a.w.crash(n, false)
	boot := n.boot
	a.w.after(300*time.Millisecond, func() {
		if n.boot == boot && !n.up && !n.rejoining && !n.former {
			n.start()
		}
	})
}

func (a *archive) begin(n *Node, o *core.BackupOrder) error {
	switch o.Kind {
	case core.UploadBackup:
		a.noneFrozen(n, "anytime", "when its next backup begins")
	case core.HooksBefore, core.HooksAfter:
		a.w.Counts.BackupHooks++
		a.noneFrozen(n, "anytime", "when a hook is to run")
	case core.CaptureBackup:
		for _, id := range o.Freeze {
			if err := n.host.Freeze(a.w.now, id); err != nil && runtime.KindOf(err) != runtime.NotFound {
				return err
			}
			a.w.Counts.Freezes++
		}
		a.auditStill(n, o)
	}
	return nil
}

func (a *archive) finish(n *Node, o *core.BackupOrder, answer *core.BackupAnswer, begun bool) error {
	repo := repositoryOf(o)
	if a.notes[repo] == nil {
		a.notes[repo] = map[string]state.BackupKeeper{}
	}
	notes := a.notes[repo]
	switch {
	case o.Kind == core.ThawPods:
		frozen, err := n.host.Frozen()
		a.w.Counts.Thaws += len(frozen)
		return errors.Join(err, a.thaw(n, frozen))
	case o.Kind == core.CaptureBackup:
		if begun {
			a.auditStill(n, o)
		}
		if err := a.thaw(n, o.Freeze); err != nil || len(o.Freeze) == 0 || !a.unlucky(8) {
			return err
		}
		answer.Cause = core.FreezeTooSlow
		return errors.New("it has taken too long")
	case a.unlucky(40):
		answer.Cause = core.TargetFull
		return errors.New("the target is full")
	case a.unlucky(20):
		if o.Kind == core.ForgetBackups {
			answer.Found = findingOf(o, "a pack is lost")
		}
		return errors.New("it has failed")
	case o.Kind == core.CommitBackup || o.Kind == core.SaveObjects:
		a.made++
		if a.w.Counts.BackupsMade++; o.Claim != nil && state.Replicated(o.Claim.Volume) {
			a.w.Counts.ReplicatedBackups++
		}
		answer.Backup = &state.Backup{ID: fmt.Sprintf("%08x", 1<<28+a.made), Time: metav1.NewTime(o.Time), Target: o.Target, ClaimUID: repo.claimUID, Node: n.name, Mode: o.Mode}
		if a.stored[repo] = append(a.stored[repo], *answer.Backup); o.Keeper != nil {
			notes[answer.Backup.ID] = *o.Keeper
		}
		slices.SortStableFunc(a.stored[repo], func(x, y state.Backup) int { return x.Time.Compare(y.Time.Time) })
	case o.Kind == core.ListBackups:
		answer.Listed, answer.Kept = slices.Clone(a.stored[repo]), maps.Clone(notes)
	case o.Kind == core.ReadBackups:
		answer.Found = findingOf(o, "") // the backup before it has mended everything
	case o.Kind == core.ForgetBackups:
		for _, k := range o.Keep {
			notes[k.ID] = k.By
		}
		maps.DeleteFunc(notes, func(id string, _ state.BackupKeeper) bool { return slices.Contains(o.Release, id) })
		if slices.ContainsFunc(o.IDs, func(id string) bool { _, kept := notes[id]; return kept }) {
			return errors.New("one of them is to be kept")
		}
		a.w.Counts.BackupsForgotten += len(o.IDs)
		a.stored[repo] = slices.DeleteFunc(a.stored[repo], func(b state.Backup) bool { return slices.Contains(o.IDs, b.ID) })
	}
	return nil
}

func findingOf(o *core.BackupOrder, message string) *state.BackupFinding {
	f := &state.BackupFinding{BackupDamage: state.BackupDamage{Message: message}}
	if o.Claim != nil {
		f.Namespace, f.Name, f.UID = o.Claim.Namespace, o.Claim.Name, o.Claim.UID.String()
	}
	return f
}

func (a *archive) thaw(n *Node, ids []runtime.RunID) (err error) {
	for _, id := range ids {
		err = errors.Join(err, n.host.Thaw(a.w.now, id))
	}
	return err
}

// ---- rules

// audit judges a step of a core.
func (a *archive) audit(n *Node, ready *core.Ready) {
	s := a.sessions[n]
	if s == nil || s.boot != n.boot {
		s = &backupSession{boot: n.boot}
		a.sessions[n] = s
	}
	for _, id := range s.frozen {
		if slices.ContainsFunc(ready.Probe, func(p core.Probe) bool { return p.Run == id }) && n.host.IsFrozen(id) {
			a.w.violate("anytime: %s probes run %s, which it has frozen", n.name, id)
		}
		if slices.ContainsFunc(ready.Run, func(o core.Order) bool { return o.Run == id }) && n.host.IsFrozen(id) {
			a.w.violate("anytime: %s orders something of run %s, which it has frozen", n.name, id)
		}
	}
	for _, change := range ready.Changed {
		a.auditReports(n, change.Key, change.Record)
	}
	for i := range ready.Backups {
		switch o := &ready.Backups[i]; o.Kind {
		case core.UploadBackup:
			s.claim = o.Claim
		case core.CaptureBackup:
			s.frozen = o.Freeze
		case core.ForgetBackups:
			a.auditForget(n, o)
		case core.CloseBackup:
			if o.Claim != nil { // the objects may be saved beside a backup that waits for its pods
				s.claim = nil
			}
		}
	}
}

// stops reports whether a node may stop a run for the backup that it is making.
func (a *archive) stops(n *Node, spec *runtime.Spec) bool {
	s := a.sessions[n]
	return s != nil && s.boot == n.boot && s.claim != nil && s.claim.BackupPolicy().Mode == valid.BackupStop &&
		runtime.InUse(s.claim.Volume, []runtime.Status{{Claims: runtime.ClaimsOf(spec.Volumes)}})
}

// auditStill judges a capture: nothing can write to the volume, so the backup is of one moment.
func (a *archive) auditStill(n *Node, o *core.BackupOrder) {
	if s := a.sessions[n]; o.Mode == string(valid.BackupLive) || s.claim == nil { // or it has been given up
		return
	}
	for _, pod := range n.host.Statuses(a.w.now) {
		if alive(&pod) && runtime.InUse(o.Claim.Volume, []runtime.Status{pod}) && !n.host.IsFrozen(pod.ID) {
			a.w.violate("anytime: run %s can write to %s while %s captures it (%s)", pod.ID, o.Claim.Key, n.name, o.Mode)
		}
	}
}

// auditReports judges a record by D6: a backup that this node has just made and reports in it is at its target.
func (a *archive) auditReports(n *Node, key state.Key, rec *crdt.Record) {
	live := rec.Live()
	if resource := key.Resource(); live == nil || resource != state.Claims && resource != state.BackupTargets && resource != state.VolumeSnapshots {
		return
	}
	for _, path := range slices.Sorted(maps.Keys(live.Registers)) {
		if !strings.HasPrefix(path, state.BackupRegister) {
			continue
		}
		outcome := state.BackupOutcomeOf(live, path)
		if outcome.Good == nil || a.reported[string(key)+outcome.Good.ID] {
			continue
		}
		if a.reported[string(key)+outcome.Good.ID] = true; !a.has(outcome.URL, outcome.Good) {
			a.w.violate("anytime: %s reports backup %s in %s, which is not complete at its target (D6)", n.name, outcome.Good.ID, key)
		}
		if s, _ := state.DecodeBacked[state.VolumeSnapshot](key, rec); key.Resource() == state.VolumeSnapshots && s.Typed.Labels[state.BackupExpires] != "true" {
			a.pinned[outcome.Good.ID] = append(a.pinned[outcome.Good.ID], key)
		}
	}
}

// auditForget judges retention. It removes nothing that this node shows as usable or that a user has asked to keep,
// and leaves enough backups that are not dated in the future.
func (a *archive) auditForget(n *Node, o *core.BackupOrder) {
	w := a.w
	for _, key := range keysOf(n.newest, state.VolumeSnapshots) {
		if good := state.BackupOutcomeOf(n.newest[key].Live(), state.BackupRegister).Good; good != nil && slices.Contains(o.IDs, good.ID) {
			w.violate("anytime: %s removes backup %s while %s is ready (D6)", n.name, good.ID, key)
		}
	}
	now, _ := n.core.ClusterTime(w.now)
	removed, left := 0, 0
	for _, b := range a.stored[repositoryOf(o)] {
		switch gone := slices.Contains(o.IDs, b.ID); {
		case b.Time.Sub(now) > time.Hour:
		case gone:
			removed++
		default:
			left++
		}
		for _, key := range a.pinned[b.ID] {
			if slices.Contains(o.IDs, b.ID) && !a.released[key] && w.deletions.proven() {
				w.violate("anytime: %s removes backup %s, which %s is to keep (D6)", n.name, b.ID, key)
			}
		}
	}
	if removed > 0 && left < keptLast {
		w.violate("anytime: %s leaves %d backups of %v, because others are dated in the future", n.name, left, repositoryOf(o))
	}
}

func (a *archive) noneFrozen(n *Node, tense, when string) {
	for _, pod := range n.host.Statuses(a.w.now) {
		if n.host.IsFrozen(pod.ID) {
			a.w.violate("%s: run %s on %s is still frozen %s (D7)", tense, pod.ID, n.name, when)
		}
	}
}

// judge asks after the calm for a backup of everything, and waits for that. Waiting for the schedule, which rests after
// a clock has jumped, would take ten times as long. It is suspended, so that all pods can be seen to run at the end.
func (a *archive) judge() {
	w, n := a.w, a.w.nodes[0]
	for _, key := range keysOf(n.seen, state.BackupTargets) {
		_, _, name := key.Split()
		target := targetSpec(name, true)
		target["metadata"] = map[string]any{"annotations": map[string]any{state.BackupRequest: "last"}}
		n.put(key, target)
		for _, claim := range keysOf(n.seen, state.Claims) {
			_, _, claimName := claim.Split()
			n.put(state.MakeKey(state.VolumeSnapshots, "default", name+"-"+claimName), map[string]any{
				"spec": map[string]any{"volumeSnapshotClassName": name, "source": map[string]any{"persistentVolumeClaimName": claimName}},
			})
		}
	}
	const pause, patience = 5 * time.Second, 3 * time.Minute
	w.Run(pause)
	for end := w.now + patience; len(a.troubles()) > 0 && w.now < end; {
		w.Run(pause)
	}
	w.Run(pause) // for the pods that were stopped last
	for _, trouble := range a.troubles() {
		w.violate("eventually: %s", trouble)
	}
	for _, n := range w.nodes {
		a.noneFrozen(n, "eventually", "after the calm")
	}
}

// troubles lists what the nodes show of backups that is not as it should be in a cluster without faults.
func (a *archive) troubles() (list []string) {
	for _, n := range a.w.nodes {
		for _, key := range keysOf(n.seen, state.BackupTargets) {
			var t state.BackupTarget
			if err := state.Convert(n.shown[key], &t); err != nil {
				return []string{err.Error()}
			}
			for _, c := range append(t.Status.Claims, state.ClaimBackup{Name: "the objects", BackupState: t.Status.Objects}) {
				// A kept backup is rightly missed if its VolumeSnapshot was deleted, and a lost disk has undone the deletion.
				if c.Phase == state.BackupDamaged && strings.HasPrefix(c.Message, "the kept backup") {
					c.Phase = state.BackupCurrent
				}
				if c.Phase != state.BackupExcluded && (c.Phase != state.BackupCurrent || !a.has(t.Spec.URL, c.LastGood) || a.w.clocks.sane().Sub(c.LastGood.Time.Time).Abs() > 4*time.Minute) {
					list = append(list, fmt.Sprintf("%s shows for %s at %s: %s %s, last %+v", n.name, c.Name, key, c.Phase, c.Message, c.LastGood))
				}
			}
		}
		for _, key := range keysOf(n.seen, state.VolumeSnapshots) {
			var s state.VolumeSnapshot
			if err := state.Convert(n.shown[key], &s); err != nil || strings.Contains(s.Status.Waiting, "is making it") {
				list = append(list, fmt.Sprintf("%s shows that %s still waits: %s (%v)", n.name, key, s.Status.Waiting, err))
			}
		}
	}
	return list
}
