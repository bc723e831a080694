package backup

import (
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt"
	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core/internal/parttest"
	"holon/node/core/internal/step"
	"holon/node/core/internal/storage"
)

const whole = "upload, capture, commit, list, close"

// backedUp has a target, and its first backups are done.
func backedUp(t *testing.T, members int, spec string) *node {
	t.Helper()
	n := newNode(t, members)
	n.addTarget(spec)
	n.expect(time.Minute, whole)
	return n
}

func TestTheFirstBackupIsMadeAtOnceAndTheOthersOnSchedule(t *testing.T) {
	n := backedUp(t, 1, "timeZone: Europe/Berlin")
	n.stands(state.BackupCurrent, "")
	n.pass(2 * day)
	for _, repo := range []string{"", n.repository()} {
		n.kept(repo, "26-03-10T12 26-03-11T02 26-03-12T02")
	}
	if len(n.c.snapshots) != 3 || len(n.c.requests) != 0 {
		t.Errorf("%d VolumeSnapshots and %d requests, want one for each backup and none", len(n.c.snapshots), len(n.c.requests))
	}
}

func TestANewClaimSettlesFirstAndBringsTheObjectsUpToDate(t *testing.T) {
	n := backedUp(t, 1, "")
	n.pass(time.Hour)
	n.addClaim(parttest.Key(state.Claims, "later"), "n0")
	n.expect(claimSettles-time.Second, "")
	n.expect(time.Second, whole)
	n.pass(time.Hour)
	n.kept("", "26-03-10T12 26-03-10T13")
}

func TestTheObjectsFollowABackupFromAClockThatWasAhead(t *testing.T) {
	n := backedUp(t, 2, "")
	n.Loses("n1") // so the objects are this node's job
	later := parttest.Key(state.Claims, "later")
	n.addClaim(later, "n1")
	outcome := n.c.claims[data].outcomes[nas]
	outcome.Good = &state.Backup{ID: "theirs", Time: metav1.NewTime(noon.Add(time.Hour))}
	if err := n.Env.Set(later, n.st.Locate(later).Claim.UID, map[string][]byte{state.ClaimBackupRegister("nas"): state.EncodeRegister(outcome)}); err != nil {
		t.Fatal(err)
	}
	n.pass(3 * time.Hour)
	n.kept("", "26-03-10T12 26-03-10T13")
}

func TestASuspendedTargetAnswersOnlyRequests(t *testing.T) {
	n := newNode(t, 1)
	first, second := n.request("first", true), n.request("second", true)
	if n.expect(time.Minute, ""); !strings.Contains(n.snapshot(first).Waiting, "no BackupTarget") {
		t.Errorf("without a target: %+v", n.snapshot(first))
	}
	n.addTarget("suspend: true")
	n.expect(3*day, whole) // one for both
	if !n.snapshot(first).ReadyToUse || !n.snapshot(second).ReadyToUse || len(n.c.snapshots) != 2 {
		t.Errorf("they are %+v and %+v", n.snapshot(first), n.snapshot(second))
	}
	n.stands(state.BackupCurrent, "")
	n.kept("", "")
	n.Apply(nas, "metadata: {annotations: {"+state.BackupRequest+": x}}")
	n.pass(day)
	n.kept("", "26-03-13T12")
	n.Delete(nas)
	if n.pass(0); n.snapshot(first).ReadyToUse || n.shown[nas] != nil {
		t.Errorf("without its target: %+v", n.snapshot(first))
	}
	n.addTarget("")
	if n.expect(time.Minute, whole); !n.snapshot(first).ReadyToUse {
		t.Errorf("with its target back: %+v", n.snapshot(first))
	}
}

func TestTwoBackupsOfAClaimNeverShareASecond(t *testing.T) {
	n := backedUp(t, 1, "")
	first := n.request("first", true)
	n.expect(0, whole)
	second := n.request("second", true)
	n.expect(time.Minute, whole)
	if a, b := n.snapshot(first).CreationTime, n.snapshot(second).CreationTime; !a.Before(b) {
		t.Errorf("the backups are of %v and %v", a, b)
	}
}

func TestModesAndHooks(t *testing.T) {
	both := map[string]string{valid.BackupBeforeAnnotation: "dump", valid.BackupAfterAnnotation: "tidy"}
	const hooked = "upload, run before, capture, run after, commit, list, close"
	for _, c := range []struct {
		mode           string
		hooks          map[string]string
		fails          OrderKind
		orders, result string
	}{
		{"", nil, 0, whole, "freeze"},
		{"live", nil, 0, "upload, commit, list, close", "live"},
		{"", both, 0, hooked, "live"},
		{"freeze", both, 0, hooked, "freeze"},
		{"", both, RunAfter, hooked, "live"},
		{"", both, Upload, "upload, close", "it broke"},
		{"", both, RunBefore, "upload, run before, run after, close", "it broke"},
		{"freeze", both, Capture, "upload, run before, capture, thaw, run after, close", "it broke"},
		{"", nil, Commit, "upload, capture, commit, close", "it broke"},
		{"none", both, 0, "close", "remove that to back it up"},
	} {
		n := newNode(t, 1)
		if n.pods.writers[0].Template.Annotations, n.fail[c.fails] = c.hooks, (Answer{Failure: "it broke"}); c.mode != "" {
			n.annotate(valid.BackupModeAnnotation, c.mode)
		}
		n.addTarget("suspend: true")
		key := n.request("s", true)
		n.expect(time.Minute, c.orders)
		if s := n.snapshot(key); !(s.ReadyToUse && s.Backup.Mode == c.result || s.Error != nil && strings.Contains(s.Error.Message, c.result)) || n.pods.paused {
			t.Errorf("%+v: status %s, pods paused: %v", c, state.EncodeRegister(s), n.pods.paused)
		}
	}
}

func TestTheModeStopWaitsUntilThePodsHaveStopped(t *testing.T) {
	n := newNode(t, 1)
	n.annotate(valid.BackupModeAnnotation, "stop")
	n.addTarget("")
	if n.expect(time.Minute, "upload"); !n.st.HeldFor(data, storage.ForBackup) {
		t.Fatal("the claim is not held")
	}
	n.expect(stopPatience-30*time.Second, "close")
	n.stands(state.BackupFailed, "is still starting or stopping")
	n.expect(time.Minute, "upload")
	n.pods.writers = nil
	if n.expect(0, "capture, commit, list, close"); n.st.HeldFor(data, storage.ForBackup) {
		t.Error("the claim is still held")
	}
}

func TestAFreezeThatIsTooLongIsExplainedAndNotRepeatedAllDay(t *testing.T) {
	const failed = "upload, capture, thaw, close"
	n := newNode(t, 1)
	n.fail[Capture] = Answer{Failure: "too slow", Cause: TooSlow}
	n.addTarget("")
	n.expect(targetSettles, failed)
	for _, offer := range []string{"pvc data -n default --overwrite holon.dev/freeze-limit=30s", "holon.dev/backup-mode=stop", "holon.dev/backup-before"} {
		n.stands(state.BackupFailed, offer)
	}
	n.expect(retryFirst, failed)
	n.expect(2*retryFirst, failed)
	n.expect(14*time.Hour, "")
	delete(n.fail, Capture)
	n.annotate(valid.FreezeLimitAnnotation, "30s")
	if n.expect(0, whole); n.Facts("BackupFailed") != disturbancesMax {
		t.Errorf("%d Events", n.Facts("BackupFailed"))
	}
}

func TestAFailureIsRetriedWhenTheSecretChanges(t *testing.T) {
	n := backedUp(t, 1, "")
	n.fail[Upload] = Answer{Failure: "wrong password"}
	if n.pass(day); n.Facts("BackupFailed") != 14 { // after 1, 2, ... 32 minutes, and then hourly, from 3:00 to noon
		t.Errorf("%d attempts", n.Facts("BackupFailed"))
	}
	n.did, n.fail[Upload] = nil, Answer{}
	n.Env.Journal.NoteKey(step.PlainRecordChanged, parttest.Key(state.Secrets, "nas"))
	n.expect(0, whole)
}

func TestABackupGivesWayToAMove(t *testing.T) {
	n := newNode(t, 1)
	n.addTarget("")
	n.stopAt = Capture
	n.expect(time.Minute, "upload, capture")
	n.moving, n.stopAt = true, 0
	if n.expect(time.Second, "close"); !n.pods.paused {
		t.Fatal("the pods go on before they are thawed")
	}
	n.carryOut(n.pending) // too late
	n.expect(time.Minute, "capture")
	n.stands(state.BackupPending, "")
	n.moving = false
	n.expect(time.Second, whole)
}

func TestADaemonThatStartsUndoesWhatTheLastOneLeft(t *testing.T) {
	n := newNode(t, 1)
	n.pods.writers[0].Template.Annotations = map[string]string{valid.BackupAfterAnnotation: "tidy"}
	n.addTarget("")
	n.stopAt = Capture
	n.expect(time.Minute, "upload, capture")
	n.Delete(nas)
	n.stopAt, n.fail[Thaw] = 0, Answer{Failure: "the runtime is down"}
	n.boot()
	n.expect(2*thawRetry, "thaw, thaw, thaw")
	delete(n.fail, Thaw)
	if n.expect(thawRetry, "thaw, run after, close"); n.Facts("ThawFailed") != 1 {
		t.Errorf("%d Events", n.Facts("ThawFailed"))
	}
	n.boot()
	n.expect(time.Minute, "")
}

func TestABackupThatNobodyMakesIsOverdue(t *testing.T) {
	n := newNode(t, 2)
	n.Delete(data)
	n.addClaim(data, "n1")
	n.addTarget("")
	n.Loses("n1")
	n.expect(16*time.Hour-time.Second, "")
	n.stands(state.BackupPending, "")
	n.expect(time.Second+warnEvery, "")
	if n.stands(state.BackupOverdue, "2026-03-11 03:00 UTC has not been completed: n1, which has its data, is unreachable"); n.Facts("BackupOverdue") != 2 {
		t.Errorf("%d Events", n.Facts("BackupOverdue"))
	}
	n.annotate(valid.BackupModeAnnotation, "none")
	n.pass(0)
	n.stands(state.BackupExcluded, "")
}

func TestRetentionSparesWhatIsPinnedOrOfAnAbsentMember(t *testing.T) {
	n := backedUp(t, 2, "keep: {daily: 2}")
	repo := n.repository()
	n.stored[repo] = slices.Insert(n.stored[repo], 0, state.Backup{ID: "theirs", Node: "n1", Time: metav1.NewTime(noon.Add(-day))})
	n.Loses("n1")
	n.pass(time.Hour)
	pinned := n.request("pinned", false)
	n.pass(4 * day)
	if n.kept(repo, "26-03-09T12 26-03-10T13 26-03-13T03 26-03-14T03"); len(n.c.snapshots) != 3 {
		t.Errorf("VolumeSnapshots %v", step.SortedKeys(n.c.snapshots))
	}
	n.Regains("n1")
	n.Idle()
	n.Delete(pinned)
	n.pass(day)
	n.kept(repo, "26-03-14T03 26-03-15T03")
}

// Each side of a split has told its user that its own backup is kept, though the VolumeSnapshot shows only one of them after the heal.
func TestRetentionSparesBothAnswersToOneRequest(t *testing.T) {
	n := backedUp(t, 1, "keep: {last: 1}")
	repo := n.repository()
	n.pass(time.Hour)
	key := n.request("pinned", false)
	unanswered := n.Env.Records.Record(key)
	n.pass(time.Minute)

	outcome := n.c.snapshots[key].Outcome
	outcome.Good = &state.Backup{ID: "theirs", ClaimUID: repo, Time: metav1.NewTime(noon.Add(2 * time.Hour))}
	n.stored[repo] = append(n.stored[repo], *outcome.Good)
	other := crdt.ReplicaID{9}
	write := crdt.Write{Dot: crdt.Dot{Replica: other, Counter: 1}, Stamp: crdt.Stamp{Time: unanswered.Time() + 1, Replica: other}}
	theirs, err := unanswered.Set(unanswered.Live().UID, write, map[string][]byte{state.BackupRegister: state.EncodeRegister(outcome)})
	if err == nil {
		err = n.Env.Edits.Write(key, func(ours *crdt.Record, w crdt.Write) (*crdt.Record, error) {
			return crdt.Join(ours, theirs).Set(ours.Live().UID, w, nil)
		})
	}
	if err != nil {
		t.Fatal(err)
	}

	n.pass(2 * day)
	n.kept(repo, "26-03-10T13 26-03-10T14 26-03-12T03")
	n.Delete(key)
	n.pass(day)
	n.kept(repo, "26-03-13T03")
}

func TestRetentionSparesWhatAClaimIsToBeFilledFrom(t *testing.T) {
	n := backedUp(t, 1, "keep: {last: 1}")
	_, _, name := step.SortedKeys(n.c.snapshots)[0].Split()
	copied := parttest.Key(state.Claims, "copy")
	n.Apply(copied, "spec: {dataSource: {kind: VolumeSnapshot, name: "+name+"}}")
	n.pass(2 * day)
	n.kept(n.repository(), "26-03-10T12 26-03-12T03")
	n.Delete(copied)
	n.pass(day)
	n.kept(n.repository(), "26-03-13T03")
}

func TestAFullTargetIsPruned(t *testing.T) {
	n := backedUp(t, 1, "")
	n.pass(2 * day)
	n.did, n.fail[Upload] = nil, Answer{Failure: "full", Cause: TargetFull}
	n.addTarget("keep: {last: 1}")
	n.request("s", true)
	n.expect(0, "upload, list, forget, close")
	n.kept(n.repository(), "26-03-12T03")
}

func TestAWrongClockRemovesNoGoodBackup(t *testing.T) {
	n := backedUp(t, 1, "keep: {last: 1, daily: 3}")
	n.pass(2 * day)
	repo := n.repository()
	for i := range 30 { // it jumps about
		n.setClock(noon.AddDate(1, 0, i))
		n.pass(time.Minute)
	}
	n.kept(repo, "26-03-10T12 26-03-11T03 26-03-12T03")
	n.setClock(time.Unix(0, 1e6)) // it has no battery
	n.pass(time.Hour)
	n.kept(repo, "26-03-10T12 26-03-11T03 26-03-12T03 70-01-01T00")
	n.setClock(noon.AddDate(60, 0, 0)) // it is far ahead, for days
	n.pass(2 * day)
	n.setClock(noon.Add(5 * day))
	n.pass(2 * day)
	n.kept(repo, "86-03-10T12 86-03-11T03 86-03-12T03 26-03-15T12 26-03-16T03 26-03-17T03")
	n.setClock(time.Unix(0, 1e6)) // now the good ones are in the future too
	n.pass(time.Hour)
	n.kept(repo, "86-03-10T12 86-03-11T03 86-03-12T03 26-03-15T12 26-03-16T03 26-03-17T03 70-01-01T00")
}

func TestVolumeSnapshotsFollowTheTarget(t *testing.T) {
	n := backedUp(t, 1, "schedule: '@hourly'")
	pinned := n.request("pinned", false)
	if n.pass(5 * day); len(n.c.snapshots) != 1+1+shownMax { // the last good one is pinned too
		t.Errorf("%d VolumeSnapshots of %d backups", len(n.c.snapshots), len(n.stored[n.repository()]))
	}
	clear(n.stored) // somebody has emptied the target
	if n.pass(time.Hour); len(n.c.snapshots) != 2 || !strings.Contains(n.snapshot(pinned).Error.Message, "no longer at the target") {
		t.Errorf("VolumeSnapshots %v, the pinned one %+v", step.SortedKeys(n.c.snapshots), n.snapshot(pinned))
	}
}

func TestAudit(t *testing.T) {
	for want, fault := range map[string]func(*node){
		"is held":              func(n *node) { n.st.Hold(data, storage.ForBackup, true) },
		"are not kept":         func(n *node) { clear(n.c.claims[data].outcomes) },
		"and nobody begins it": func(n *node) { n.c.clock.now = n.c.clock.now.Add(15*time.Hour + time.Minute) },
		"is not shown":         func(n *node) { n.show.Board().Retract(nas) },
	} {
		n := backedUp(t, 1, "")
		parttest.Plant(t, n.c.Audit, want, func() { fault(n) })
	}
}
