package volume

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"holon/node/core"
	"holon/runtime"
)

type fullDisk struct {
	runtime.VolumeStore
	free    int64
	removed []string
}

func (d *fullDisk) Space(context.Context) (runtime.Space, error) {
	return runtime.Space{Free: d.free, Total: 100 << 30}, nil
}

func (d *fullDisk) Remove(_ context.Context, name string) error {
	d.removed = append(d.removed, name)
	return nil
}

func TestAStuckStoreGetsRoomOnlyFromWhatIsDurablyDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, events := &fullDisk{free: 50 << 30}, 0
		r := Reserve{Store: d, Record: func(core.Fact) { events++ }}
		r.Stored([]core.KeptVolume{{Name: "undeleted since"}, {Name: "old"}, {Name: "young"}})
		r.Stored(nil)
		try := func(when string, after time.Duration, want ...string) {
			t.Helper()
			time.Sleep(after)
			r.MakeRoom(t.Context(), []core.KeptVolume{{Name: "old"}, {Name: "young"}, {Name: "deleted since"}})
			if !slices.Equal(d.removed, want) || events != len(want) {
				t.Fatalf("%s: removed %v with %d Events, want %v", when, d.removed, events, want)
			}
		}
		try("if the store fails for another reason", 0)
		d.free = 0
		try("on a full disk", 0, "old")
		try("at once again", 0, "old")
		try("after a pause", roomEvery, "old", "young")
		try("when nothing is left", roomEvery, "old", "young")
	})
}
