package podspec

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/runtime"
)

func TestResolvers(t *testing.T) {
	const cluster = "nameserver 10.96.0.10\nsearch shop.svc.cluster.local svc.cluster.local cluster.local"
	lan := runtime.DNS{Servers: []string{"127.0.0.1", "192.0.2.1"}, Searches: []string{"lan.example"}, Options: []string{"edns0", "ndots:2"}}
	stub := runtime.DNS{Servers: []string{"127.0.0.53", "fe80::1%eth0"}}
	oneDot := &corev1.PodDNSConfig{Searches: []string{"own.example", "cluster.local"}, Options: []corev1.PodDNSConfigOption{{Name: "ndots", Value: new("1")}}}
	for name, c := range map[string]struct {
		pod     corev1.PodSpec
		host    runtime.DNS
		adopted bool
		want    string // empty: the runtime's own
	}{
		"an older cluster":       {host: lan, want: cluster + "\noptions ndots:5\n"},
		"the host's domains":     {host: lan, adopted: true, want: cluster + " lan.example\noptions ndots:5\n"},
		"the pod's come last":    {corev1.PodSpec{DNSConfig: oneDot}, lan, true, cluster + " lan.example own.example\noptions ndots:1\n"},
		"as the host":            {pod: corev1.PodSpec{DNSPolicy: corev1.DNSDefault}, host: lan},
		"in the host's network":  {pod: corev1.PodSpec{HostNetwork: true}, host: lan},
		"none takes nothing":     {corev1.PodSpec{DNSPolicy: corev1.DNSNone, DNSConfig: oneDot}, lan, true, "search own.example cluster.local\noptions ndots:1\n"},
		"added to the host's":    {corev1.PodSpec{DNSPolicy: corev1.DNSDefault, DNSConfig: oneDot}, lan, false, "nameserver 192.0.2.1\nsearch lan.example own.example cluster.local\noptions edns0 ndots:1\n"},
		"loopback out of reach":  {corev1.PodSpec{DNSPolicy: corev1.DNSDefault, DNSConfig: &corev1.PodDNSConfig{}}, stub, false, "nameserver 10.96.0.10\n"},
		"loopback is the host's": {corev1.PodSpec{HostNetwork: true, DNSConfig: &corev1.PodDNSConfig{}}, stub, false, "nameserver 127.0.0.53\n"},
	} {
		here := stored{}
		if c.adopted {
			notes := map[string]any{defaults.HostSearchDomains.Annotation(): string(defaults.Adopted)}
			here.put(t, state.MakeKey(state.Namespaces, "", defaults.ClusterRecord), map[string]any{"metadata": map[string]any{"annotations": notes}})
		}
		pod := Pod{Workload: &state.Workload{Namespace: "shop"}, Sources: here, Node: Node{DNS: "10.96.0.10", Resolver: &c.host}}
		got := ""
		if dns := pod.resolver(&c.pod); dns != nil {
			got = dns.File()
		}
		if got != c.want {
			t.Errorf("%s:\n%swant\n%s", name, got, c.want)
		}
	}
}

func TestOnlyComposePodsGetDockersNameServer(t *testing.T) {
	for _, c := range []struct {
		project           string
		hostNetwork, want bool
	}{{"shop", false, true}, {"", false, false}, {"shop", true, false}} {
		template := &corev1.PodTemplateSpec{Spec: corev1.PodSpec{HostNetwork: c.hostNetwork, DNSPolicy: corev1.DNSClusterFirstWithHostNet}}
		template.Labels = map[string]string{defaults.ProjectLabel: c.project}
		pod, spec := Pod{Workload: &state.Workload{}, Template: template, Node: Node{DNS: "10.96.0.10"}}, runtime.Spec{}
		if pod.surround(&spec, &template.Spec); spec.DockerDNS != c.want {
			t.Errorf("%+v: %v", c, spec.DockerDNS)
		}
	}
}
