package backup

import (
	"testing"
	"time"

	"holon/crdt/state"
)

func TestAKeptBackupStaysWhenResticRewritesIt(t *testing.T) {
	for _, rewrites := range []int{1, 2} {
		n := backedUp(t, 1, "keep: {last: 1}")
		repo, key := n.repository(), n.request("pinned", false)
		n.pass(time.Hour)
		for range rewrites {
			b := &n.stored[repo][len(n.stored[repo])-1]
			n.originals = map[string]string{b.ID + "x": b.ID}
			b.ID += "x"
		}
		n.pass(3 * day)
		n.kept(repo, "26-03-10T12 26-03-13T03")
		n.stands(state.BackupCurrent, "")
		if s := n.snapshot(key); !s.ReadyToUse || s.Backup.ID != n.stored[repo][0].ID || n.notes[s.Backup.ID].Key != key {
			t.Errorf("after %d rewrites it is %+v, with the notes %v", rewrites, s, n.notes)
		}
		n.Delete(key)
		n.pass(day)
		n.kept(repo, "26-03-14T03")
	}
}
