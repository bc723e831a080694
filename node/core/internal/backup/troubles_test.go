package backup

import (
	"testing"
	"time"

	"holon/crdt/state/valid"
)

func TestWhatFailsBesideAGoodBackupIsATroubleUntilItWorks(t *testing.T) {
	for kind, reason := range map[OrderKind]string{RunAfter: hookFailed, List: notRemoved} {
		n := newNode(t, 1)
		n.pods.writers[0].Template.Annotations = map[string]string{valid.BackupAfterAnnotation: "tidy"}
		n.fail[kind] = Answer{Failure: "refused"}
		n.addTarget("")
		n.pass(26 * time.Hour) // two backups
		found := false
		for _, trouble := range n.Env.Troubles() {
			found = found || trouble.Reason == reason && trouble.About == data
		}
		if !found {
			t.Errorf("the troubles are %v, want %s", n.Env.Troubles(), reason)
		}
		delete(n.fail, kind)
		if n.pass(25 * time.Hour); len(n.Env.Troubles()) > 0 {
			t.Errorf("after it has worked there is %v", n.Env.Troubles())
		}
	}
}
