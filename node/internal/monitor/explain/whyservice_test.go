package explain

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/network"
)

// TestWhyAServiceLeadsNowhere names what is in the way, and the pods that it is about.
func TestWhyAServiceLeadsNowhere(t *testing.T) {
	pod := func(name, app string) cache.Object {
		return cache.Object{Key: cache.Key{Resource: state.Pods, Namespace: "default", Name: name}, Source: cache.Decoded(map[string]any{
			"metadata": map[string]any{"name": name, "labels": map[string]any{"app": app}},
			"spec":     map[string]any{"nodeName": "n1"}, "status": map[string]any{"phase": "Running"},
		})}
	}
	pods := []cache.Object{pod("a", "web"), pod("b", "web"), pod("c", "other")}
	service := func(selector map[string]string, port intstr.IntOrString) *corev1.Service {
		s := &corev1.Service{Spec: corev1.ServiceSpec{ClusterIP: "10.96.1.1", Selector: selector, Ports: []corev1.ServicePort{{Name: "http", Port: 80, TargetPort: port}}}}
		s.Name = "web"
		return s
	}
	yes, no, http, number := true, false, "http", int32(8080)
	slice := func(ports ...discoveryv1.EndpointPort) []*discoveryv1.EndpointSlice {
		return []*discoveryv1.EndpointSlice{{Ports: ports, Endpoints: []discoveryv1.Endpoint{
			{TargetRef: &corev1.ObjectReference{Name: "a"}, Conditions: discoveryv1.EndpointConditions{Ready: &yes}},
			{TargetRef: &corev1.ObjectReference{Name: "b"}, Conditions: discoveryv1.EndpointConditions{Ready: &no}},
		}}}
	}
	web, named := map[string]string{"app": "web"}, discoveryv1.EndpointPort{Name: &http, Port: &number}
	composed := &corev1.Service{Spec: corev1.ServiceSpec{ClusterIP: corev1.ClusterIPNone, Selector: web}}
	for _, c := range []struct {
		service *corev1.Service
		behind  []*discoveryv1.EndpointSlice
		leads   string
		pods    string
	}{
		{service(web, intstr.FromInt32(8080)), slice(named), "10.96.1.1 port 80 leads to 1 endpoints; 1 more are not ready", "a on n1 gets connections: Running, b on n1 gets none: Running"},
		{service(web, intstr.FromString("www")), slice(), `10.96.1.1 port 80 leads to 0 endpoints: no container has a port called "www"`, "a on n1 gets none: Running, b on n1 gets none: Running"},
		{composed, slice(), "its name leads to 1 endpoints, on every port; 1 more are not ready", "a on n1 gets connections: Running, b on n1 gets none: Running"},
		{service(map[string]string{"app": "wbe"}, intstr.FromInt32(8080)), nil, "10.96.1.1 port 80 leads to 0 endpoints", ""},
	} {
		if leads := strings.Join(whereItLeads(c.service, c.behind), ", "); leads != c.leads {
			t.Errorf("it says %q, want %q", leads, c.leads)
		}
		lines := podsBehind(c.service, c.behind, pods)
		slices.Sort(lines)
		if got := strings.Join(lines, ", "); got != c.pods {
			t.Errorf("of pods it says %q, want %q", got, c.pods)
		}
	}
	for want, selector := range map[string]map[string]string{
		"no pod of the namespace has the label app=wbe that it selects":       {"app": "wbe"},
		"no pod of the namespace has all the labels that it selects: app=web": {"app": "web"},
		"no pod of the namespace has the label tier=db that it selects":       {"app": "web", "tier": "db"},
	} {
		if got := nobodyHas(selector, pods); got != want {
			t.Errorf("it says %q, want %q", got, want)
		}
	}
}

func TestWhatStandsBeforeAHeadlessService(t *testing.T) {
	s := &network.Service{Namespace: "shop", Endpoints: []network.Endpoint{
		{Pod: "a", Node: "n1"}, {Pod: "b", Node: "n2", Far: true}, {Pod: "c", Node: "n3", Far: true, Routed: true},
	}}
	pods := []network.Pod{
		{Party: network.Party{Namespace: "shop", Pod: "a"}, Ingress: network.Isolation{By: []string{"backend"}}},
		{Party: network.Party{Namespace: "shop", Pod: "c"}},
	}
	want := []string{"NetworkPolicy backend decides who may connect to a", "on this node its name leaves out b: the pod network does not reach n2"}
	if got := obstacles(s, pods); !slices.Equal(got, want) {
		t.Errorf("it says %q, want %q", got, want)
	}
}
