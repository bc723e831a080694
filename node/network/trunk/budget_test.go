package trunk

import (
	"net"
	"testing"
	"time"
)

func TestAPodThatHangsLeavesRoomForOthers(t *testing.T) {
	all, opened := trunks(t)
	hangs := Ask{Node: "n2", Namespace: "stuck", Pod: "web", Port: 80} // its clients never finish, so it never answers
	var waiting []net.Conn
	for range connsMax {
		if c, err := all.Dial(t.Context(), hangs); err == nil {
			waiting = append(waiting, c)
		}
	}
	if len(waiting) != connsPerPodMax {
		t.Errorf("one pod has %d connections, want %d", len(waiting), connsPerPodMax)
	}
	if _, err := say(all, "web", "hello"); err != nil || opened.Load() != 1 {
		t.Errorf("another pod, after %d streams: %v", opened.Load(), err)
	}
	_ = waiting[0].Close()
	for began := time.Now(); ; time.Sleep(time.Millisecond) {
		if _, err := all.Dial(t.Context(), hangs); err == nil {
			break
		} else if time.Since(began) > time.Minute {
			t.Fatalf("a closed connection still counts: %v", err)
		}
	}
}

func TestAClientThatNeverReadsHoldsOneWindow(t *testing.T) {
	all, _ := trunks(t)
	c, err := all.Dial(t.Context(), Ask{Node: "n2", Pod: "echo"})
	if err != nil {
		t.Fatal(err)
	}
	_ = c.SetWriteDeadline(time.Now().Add(500 * time.Millisecond))
	if n, _ := c.Write(make([]byte, 8*windowMax)); n > 2*windowMax {
		t.Errorf("the trunk holds %d bytes, more than a window each way", n)
	}
	if _, err := say(all, "web", "hello"); err != nil {
		t.Errorf("another client: %v", err)
	}
}

func TestWindowsShareABudget(t *testing.T) {
	var all windows
	a, b := window{all: &all}, window{all: &all}
	if a.ReserveMemory(growthMax, 0) != nil || b.ReserveMemory(1, 0) == nil {
		t.Error("windows do not grow up to the budget exactly")
	}
	if err := b.ReserveMemory(256<<10, firstWindow); err != nil {
		t.Errorf("a new connection is refused: %v", err)
	}
	a.Done()
	a.Done()
	if a.ReserveMemory(1, 0) == nil || all.grown != 0 {
		t.Errorf("a closed connection leaves %d bytes counted", all.grown)
	}
}
