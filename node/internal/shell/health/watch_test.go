package health

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holon/node/core"
	"holon/runtime"
)

func newWatch() *Watch {
	return New(Config{Exited: func() []runtime.RunID { return []runtime.RunID{"db"} }})
}

// after returns the verdict after some ticks, with something happening before each.
func (w *Watch) after(ticks int, each func(tick int)) (h core.Health) {
	for tick := range ticks {
		each(tick)
		h = w.judge()
	}
	return h
}

func nothing(int) {}

func TestADiskIsSlowWhileItCompletesWrites(t *testing.T) {
	w, file := newWatch(), filepath.Join(t.TempDir(), "stat")
	w.Data.counters.Store(&file)
	w.Images.counters.Store(&file)
	count := func(reads, writes int) {
		if err := os.WriteFile(file, fmt.Appendf(nil, "0 0 %d 0 0 0 %d 0", reads*progressSectors, writes*progressSectors), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	w.Data.Waiting("commit", true)
	w.Runtime.Waiting("list", true)
	if h := w.after(10*hungTicks, func(tick int) { count(0, tick/10) }); h.Disk+h.Volumes+h.Runtime != "" {
		t.Errorf("with a write in ten ticks: %+v", h)
	}
	if h := w.after(hungTicks+1, func(tick int) { count(tick, 0) }); h.Disk == "" || h.Volumes != h.Disk || h.Runtime != "" {
		t.Errorf("with reads alone: %+v", h)
	}
	if h := w.after(3, func(int) { count(0, 1) }); h.Disk == "" {
		t.Error("one write that has timed out cures it")
	}
	w.Data.Waiting("commit", false)
	if h := w.after(1, nothing); h.Disk+h.Volumes != "" {
		t.Errorf("after the commit: %+v", h)
	}
}

func TestAPartThatIsAlwaysBusyDoesNotHang(t *testing.T) {
	w := newWatch()
	h := w.after(10*hungTicks, func(tick int) {
		who := fmt.Sprint(tick % 5)
		w.Data.Waiting(who, false)
		w.Data.Waiting(who, true)
	})
	if h.Disk != "" {
		t.Error(h.Disk)
	}
}

func TestSilentProcessesAreNamed(t *testing.T) {
	w := newWatch()
	w.DiskProcess.WaitingFor("volumes", hungTicks/2*tick)
	again := func(int) { w.Runtime.Waiting("list", true) }
	if h := w.after(hungTicks/2, again); !strings.Contains(h.Volumes, "disk process") || h.Runtime != "" || len(h.Exited) != 1 {
		t.Errorf("at half the time: %+v", h)
	}
	if h := w.after(hungTicks/2, again); h.Runtime == "" || h.Disk != "" {
		t.Errorf("at the end: %+v", h)
	}
}

func TestOnlyRepeatedStallsNameAPart(t *testing.T) {
	w := newWatch()
	named := func(stallEvery int) (said string) {
		w.after(2*scoreMax, func(tick int) {
			w.Data.Waiting("commit", tick%stallEvery < stallTicks)
			said = fmt.Sprint(w.troubles())
		})
		return said
	}
	for _, stallEvery := range []int{30, 5, 1000} {
		if said := named(stallEvery); strings.Contains(said, "Its disk keeps stalling") != (stallEvery == 5) {
			t.Errorf("with a stall every %d ticks, it says %s", stallEvery, said)
		}
	}
}
