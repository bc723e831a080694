package testnet

import (
	"slices"
	"strings"
	"testing"
	"time"

	"holon/node/core"
	"holon/testnet/check"
)

// wantCaught takes the violations that a test has provoked.
func (s *stage) wantCaught(text string) {
	s.t.Helper()
	if !slices.ContainsFunc(s.bad, func(bad string) bool { return strings.Contains(bad, text) }) {
		s.t.Errorf("no violation says %q: %q", text, s.bad)
	}
	s.bad = nil
}

func TestACrashingWorkloadExcusesNoOther(t *testing.T) {
	s := newStage(t, 3)
	s.deploy(s.node(1), "broken", check.Crashing, map[string]any{"replicas": int64(1)})
	s.deploy(s.node(1), "web", "web", map[string]any{"replicas": int64(1)})
	s.Run(20 * time.Second)
	s.verdict.eventually()
	if len(s.bad) > 0 || s.Counts.Excused != (Excuses{Crashing: 1}) {
		t.Fatalf("excused: %+v", s.Counts.Excused)
	}
	pod := s.running(deployment("web"))[0]
	pod.node.host.Kill(s.now, pod.ID, "app")
	s.verdict.eventually()
	s.wantCaught("default/web runs 0 times")
}

func TestAMountedReplicatedVolumeExcusesNoStop(t *testing.T) {
	s := newStageOf(t, Config{Nodes: 3, Votes: true, Disks: true})
	s.replicated.putClaim(s.node(1), simClaim(0), "16Mi", map[string]any{})
	s.replicated.putDatabase(s.node(1), database, 1)
	s.Run(20 * time.Second)
	pod := s.running(database)[0]
	s.auditor.order(pod.node, core.Order{Kind: core.Stop, Run: pod.ID})
	s.wantCaught("at home and wanted")
}
