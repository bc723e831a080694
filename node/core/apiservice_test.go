package core

import (
	"net/netip"
	"testing"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/network"
	"holon/runtime"
)

// placed is a node whose data path listens, and whose API is at port 6443.
func placed(t fataler, nodes int, local string) *crowd {
	x := newCrowd(t, nodes, state.Resources{CPU: 4000, Memory: 1 << 30, Pods: 4})
	host := x.env.Host
	host.Runtime = runtime.Info{Name: "r", OwnFiles: true}
	host.API, host.Server = netip.MustParseAddrPort("127.0.0.1:6443"), "https://192.0.2.1:6443"
	if local != "" {
		host.Network = network.Place{Range: state.ServiceRange, Local: netip.MustParsePrefix(local)}
	}
	x.step(HostChanged{Host: host})
	return x
}

// TestPodsFindTheAPI at the address of its Service, or at their node's where no Service has one.
func TestPodsFindTheAPI(t *testing.T) {
	for local, want := range map[string]string{"10.96.0.0/12": "10.96.0.1 443", "240.16.0.0/12": "240.16.0.1 443", "": "192.0.2.1 6443"} {
		x := placed(t, 1, local)
		o := x.orderFor(object{"containers": []any{object{"name": "app", "image": "app"}}, "enableServiceLinks": false})
		env := map[string]string{}
		for _, e := range o.Spec.Containers[0].Env {
			env[e.Name] = e.Value
		}
		if got := env["KUBERNETES_SERVICE_HOST"] + " " + env["KUBERNETES_SERVICE_PORT"]; got != want {
			t.Errorf("in %q it is at %s, want %s", local, got, want)
		}
		if m := o.Spec.Containers[0].Mounts; len(m) != 1 {
			t.Errorf("it has %+v", m)
		}
	}
}

// TestTheOwnAPIComesFirst, and those of others only where their certificates are for the same address. A Service that
// somebody has stored under the name takes its place.
func TestTheOwnAPIComesFirst(t *testing.T) {
	x := placed(t, 2, "10.96.0.0/12")
	x.resay("n0001", func(s *state.NodeStatus) { s.Server = "https://192.0.2.2:6443" })
	s := x.services.API()
	if to := s.Choose(0, network.Asker{Turn: 7}); len(to) != 2 || to[0].String() != "127.0.0.1:6443" || to[1].String() != "192.0.2.2:6443" {
		t.Errorf("connections go to %v", to)
	}
	x.env.Host.Network.Local = netip.MustParsePrefix("240.16.0.0/12")
	if s := x.services.API(); len(s.Endpoints) != 1 {
		t.Errorf("on a shared host they go to %v", s.Endpoints)
	}
	key := state.MakeKey(state.Services, "default", state.APIService)
	x.put(key, crdt.UID{9}, object{"spec": object{"ports": []any{object{"port": int64(1)}}}})
	x.hear()
	if s := x.told[[2]string{"default", state.APIService}]; s == nil || s.Ports[0].Port != 1 {
		t.Errorf("the data path has %+v in place of the stored one", s)
	}
}
