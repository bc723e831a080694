package testnet

import (
	"fmt"
	"testing"
	"time"
)

// TestBusyAndLargeClusters plays histories in which nodes take many frames in one step, some with enough
// members for the pace of a large cluster.
func TestBusyAndLargeClusters(t *testing.T) {
	always := func(Counts) bool { return true }
	t.Run("busy", func(t *testing.T) { playKinds(t, 20, always, "busy") })
	t.Run("large", func(t *testing.T) { playKinds(t, 4, always, "large") })
}

// Each standby that repeats the scheduler's writes gives everybody more to do, so that further ones follow.
func TestStandbysOfALargeClusterWaitForASlowScheduler(t *testing.T) {
	const replicas = 5
	s := newStage(t, 25)
	s.Run(30 * time.Second) // until all joins count
	s.cfg.SyncMax = 900 * time.Millisecond
	for i := range replicas {
		s.deploy(s.node(1), fmt.Sprint("web", i), "web", map[string]any{"replicas": 1})
		s.Run(5 * time.Second)
	}
	if scheduled := s.count("Scheduled"); scheduled != replicas {
		t.Errorf("%d replicas were scheduled %d times", replicas, scheduled)
	}
}
