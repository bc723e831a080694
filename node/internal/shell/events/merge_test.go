package events

import (
	"fmt"
	"slices"
	"testing"
)

func TestMergedEventsStayApartInTimeAndByNode(t *testing.T) {
	at := func(node, wall string, count int64) map[string]any {
		return map[string]any{
			"involvedObject": map[string]any{"kind": "Node", "name": "n3"}, "reason": "R", "message": "m", "type": "Normal",
			"firstTimestamp": wall, "lastTimestamp": wall, "count": count, "reportingInstance": node,
		}
	}
	merged := mergeEvents([]map[string]any{
		at("n2", "2026-01-01T00:00:00Z", 1), at("n1", "2026-01-01T00:00:10Z", 4), at("n1", "2026-01-01T00:00:12Z", 1), at("n2", "2026-01-01T00:01:00Z", 1),
	})
	var got []string
	for _, e := range merged {
		got = append(got, fmt.Sprint(e["reportingInstance"], " x", e["count"], " ", e["firstTimestamp"], " ", e["lastTimestamp"]))
	}
	want := []string{
		"n1,n2 x4 2026-01-01T00:00:00Z 2026-01-01T00:00:10Z", "n1 x1 2026-01-01T00:00:12Z 2026-01-01T00:00:12Z", "n2 x1 2026-01-01T00:01:00Z 2026-01-01T00:01:00Z",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
