package testnet

import (
	"testing"
	"time"
)

// TestBusyAndLargeClusters plays histories in which nodes take many frames in one step, some with enough
// members for the pace of a large cluster.
func TestBusyAndLargeClusters(t *testing.T) {
	playKinds(t, 20, "busy")
	playKinds(t, 4, "large")
}

// Each standby that repeats the scheduler's writes gives everybody more to do, so that further ones follow.
func TestStandbysOfALargeClusterWaitForASlowScheduler(t *testing.T) {
	const replicas = 10
	s := newStage(t, 25)
	s.deploy(s.node(1), "web", "web", map[string]any{"replicas": replicas})
	s.cfg.SyncMax = 2 * time.Second
	s.Run(15 * time.Second)
	if scheduled := s.count("Scheduled"); scheduled != replicas {
		t.Errorf("%d replicas were scheduled %d times", replicas, scheduled)
	}
}
