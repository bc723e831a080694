package trunk

import (
	"context"
	"net"
	"sync"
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
	if len(waiting) < connsPerPodMax {
		t.Errorf("one pod got %d connections, want %d", len(waiting), connsPerPodMax)
	}
	if _, err := say(all, "web", "hello"); err != nil || opened.Load() != 1 {
		t.Errorf("another pod, after %d streams: %v", opened.Load(), err)
	}
	hangs.From.Pod = "another client"
	if _, err := all.Dial(t.Context(), hangs); err != nil {
		t.Errorf("another client of that pod: %v", err)
	}
}

func TestFlowsToOnePodDisplaceEachOther(t *testing.T) {
	const perPod = 10
	var open, handlers sync.WaitGroup
	began := make(chan context.Context, 3*perPod)
	handle := Share(100, perPod, func(ctx context.Context, _ Ask, _ net.Conn) { began <- ctx; open.Done(); <-ctx.Done() })
	ctx, stop := context.WithCancel(t.Context())
	defer handlers.Wait()
	defer stop()
	for range cap(began) {
		open.Add(1)
		handlers.Go(func() { handle(ctx, Ask{Pod: "dns", UDP: true}, nil) })
		open.Wait()
	}
	living := 0
	for range cap(began) {
		if (<-began).Err() == nil {
			living++
		}
	}
	if living != perPod {
		t.Errorf("%d flows are open, want %d", living, perPod)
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
