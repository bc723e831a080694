package explain

import (
	"errors"
	"strings"
	"testing"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/shell/host"
	"holon/node/internal/shell/peers"
	"holon/node/internal/traffic"
	"holon/node/internal/traffic/ingresses"
	"holon/node/network"
	"holon/runtime"
)

type somePath struct{ network.Network }

// nodeWith knows some objects of the namespace shop, and does not run.
func nodeWith(t *testing.T, specs map[[2]string]map[string]any, problems ...network.Problem) *Explainer {
	objects, others, monitor := cache.New(1, 1, nil), peers.New(peers.Config{}), host.NewMonitor(host.MonitorConfig{})
	carrier := traffic.New(traffic.Config{Network: somePath{}, Problems: problems, Peers: others})
	n := New(Config{
		Node: "n1", View: func() *core.View { return &core.View{} }, Cache: objects, Peers: others, Host: monitor, Traffic: carrier,
		Ingresses: ingresses.New(ingresses.Config{Node: "n1", View: func() *core.View { return &core.View{} }, Cache: objects, Host: monitor, Traffic: carrier}),
	})
	for key, spec := range specs {
		value := map[string]any{"metadata": map[string]any{"name": key[1], "namespace": "shop"}, "spec": spec}
		if err := n.cfg.Cache.Apply([]cache.Object{{Key: cache.Key{Resource: key[0], Namespace: "shop", Name: key[1]}, Source: cache.Decoded(value)}}, nil); err != nil {
			t.Fatal(err)
		}
	}
	return n
}

func leadsTo(host, service string) map[string]any {
	return map[string]any{
		"rules":          []any{map[string]any{"host": host}},
		"defaultBackend": map[string]any{"service": map[string]any{"name": service, "port": map[string]any{"number": int64(80)}}},
	}
}

func TestWhyAnIngress(t *testing.T) {
	ports := map[string]any{"ports": []any{map[string]any{"port": int64(80)}}}
	n := nodeWith(t, map[[2]string]map[string]any{
		{state.Ingresses, "web"}: leadsTo("web.example", "web"), {state.Services, "web"}: ports,
		{state.Ingresses, "empty"}: leadsTo("empty.example", "empty"), {state.Services, "empty"}: ports,
		{state.Ingresses, "lost"}: leadsTo("lost.example", "none"), {state.Ingresses, "foreign"}: {"ingressClassName": "traefik"},
		{state.ConfigMaps, "settings"}: nil, {state.Ingresses, "lan"}: leadsTo("web.local", "web"),
	})
	tcp := []network.Port{{Protocol: "TCP", Port: 80}}
	n.cfg.Traffic.Tell(&network.Update{Services: []network.Service{
		{Namespace: "shop", Name: "web", Ports: tcp, Endpoints: []network.Endpoint{{Ready: true, Ports: []int32{8080}}, {Ports: []int32{8080}}}},
		{Namespace: "shop", Name: "empty", Ports: tcp},
	}})
	ask := func(resource, name string) (string, error) {
		why, err := n.Why(t.Context(), cache.Key{Resource: resource, Namespace: "shop", Name: name})
		return strings.Join(why.Reasons, "\n"), err
	}
	for key, want := range map[[2]string]string{
		{state.Ingresses, "web"}:       "port 80 for HTTP and 443 for HTTPS\nthe default backend of web.example leads to the Service shop/web port 80, with 1 of 2",
		{state.Ingresses, "empty"}:     "has no ready endpoint: see 'holon why -n shop service/empty'",
		{state.Ingresses, "lost"}:      "is not served: there is no Service none",
		{state.Ingresses, "foreign"}:   "there is no IngressClass traefik",
		{state.Ingresses, "lan"}:       "mDNS does not answer for web.local, because the cluster has no floating address: give holon",
		{state.ConfigMaps, "settings"}: "it exists",
	} {
		if got, err := ask(key[0], key[1]); err != nil || !strings.Contains(got, want) {
			t.Errorf("%s: %s, %v", key, got, err)
		}
	}
	if _, err := ask(state.Ingresses, "none"); !errors.Is(err, holonv1.ErrNotFound) {
		t.Error(err)
	}
	n = nodeWith(t, map[[2]string]map[string]any{{state.Ingresses, "web"}: leadsTo("web.example", "web")}, network.Problem{Ingress: true, Text: "port 80 is taken"})
	if got, _ := ask(state.Ingresses, "web"); !strings.Contains(got, "port 80 is taken") || strings.Contains(got, "answers at") {
		t.Error(got)
	}
}

func TestAPodHearsThatTheIngressHasItsPort(t *testing.T) {
	blamed := func(n *Explainer, port int) bool {
		spec := runtime.Spec{Containers: []runtime.Container{{Ports: []runtime.Port{{HostPort: port, Protocol: "TCP"}}}}}
		return strings.Contains(n.cfg.Ingresses.ExplainPort(&runtime.Error{Kind: runtime.PortTaken, Err: errors.New("in use")}, &spec).Error(), "ingress-ports")
	}
	n := nodeWith(t, map[[2]string]map[string]any{{state.Ingresses, "web"}: leadsTo("web.example", "web")})
	if !blamed(n, 443) || blamed(n, 8080) || blamed(nodeWith(t, nil), 443) {
		t.Error("the Ingress is blamed for the wrong ports")
	}
	if n.cfg.Host.Update(func(h *core.Host) { h.Network.Web.Off = true }); blamed(n, 443) {
		t.Error("an Ingress without ports is blamed")
	}
}
