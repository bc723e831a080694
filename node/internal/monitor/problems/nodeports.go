package problems

import (
	"fmt"
	"slices"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/view"
	"holon/node/internal/shell/object"
)

func nodePortsOf(o cache.Object) (ports []int64) {
	spec, _ := o.Value()["spec"].(map[string]any)
	for _, p := range object.List(spec["ports"]) {
		if port, _ := p["nodePort"].(int64); port != 0 && !slices.Contains(ports, port) {
			ports = append(ports, port)
		}
	}
	return ports
}

// sharedNodePorts lists the Services that were given the same node port on two sides of a split. It does not name the other
// Service, whose namespace the reader may not see.
func sharedNodePorts(in *Input) (list []view.Problem) {
	services, users := in.finder.nodePorts.of(in.Cache, state.Services, nodePortsOf), map[int64]int{}
	for _, s := range services {
		for _, port := range s.summary {
			users[port]++
		}
	}
	for _, s := range services {
		at := slices.IndexFunc(s.summary, func(port int64) bool { return users[port] > 1 })
		if id := idOf(s.Key) + "/node-port"; at >= 0 && in.lasted(id, applyPatience) {
			list = append(list, view.Problem{
				ID: id, Severity: view.Warning, Reason: "NodePortTaken", Object: view.RefOf(s.Key),
				Summary: fmt.Sprintf("Service %s/%s and another one ask for the node port %d", s.Namespace, s.Name, s.summary[at]),
				Cause:   "Only one of them has it.", Next: "Give one of them another nodePort.", Command: "holon get services -A",
			})
		}
	}
	return list
}
