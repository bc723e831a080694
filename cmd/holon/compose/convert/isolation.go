package convert

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"

	"holon/crdt/state/defaults"
)

// Networks are kept apart by limiting where a service may connect to, never who may connect to it. So published ports, Ingresses
// and other projects reach it as before. A service that may reach everything gets no policy, and runs on any node.

// strangers lists the services of the file that share no network with one.
func (c *converter) strangers(service string) (names []string) {
	own := sortedKeys(c.all[service].Networks)
	for name := range c.all {
		networks := c.all[name].Networks
		if name != c.OneOff && len(own) > 0 && len(networks) > 0 && !slices.ContainsFunc(own, func(n string) bool { _, ok := networks[n]; return ok }) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// reach tells whether a service's networks lead to the outside, and to other projects.
func (c *converter) reach(service string) (outside, projects bool) {
	outside = len(c.all[service].Networks) == 0
	for name := range c.all[service].Networks {
		network := c.project.Networks[name]
		outside = outside || !network.Internal
		projects = projects || network.Name != c.project.Name+"_"+name
	}
	return outside, outside || projects
}

// whyOpen says why networks do not isolate; empty if they do.
func (c *converter) whyOpen() string {
	if !c.Defaults.Has(defaults.IsolateNetworks) {
		return "to change that, run " + c.adoption(defaults.IsolateNetworks)
	}
	return c.Cluster.NoPolicies
}

func (c *converter) reviewIsolation() {
	why := c.whyOpen()
	if why == "" || c.Defaults.Choice(defaults.IsolateNetworks) == defaults.Declined {
		return
	}
	for _, name := range c.project.NetworkNames() {
		if c.project.Networks[name].Internal {
			c.note(Note{Path: []string{"networks", name, "internal"}, Text: "ignored: its services can reach the outside; " + why})
		}
	}
	for _, name := range c.project.ServiceNames() {
		if strangers := c.strangers(name); len(strangers) > 0 {
			c.note(Note{Path: []string{"networks"}, Text: "networks do not isolate: " + name + " can reach " + strangers[0] + "; " + why})
			return
		}
	}
}

// isolate adds the NetworkPolicy of a service that may not reach everything.
func (s *service) isolate() {
	if s.NetworkMode == "none" {
		s.addPolicy(networkingv1.NetworkPolicySpec{PolicyTypes: []networkingv1.PolicyType{networkingv1.PolicyTypeIngress, networkingv1.PolicyTypeEgress}})
		return
	}
	strangers := s.c.strangers(s.Name)
	outside, projects := s.c.reach(s.Name)
	if len(strangers) == 0 && outside || s.c.whyOpen() != "" {
		return
	}
	if other := s.c.Cluster.egressPolicyOf(s.labels()); other != "" { // policies add up, so ours would lift its limits
		s.warn("networks", "", "ignored: the NetworkPolicy %s says where %s may connect to", other, s.Name)
		return
	}
	project := LabelValue(s.c.project.Name)
	friends := metav1.LabelSelector{MatchLabels: map[string]string{ProjectLabel: project}}
	var rules []networkingv1.NetworkPolicyEgressRule
	if len(strangers) > 0 {
		friends.MatchExpressions = notIn(ServiceLabel, strangers...).MatchExpressions
	}
	to := []networkingv1.NetworkPolicyPeer{{PodSelector: &friends}}
	if projects {
		to = append(to, networkingv1.NetworkPolicyPeer{PodSelector: notIn(ProjectLabel, project)},
			networkingv1.NetworkPolicyPeer{NamespaceSelector: notIn(corev1.LabelMetadataName, s.c.Namespace)})
	}
	if outside {
		to = append(to, networkingv1.NetworkPolicyPeer{IPBlock: &networkingv1.IPBlock{CIDR: "0.0.0.0/0", Except: s.c.Cluster.PodRanges}})
		for _, name := range strangers {
			rules = append(rules, s.c.toPublishedPorts(name)...)
		}
	}
	s.addPolicy(networkingv1.NetworkPolicySpec{
		PolicyTypes: []networkingv1.PolicyType{networkingv1.PolicyTypeEgress}, Egress: append([]networkingv1.NetworkPolicyEgressRule{{To: to}}, rules...),
	})
}

func (s *service) addPolicy(spec networkingv1.NetworkPolicySpec) {
	spec.PodSelector = metav1.LabelSelector{MatchLabels: s.labels()}
	policy := &networkingv1.NetworkPolicy{ObjectMeta: s.meta(Name(s.Name + "-networks")), Spec: spec}
	s.pod.objects = append(s.pod.objects, s.manifest("networking.k8s.io/v1", "NetworkPolicy", policy))
}

// toPublishedPorts allows what a service offers to everybody. By the time that a node judges a connection to one of its
// published ports, it leads to the pod.
func (c *converter) toPublishedPorts(service string) []networkingv1.NetworkPolicyEgressRule {
	var ports []networkingv1.NetworkPolicyPort
	for _, p := range c.all[service].Ports {
		if p.Published != "" && p.Published != "0" && !isLoopback(p.HostIP) {
			ports = append(ports, networkingv1.NetworkPolicyPort{Protocol: new(protocolOf(p.Protocol)), Port: new(intstr.FromInt32(clamp(p.Target)))})
		}
	}
	if ports == nil {
		return nil
	}
	pods := &metav1.LabelSelector{MatchLabels: map[string]string{ProjectLabel: LabelValue(c.project.Name), ServiceLabel: LabelValue(service)}}
	return []networkingv1.NetworkPolicyEgressRule{{To: []networkingv1.NetworkPolicyPeer{{PodSelector: pods}}, Ports: ports}}
}

func notIn(label string, names ...string) *metav1.LabelSelector {
	requirement := metav1.LabelSelectorRequirement{Key: label, Operator: metav1.LabelSelectorOpNotIn}
	for _, name := range names {
		requirement.Values = append(requirement.Values, LabelValue(name))
	}
	return &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{requirement}}
}

// egressPolicyOf names a policy of somebody else that limits where pods with some labels connect to.
func (k *Cluster) egressPolicyOf(pod labels.Set) string {
	for _, o := range k.Others.ofKind("NetworkPolicy") {
		var policy networkingv1.NetworkPolicy
		_ = runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &policy) // it has passed validation
		selector, err := metav1.LabelSelectorAsSelector(&policy.Spec.PodSelector)
		if err == nil && selector.Matches(pod) && slices.Contains(policy.Spec.PolicyTypes, networkingv1.PolicyTypeEgress) {
			return policy.Name
		}
	}
	return ""
}
