package backup

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"holon/node/core"
	"holon/runtime"
)

// backstopped notes when it is asked for a process that thaws.
type backstopped struct {
	host
	frozenAt []int // how many pods were when that was started, and dismissed
}

func (b *backstopped) ThawLater(context.Context, []runtime.RunID, time.Duration) (func(), error) {
	note := func() { b.frozenAt = append(b.frozenAt, b.count()) }
	note()
	return note, nil
}

func TestNoPodIsFrozenWithoutABackstop(t *testing.T) {
	b := &backstopped{}
	_, err := whileFrozen(t.Context(), b, []runtime.RunID{"a"}, time.Hour, func(context.Context) error { return nil })
	if err != nil || !slices.Equal(b.frozenAt, []int{0, 0}) {
		t.Errorf("frozen at its start and its end: %v; %v", b.frozenAt, err)
	}
}

func TestAHookHoldsUpNoOtherBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answered := make(chan uint64, 2)
		s := NewSaver(SaverConfig{Runtime: &host{}, Tell: func(_ context.Context, e core.Event) bool {
			answered <- e.(core.BackupStepped).Order.Job
			return true
		}})
		go s.Run(t.Context())
		for i, command := range []string{"hang", "ok"} {
			s.Order(t.Context(), core.BackupOrder{Kind: core.HooksBefore, Job: uint64(i + 1), Hooks: []core.BackupHook{{Command: []string{command}}}})
			synctest.Wait()
		}
		if len(answered) != 1 || <-answered != 2 {
			t.Fatal("the second backup waits for the first")
		}
		s.Order(t.Context(), core.BackupOrder{Kind: core.CloseBackup, Job: 1})
		if synctest.Wait(); len(answered) != 1 {
			t.Error("the close has not ended the hook")
		}
	})
}
