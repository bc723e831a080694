package core

import (
	"fmt"
	"testing"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/report"
	"holon/node/core/internal/step"
	"holon/p2p/swim"
)

// A Node says when it spoke last, and since when it is what it is; one out of reach, since
// when it is missed, by the clock of the node that misses it.
func TestConditionsOfNodesHaveTimes(t *testing.T) {
	x := newCrowd(t, 2, state.Resources{CPU: 1000, Memory: 1 << 30, Pods: 10})
	for i, name := range x.nodes {
		x.put(state.MakeKey(state.Nodes, "", name), crdt.UID{9, byte(i)}, map[string]any{})
	}
	shown := map[string]string{}
	at := func(minute int, diskError string) {
		x.now = time.Hour + time.Duration(minute)*time.Minute
		host := x.env.Host
		host.Wall, host.DiskError = wallOf(fmt.Sprintf("2026-11-29T08:%02d:00Z", minute)), diskError
		for range 3 { // a status that has changed goes out a moment later
			for _, d := range x.Step(x.now, HostChanged{Host: host}).Derived {
				if d.Key.Resource() == state.Nodes {
					c := readyOf(d.Value)
					_, _, name := d.Key.Split()
					shown[name] = fmt.Sprint(c["status"], " ", c["lastHeartbeatTime"], " ", c["lastTransitionTime"])
				}
			}
			x.now += report.StatusSoon
			host.Wall += report.StatusSoon.Milliseconds()
		}
	}
	want := func(name, status string, heard, since int) {
		t.Helper()
		if text := fmt.Sprintf("%s 2026-11-29T08:%02d:00Z 2026-11-29T08:%02d:00Z", status, heard, since); shown[name] != text {
			t.Errorf("%s is shown as %s, want %s", name, shown[name], text)
		}
	}
	own, other := x.nodes[0], x.nodes[1]
	at(0, "")
	want(own, "True", 0, 0)
	at(2, "full")
	want(own, "False", 2, 2)
	at(7, "full")
	want(own, "False", 7, 2)

	peer := peerOf(other)
	x.roster.Statuses.Put(peer, &state.NodeStatus{Node: other, Epoch: 1, Seq: 100, Wall: wallOf("2026-11-29T08:08:00Z"),
		Conditions: []state.Condition{{Type: "Ready", True: true, Since: "2026-11-29T08:05:00Z"}}})
	at(9, "full")
	want(other, "True", 8, 5)
	x.roster.Observe(swim.Change{ID: swim.ID(peer), To: swim.Unreachable, Epoch: 1})
	at(9, "full")
	want(other, "Unknown", 8, 9)
	x.env.Journal.Note(step.ReachChanged)
	at(20, "full")
	want(other, "Unknown", 8, 9)
}

func readyOf(node map[string]any) map[string]any {
	status, _ := node["status"].(map[string]any)
	all, _ := status["conditions"].([]any)
	for _, c := range all {
		if c, _ := c.(map[string]any); c["type"] == "Ready" {
			return c
		}
	}
	return nil
}
