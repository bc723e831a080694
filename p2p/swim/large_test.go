package swim

import (
	"testing"
	"time"
)

func TestACalmClusterSendsOneProbePerInterval(t *testing.T) {
	const intervals = 100
	for _, n := range []int{10, 100} {
		w := newWorld(t, n, 1, LAN())
		w.settle()
		w.packets, w.bytes = 0, 0
		w.run(intervals * w.cfg.ProbeInterval)
		if each := w.packets / uint64(n); each > 2*intervals+2 || w.bytes > 16*w.packets {
			t.Errorf("N=%d: %d packets per node, of %d bytes", n, each, w.bytes/w.packets)
		}
	}
}

// The nodes share a machine, so each packet delays all others. Something else keeps it busy for a minute.
func TestOverloadEndsInNoVerdictAndLeavesNoTrace(t *testing.T) {
	for seed := range uint64(3) {
		w := newWorld(t, 45, seed, LAN())
		w.settle()
		start := w.now
		var free Instant
		w.lag = func(int) time.Duration {
			free = max(free, w.now) + time.Millisecond
			return free - w.now + w.upTo(min((w.now-start)/20, time.Second))
		}
		w.run(time.Minute)
		if verdicts, suspicions := w.count(Unreachable, start), w.count(Suspect, start+30*time.Second); verdicts+suspicions > 0 {
			t.Errorf("seed %d: %d false verdicts, and still %d suspicions", seed, verdicts, suspicions)
		}
		w.lag = nil
		w.run(time.Minute)
		if took := detection(t, w, w.nodes[0]); took > detectionMax {
			t.Errorf("seed %d: a death afterwards is seen in %v", seed, took)
		}
	}
}
