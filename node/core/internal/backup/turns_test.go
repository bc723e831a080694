package backup

import (
	"slices"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core/internal/parttest"
	"holon/node/core/internal/storage"
)

var theirs = state.MakeKey(state.Claims, "shop", "orders")

// slowHook has a backup of data that waits for its hook, and then requests for a second claim of its namespace and for theirs.
func slowHook(t *testing.T) (n *node, hook Order) {
	n = newNode(t, 1)
	n.annotate(valid.BackupModeAnnotation, "freeze")
	n.addClaim(parttest.Key(state.Claims, "logs"), "n0")
	n.addClaim(theirs, "n0")
	n.addTarget("suspend: true")
	n.pods.writers[0].Template.Annotations, n.stopAt = map[string]string{valid.BackupBeforeAnnotation: "dump"}, RunBefore
	n.request("slow", true)
	n.expect(targetSettles, "upload, run before")
	n.pods.writers[0].Template.Annotations, n.stopAt = nil, 0
	n.Apply(parttest.Key(state.VolumeSnapshots, "logs"), "spec: {source: {persistentVolumeClaimName: logs}}")
	n.Apply(state.MakeKey(state.VolumeSnapshots, "shop", "orders"), "spec: {source: {persistentVolumeClaimName: orders}}")
	return n, n.pending
}

func TestASlowHookHoldsUpOnlyItsOwnNamespace(t *testing.T) {
	n, hook := slowHook(t)
	n.expect(slowAfter-time.Second, "")
	n.expect(time.Minute, whole)
	if s := n.snapshot(state.MakeKey(state.VolumeSnapshots, "shop", "orders")); !s.ReadyToUse {
		t.Fatalf("the other namespace has %+v", s)
	}
	n.c.Answered(hook, Answer{})
	n.expect(time.Minute, "capture, commit, list, close, "+whole)
}

func TestBackupsSideBySideFreezeInTurn(t *testing.T) {
	n, hook := slowHook(t)
	n.stopAt = Capture
	n.expect(time.Minute, "upload, capture")
	n.stopAt = 0
	n.c.Answered(hook, Answer{})
	n.expect(time.Second, "")
	n.c.Answered(n.pending, Answer{})
	if n.pass(time.Minute); !n.snapshot(parttest.Key(state.VolumeSnapshots, "slow")).ReadyToUse || n.pods.paused {
		t.Errorf("ordered %q, pods paused: %v", n.did, n.pods.paused)
	}
}

func TestADaemonThatStartsUndoesAllBackupsOfTheLastOne(t *testing.T) {
	n, _ := slowHook(t)
	n.stopAt = Capture
	n.expect(time.Minute, "upload, capture")
	n.Delete(nas)
	n.stopAt, n.pods.writers[0].Template.Annotations = 0, map[string]string{valid.BackupAfterAnnotation: "tidy"}
	n.boot()
	n.expect(time.Minute, "thaw, thaw, run after, run after, close, close")
	n.boot()
	n.expect(time.Minute, "")
}

func TestTheMarkOfAnEarlierReleaseIsUndone(t *testing.T) {
	n := newNode(t, 1)
	n.Env.Persist(diskMark, []byte(data))
	n.boot()
	n.expect(time.Minute, "thaw, close")
	n.boot()
	n.expect(time.Minute, "")
}

func TestABackupWaitsForTheMountOfAFailover(t *testing.T) {
	n := newNode(t, 1)
	uid := n.st.Locate(data).Claim.UID
	volume := state.FoundedBy("pvc-"+uid.String()+"-1", "n0")
	if err := n.Env.SetRanked(data, uid, state.ClaimBinding, 1, state.EncodeRegister(state.Binding{Node: "n0", Volume: volume, Round: 1})); err != nil {
		t.Fatal(err)
	}
	n.st.Observe(append(slices.Clone(n.st.Local()), volume))
	mount := func(is bool) { n.st.SetImages(map[string]storage.Image{volume: {Usable: true, Mounted: is}}) }
	mount(false)
	n.addTarget("suspend: true")
	key := n.request("s", true)
	n.expect(time.Minute, "")

	mount(true)
	n.stopAt = Upload
	n.expect(pollEvery, "upload")
	mount(false)
	n.expect(0, "close")
	n.c.Answered(n.pending, Answer{Failure: "it is not mounted on this node"})
	n.stopAt = 0
	n.expect(time.Minute, "")

	mount(true)
	if n.expect(time.Minute, whole); !n.snapshot(key).ReadyToUse || n.Facts("BackupFailed") > 0 {
		t.Errorf("it is %+v after %d failures", n.snapshot(key), n.Facts("BackupFailed"))
	}
}
