package object

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/core"
)

func TestRegistersLeaveOutWhatIsNotStored(t *testing.T) {
	meta := map[string]any{"name": "c", "uid": "1", "resourceVersion": "7"}
	value := map[string]any{"kind": "ConfigMap", "metadata": meta, "data": map[string]any{"k": "v"}, "status": map[string]any{"a": "b"}}
	got, err := Registers(state.Builtin().Look(state.ConfigMaps), value)
	if paths := slices.Collect(maps.Keys(got)); err != nil || !slices.Equal(paths, []string{"/data/k"}) {
		t.Errorf("registers %q, error %v", paths, err)
	}
	if stamped := WithCreation(value); cache.MetaString(stamped, "creationTimestamp") == "" {
		t.Errorf("no creation time in %v", stamped)
	}
	if len(value) != 4 || len(meta) != 3 {
		t.Errorf("the caller's object was changed: %v", value)
	}
}

func TestErrorsOfTheCoreBecomeThoseOfTheAPI(t *testing.T) {
	for from, to := range map[error]error{
		core.ErrNotFound: holonv1.ErrNotFound, core.ErrConflict: holonv1.ErrConflict, core.ErrInvalid: holonv1.ErrInvalid,
		crdt.ErrTooLarge: holonv1.ErrInvalid, core.ErrStays: holonv1.ErrStays, io.EOF: io.EOF,
	} {
		if got := EvictionError(fmt.Errorf("%w: detail", from)); !errors.Is(got, to) || !strings.HasSuffix(got.Error(), ": detail") {
			t.Errorf("%v became %v, want %v", from, got, to)
		}
	}
	if err := EvictionError(nil); err != nil {
		t.Errorf("success became %v", err)
	}
}
