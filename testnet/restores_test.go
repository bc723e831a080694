package testnet

import (
	"slices"
	"strings"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/node/core"
)

func TestARestoreInPlaceOutlivesAPowerCutAndKeepsTheOldVolume(t *testing.T) {
	m := newMoving(t)
	old := claimed(m.from, "v").Volume
	m.ask(m.from, core.RestoreVolume{Claim: m.claim, Backup: worldBackup(1)})
	m.crash(m.from, true)
	m.from.start()
	m.within(time.Minute, "the pod runs on the restored volume", func() bool {
		return len(m.running(m.set)) == 1 && state.RestoredVolume(claimed(m.from, "v").Volume, worldBackup(1))
	})
	m.Run(2 * time.Minute)
	if !slices.Contains(m.volumesOn(m.from), old) {
		t.Errorf("the replaced volume %s is gone (D5)", old)
	}
}

func TestNothingIsRestoredWhileAMemberWouldStartThePodEmpty(t *testing.T) {
	m := newMoving(t)
	m.downgrade(slices.Index(m.nodes, m.to)+1, state.DataLevel-1)
	create := func(path, value string) core.Op {
		return core.Mutate{
			Key: state.MakeKey(state.Claims, "default", "new"), Create: true, NewUID: state.DerivedUID(path),
			New: map[string][]byte{path: state.EncodeRegister(value)},
		}
	}
	for _, op := range []core.Op{
		core.RestoreVolume{Claim: m.claim, Backup: worldBackup(1)},
		create("/metadata/annotations/holon.dev~1restore-from", worldBackup(1)),
		create("/spec/dataSource/name", "nightly"),
	} {
		if err := m.answer(op).Err; err == nil || !strings.Contains(err.Error(), "version of holon on "+m.to.name) {
			t.Errorf("%+v: %v", op, err)
		}
	}
}
