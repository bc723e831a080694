package traffic

import (
	"maps"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/labels"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/core"
	"holon/node/internal/shell/object"
	"holon/node/network"
	"holon/node/network/policy"
	"holon/runtime"
)

// policyReader turns objects into the input of policy.Compile, and decodes only the pods that have changed.
type policyReader struct {
	decoded map[uint64]*policyPod // by resourceVersion
	own     map[string]*policyPod // by UID: a pod keeps its labels while it outlives its object
}

// policyPod is what policies need of a Pod object.
type policyPod struct {
	policy.Pod
	uid            string
	running, ended bool
	hostNetwork    bool
	process        bool // it has an address of its host
}

func decodePolicyPod(o cache.Object) (*policyPod, error) {
	var pod corev1.Pod
	if err := kinds.IntoGo(o.Value(), &pod); err != nil {
		return nil, err
	}
	status := &pod.Status
	address, _ := netip.ParseAddr(status.PodIP) // zero while it has none
	p := &policyPod{
		Pod: policy.Pod{Party: network.Party{Node: pod.Spec.NodeName, Namespace: o.Namespace, Pod: o.Name, Address: address}, Labels: pod.Labels},
		uid: string(pod.UID), hostNetwork: pod.Spec.HostNetwork,
		process: address.IsLoopback() || address.IsValid() && status.PodIP == status.HostIP,
		running: status.Phase == corev1.PodRunning, ended: status.Phase == corev1.PodSucceeded || status.Phase == corev1.PodFailed,
	}
	for _, c := range state.Serving(&pod.Spec) {
		p.Ports = append(p.Ports, c.Ports...)
	}
	return p, nil
}

func (r *policyReader) read(now *cache.State, node string, host *core.Host, here map[runtime.RunID]sandbox) (*policy.Cluster, error) {
	policies, err := object.Typed[networkingv1.NetworkPolicy](now.List(state.NetworkPolicies, ""))
	if err != nil {
		return nil, err
	}
	c := &policy.Cluster{Node: node, Policies: policies, Namespaces: map[string]labels.Set{}}
	for _, text := range append([]string{host.HostIP}, host.Addresses...) {
		if a, err := netip.ParseAddr(text); err == nil {
			c.Addresses = append(c.Addresses, a)
		}
	}
	for _, o := range now.List(state.Namespaces, "") {
		c.Namespaces[o.Name] = object.Labels(o)
	}
	pods, err := r.pods(now)
	if err != nil {
		return nil, err
	}
	if !host.Runtime.HostPortsOnly {
		r.addOwn(c, pods, here)
	}
	sharedHost, subnets := host.Network.Local != host.Network.Range, podSubnets(now)
	for _, p := range pods {
		if pod := p.Pod; p.Node != node && p.Node != "" && !p.hostNetwork && !p.process && !p.ended {
			pod.Routed = sharedHost || subnets[p.Node].Contains(p.Address)
			c.Pods = append(c.Pods, pod)
		}
	}
	return c, nil
}

// podSubnets are where the pods of each node have addresses that are unique in the cluster.
func podSubnets(now *cache.State) map[string]netip.Prefix {
	subnets := map[string]netip.Prefix{}
	for _, o := range now.List(state.Nodes, "") {
		spec, _ := o.Value()["spec"].(map[string]any)
		text, _ := spec["podCIDR"].(string)
		subnets[o.Name], _ = netip.ParsePrefix(text) // zero if it has none
	}
	return subnets
}

func (r *policyReader) pods(now *cache.State) (pods []*policyPod, err error) {
	decoded := make(map[uint64]*policyPod, len(r.decoded))
	for _, o := range now.List(state.Pods, "") {
		p := r.decoded[o.RV]
		if p == nil {
			if p, err = decodePolicyPod(o); err != nil {
				return nil, err
			}
		}
		decoded[o.RV], pods = p, append(pods, p)
	}
	r.decoded = decoded
	return pods, nil
}

// addOwn adds the pods of this node, at the addresses that the runtime says.
func (r *policyReader) addOwn(c *policy.Cluster, pods []*policyPod, here map[runtime.RunID]sandbox) {
	own := make(map[string]*policyPod, len(here))
	for _, s := range here {
		own[s.uid] = r.own[s.uid]
	}
	for _, p := range pods {
		if _, runs := own[p.uid]; runs {
			own[p.uid] = p
		}
	}
	r.own = own
	for _, id := range slices.Sorted(maps.Keys(here)) {
		s, pod := here[id], policy.Pod{Unknown: true}
		address, err := netip.ParseAddr(s.ip)
		object := own[s.uid]
		if err != nil || address.IsLoopback() || slices.Contains(c.Addresses, address) || object != nil && object.hostNetwork {
			continue
		}
		if object != nil {
			pod = object.Pod
		}
		pod.Party, pod.Routed = network.Party{Node: c.Node, Namespace: s.namespace, Pod: s.name, Address: address}, true
		c.Pods = append(c.Pods, pod)
	}
}

// SelectedPods lists the policies that select any of some pods, and by node those of the selected that run.
func SelectedPods(now *cache.State, namespace string, among func(cache.Object) bool) (by []string, running map[string][]string) {
	policies, err := object.Typed[networkingv1.NetworkPolicy](now.List(state.NetworkPolicies, namespace))
	if err != nil || len(policies) == 0 { // Carrier.policy logs what cannot be read
		return nil, nil
	}
	running = map[string][]string{}
	for _, o := range now.List(state.Pods, namespace) {
		if !among(o) {
			continue
		}
		pod, err := decodePolicyPod(o)
		if err != nil || pod.hostNetwork {
			continue
		}
		names := policy.Selecting(policies, o.Namespace, pod.Labels)
		if by = append(by, names...); len(names) > 0 && pod.running {
			running[pod.Node] = append(running[pod.Node], o.Namespace+"/"+o.Name)
		}
	}
	return by, running
}
