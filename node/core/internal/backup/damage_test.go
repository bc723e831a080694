package backup

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt"
	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/core/internal/step"
)

func (n *node) finding(message string) *state.BackupFinding {
	return &state.BackupFinding{BackupDamage: state.BackupDamage{Namespace: "default", Name: "data", UID: n.repository(), Message: message}}
}

func TestOrdersSayWhatTheTargetHasHad(t *testing.T) {
	n := backedUp(t, 1, "")
	upload := func() []state.BackupOutcome {
		n.stopAt = Upload
		n.request("s"+n.Env.Now.String(), true)
		n.pass(time.Minute)
		n.c.Answered(n.pending, Answer{Failure: "it is lost"})
		n.pass(0)
		return n.pending.Had
	}
	for range 2 { // a failure does not make it forget
		if had := upload(); len(had) != 2 || had[0].Repository != "of " || had[1].Repository != "of "+n.repository() {
			t.Fatalf("it has had %+v", had)
		}
	}
	n.Delete(nas)
	n.addTarget("suspend: true")
	if had := upload(); len(had) > 0 {
		t.Errorf("a target that is made anew has had %+v", had)
	}
}

func TestAKeptBackupOutlivesItsRecord(t *testing.T) {
	n := backedUp(t, 1, "keep: {last: 1}")
	repo := n.repository()
	n.stored[repo] = append(n.stored[repo], state.Backup{ID: "forgotten", ClaimUID: repo, Node: "n0", Time: metav1.NewTime(noon.Add(-day))})
	n.notes["forgotten"] = state.BackupKeeper{Key: "volumesnapshots/default/lost", UID: crdt.UID{9}, Birth: crdt.Dot{Replica: crdt.ReplicaID{9}, Counter: 1}}
	n.pass(3 * day)
	n.kept(repo, "26-03-09T12 26-03-13T03")
	shown := n.notes["forgotten"].Key
	if s := n.snapshot(shown); !s.ReadyToUse || s.Backup.ID != "forgotten" || len(n.c.snapshots) != 2 {
		t.Fatalf("it is shown as %+v among %v", s, step.SortedKeys(n.c.snapshots))
	}
	n.Delete(shown)
	n.pass(day)
	if n.kept(repo, "26-03-14T03"); len(n.notes) > 0 {
		t.Errorf("notes stay: %v", n.notes)
	}
}

func TestAKeptBackupThatWasAwayIsAProblemAndComesBack(t *testing.T) {
	n := backedUp(t, 1, "keep: {last: 1}")
	repo, key := n.repository(), n.request("pinned", false)
	if n.pass(time.Hour); len(n.notes) != 1 {
		t.Fatalf("notes: %v", n.notes)
	}
	disk := n.stored[repo]
	n.stored[repo] = nil
	clear(n.notes) // as an earlier version would have left it
	n.pass(day)
	n.stands(state.BackupDamaged, "holon delete volumesnapshot pinned")

	n.stored[repo] = disk
	n.pass(2 * day)
	n.stands(state.BackupCurrent, "")
	if n.kept(repo, "26-03-10T12 26-03-13T03"); !n.snapshot(key).ReadyToUse || len(n.notes) != 1 {
		t.Errorf("it is %+v, with the notes %v", n.snapshot(key), n.notes)
	}

	n.stored[repo] = nil // who begins anew knows what is lost
	n.Delete(nas)
	n.addTarget("")
	n.pass(2 * day)
	n.stands(state.BackupCurrent, "")
}

func TestARestoredClusterDoesNotMissTheBackupsOfTheOldOne(t *testing.T) {
	n := backedUp(t, 1, "")
	key := n.request("pinned", false)
	n.pass(time.Hour)
	n.cluster = "new"
	clear(n.stored)
	if n.pass(day); !n.snapshot(key).ReadyToUse {
		t.Errorf("it is %+v", n.snapshot(key))
	}
}

func TestDamageIsShownUntilItIsFoundMended(t *testing.T) {
	n := backedUp(t, 1, "keep: {last: 1}")
	n.fail[Forget] = Answer{Failure: "it is damaged", Found: n.finding("a pack is lost")}
	n.pass(day)
	n.boot()
	n.pass(day)
	n.stands(state.BackupDamaged, "a pack is lost")

	delete(n.fail, Forget)
	n.did, n.fail[ReadBack] = nil, Answer{Found: n.finding("")}
	n.expect(day, "upload, capture, commit, list, forget, close, read back, close")
	n.stands(state.BackupCurrent, "")

	unnoted := n.finding("a bit has flipped")
	unnoted.Unnoted = true
	if err := n.c.Found("nas", *unnoted); err != nil {
		t.Fatal(err)
	}
	n.pass(day)
	n.stands(state.BackupDamaged, "a bit has flipped")
	n.fail[ReadBack].Found.Whole = true
	n.pass(day)
	n.stands(state.BackupCurrent, "")
}

func TestBackupsAreReadBackOnceThatIsAdoptedAndGiveWay(t *testing.T) {
	n := backedUp(t, 1, "")
	n.Apply(state.MakeKey(state.Namespaces, "", defaults.ClusterRecord), "metadata: {annotations: {"+defaults.ReadBackups.Annotation()+": adopted}}")
	n.stopAt = ReadBack
	n.request("first", true)
	n.expect(time.Minute, whole+", read back")
	n.request("second", true)
	n.c.Answered(n.pending, Answer{Next: "more"})
	n.expect(time.Minute, "close, "+whole+", read back")
	n.c.Answered(n.pending, Answer{Next: "more"})
	if n.expect(time.Minute, "close, read back"); n.pending.Reading.From != "more" || !n.pending.Reading.Data {
		t.Errorf("it goes on with %+v", n.pending.Reading)
	}
}

func TestABackupToAFullTargetIsRepeatedWhileRetentionMakesRoom(t *testing.T) {
	n := backedUp(t, 1, "")
	n.pass(2 * day)
	n.did, n.fail[Upload] = nil, Answer{Failure: "full", Cause: TargetFull}
	n.addTarget("keep: {last: 1}")
	key := n.request("s", true)
	n.expect(0, "upload, list, forget, close")
	n.stands(state.BackupCurrent, "")
	n.expect(spacing, "upload, list, forget, close")
	if s := n.snapshot(key); s.Error == nil || !strings.Contains(s.Error.Message, "full") {
		t.Errorf("with nothing left to remove: %+v", s)
	}
}
