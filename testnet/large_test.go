package testnet

import (
	"fmt"
	"testing"
	"time"

	"holon/testnet/testenv"
)

// TestLargeClusters plays histories with enough members for the pace of a large cluster.
func TestLargeClusters(t *testing.T) {
	testenv.Need(t, testenv.Time, testenv.FullSpeed)
	t.Parallel()
	for s := range uint64(3) {
		playOrFail(t, historyOf(t, 1+s, large.name))
	}
}

// Each standby that repeats the scheduler's writes gives everybody more to do, so that further ones follow.
func TestStandbysOfALargeClusterWaitForASlowScheduler(t *testing.T) {
	testenv.Need(t, testenv.Time)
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
