package nodes

import "testing"

func TestADrainWaitsForWhatIsUnderWay(t *testing.T) {
	here := drainPod{slot: "db-0", node: "n1", ready: true}
	for name, c := range map[string]struct {
		left, other drainPod
		waits       bool
	}{
		"nothing is under way":         {here, drainPod{slot: "db-1", node: "n2", ready: true}, false},
		"another workload starts":      {here, drainPod{slot: "web-1", node: "n2"}, false},
		"its replacement has no node":  {here, drainPod{slot: "db-0"}, false},
		"its replacement is there":     {here, drainPod{slot: "db-0", node: "n2", ready: true}, true},
		"the replica before it starts": {here, drainPod{slot: "db-1", node: "n2"}, true},
		"room is being freed":          {here, drainPod{slot: "web-1", node: "n2", stopping: true}, true},
		"it will finish":               {drainPod{node: "n1", finite: true}, drainPod{}, true},
		"it is stopping":               {drainPod{node: "n1", stopping: true}, drainPod{}, true},
	} {
		idle := idlePods(map[string]drainPod{"a": c.left, "b": c.other}, map[string]drainPod{"a": c.left})
		if waits := len(idle) == 0; waits != c.waits {
			t.Errorf("%s: waits: %t", name, waits)
		}
	}
}
