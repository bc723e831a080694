package daemon

import (
	"context"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

func TestTheWatchdogIsFedOnlyByProgress(t *testing.T) {
	t.Chdir(t.TempDir()) // the path of a socket has to be short
	if err := os.MkdirAll("run/systemd", 0o700); err != nil {
		t.Fatal(err)
	}
	socket, err := net.ListenPacket("unixgram", "run/systemd/notify")
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		var steps uint64
		stuckAtThree := func() uint64 {
			steps = min(steps+1, 3)
			return steps
		}
		if err := (systemd{root: "."}).feedWatchdog(ctx, time.Minute, stuckAtThree); err != nil {
			t.Fatal(err)
		}
	})
	for _, want := range []string{"WATCHDOG_USEC=60000000", "WATCHDOG=1", "WATCHDOG=1", "WATCHDOG_USEC=0"} {
		got := make([]byte, 100)
		if n, _, err := socket.ReadFrom(got); err != nil || string(got[:n]) != want {
			t.Fatalf("systemd gets %q, %v; want %s", got[:n], err, want)
		}
	}
}
