package core

import (
	"fmt"
	"testing"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/network"
)

// backed is a node that knows of a Service with a pod on each of three nodes.
func backed(t *testing.T, spec object) (x *crowd, told func() network.Service) {
	x = placed(t, 3, "10.96.0.0/12")
	return x, x.serve("web", spec, "n0000", "192.0.2.1", "n0001", "192.0.2.1", "n0002", "192.0.2.1")
}

func nearness(s network.Service) (all []network.Near) {
	for _, e := range s.Endpoints {
		all = append(all, e.Near)
	}
	return all
}

// TestZonesOfNodes: the data path hears at once when a node is in another zone, if that matters to a Service.
func TestZonesOfNodes(t *testing.T) {
	for distribution, want := range map[string][]string{
		"":               {"[2 0 0]", "[2 0 0]", "[2 0 0]", "[2 0 0]"},
		"PreferClose":    {"[2 0 0]", "[2 0 0]", "[2 1 0]", "[2 0 0]"},
		"PreferSameZone": {"[2 0 0]", "[2 0 0]", "[2 1 0]", "[2 0 0]"},
		"PreferSameNode": {"[2 0 0]", "[2 0 0]", "[2 1 0]", "[2 0 0]"},
	} {
		x, told := backed(t, object{"trafficDistribution": distribution})
		for i, step := range []struct{ node, zone string }{{}, {"n0000", "a"}, {"n0001", "a"}, {"n0001", "b"}} {
			if step.node != "" {
				x.put(state.MakeKey(state.Nodes, "", step.node), crdt.UID{7, step.node[4]}, object{"metadata": object{"labels": object{"topology.kubernetes.io/zone": step.zone}}})
				x.step(Woke{})
			}
			if got := fmt.Sprint(nearness(told())); got != want[i] {
				t.Errorf("%q, step %d: the pods are %s, want %s", distribution, i, got, want[i])
			}
		}
	}
}

func TestPoliciesOfAService(t *testing.T) {
	for _, c := range []struct {
		spec object
		want network.Service
	}{
		{object{}, network.Service{}},
		{object{"sessionAffinity": "None", "internalTrafficPolicy": "Cluster", "externalTrafficPolicy": "Cluster", "trafficDistribution": "Else"}, network.Service{}},
		{object{"sessionAffinity": "ClientIP"}, network.Service{Affinity: 3 * time.Hour}},
		{object{"sessionAffinity": "ClientIP", "sessionAffinityConfig": object{"clientIP": object{"timeoutSeconds": int64(60)}}}, network.Service{Affinity: time.Minute}},
		{object{"sessionAffinity": "None", "sessionAffinityConfig": object{"clientIP": object{"timeoutSeconds": int64(60)}}}, network.Service{}},
		{object{"internalTrafficPolicy": "Local"}, network.Service{InternalLocal: true}},
		{object{"externalTrafficPolicy": "Local"}, network.Service{ExternalLocal: true}},
		{object{"trafficDistribution": "PreferClose"}, network.Service{Prefer: network.SameZone}},
		{object{"trafficDistribution": "PreferSameNode"}, network.Service{Prefer: network.SameNode}},
	} {
		_, told := backed(t, c.spec)
		got := told()
		if c.want.Namespace, c.want.Name, c.want.Address, c.want.Ports, c.want.Endpoints = "default", "web", got.Address, got.Ports, got.Endpoints; !got.Equal(&c.want) {
			t.Errorf("%v: the data path hears %+v", c.spec, got)
		}
	}
}
