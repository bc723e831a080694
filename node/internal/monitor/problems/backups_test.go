package problems

import (
	"testing"

	"holon/crdt/state"
)

func TestDamagedBackupsAreAProblemEvenAtAStoppedTarget(t *testing.T) {
	c := newCluster(t)
	c.put(state.BackupTargets, "", "nas", fields{"spec": fields{"suspend": true}, "status": fields{
		"objects": fields{"phase": state.BackupOverdue},
		"damaged": []any{fields{"namespace": "shop", "name": "deleted", "message": "a pack is lost"}},
	}})
	c.has("Backups to nas are damaged for shop/deleted | A pack is lost")
}
