package snapshot

import (
	"bytes"
	"context"
	"io"
	"testing"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core"
	"holon/runtime"
)

func TestACopyIsWrittenFoundAndRemoved(t *testing.T) {
	var free uint64
	a := New(Config{
		Node: "n1", DataDir: t.TempDir(), DiskFree: func(string) (uint64, error) { return free, nil },
		Ask: func(context.Context, core.Op) (core.Ack, error) {
			return core.Ack{Copied: &core.Copied{Context: []byte{0}}}, nil
		},
	})
	order := core.CopyOrder{UID: crdt.UID{1}}
	if free = copyReserve; a.carryOutCopy(t.Context(), order).State != state.CopyRefused {
		t.Error("a copy took the room that must stay free")
	}
	free *= 2
	written := a.carryOutCopy(t.Context(), order)
	var file bytes.Buffer
	if err := a.SendCopy("s", order.UID.String(), &file); err != nil || written.State != state.CopyKept || written.Bytes != int64(file.Len()) {
		t.Errorf("wrote %+v, and sends %d bytes: %v", written, file.Len(), err)
	}
	if found, err := a.findCopies(); err != nil || len(found) != 1 || found[0] != written {
		t.Errorf("the next start finds %+v, %v", found, err)
	}
	order.Remove = true
	a.carryOutCopy(t.Context(), order)
	if err := a.SendCopy("s", order.UID.String(), io.Discard); runtime.KindOf(err) != runtime.NotFound {
		t.Errorf("after its removal: %v", err)
	}
}
