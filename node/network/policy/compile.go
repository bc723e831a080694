// Package policy compiles NetworkPolicies, pods and namespaces into the network.Policy of one node, and explains
// what that forbids. It is pure.
package policy

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"holon/node/network"
)

// Cluster is what one node knows.
type Cluster struct {
	Node       string
	Addresses  []netip.Addr                  // see network.Policy
	Policies   []*networkingv1.NetworkPolicy // valid, and with their defaults
	Namespaces map[string]labels.Set
	Pods       []Pod // of two with one routed address, the first has it
}

// Pod is one with a network of its own.
type Pod struct {
	network.Party
	Routed bool // see network.Pod
	Labels labels.Set
	Ports  []corev1.ContainerPort
	// Unknown says that it runs here without an object to tell its labels. Any policy of its namespace may be meant
	// for it, so each isolates it, and only those that select all pods allow it anything.
	Unknown bool
}

// ingressLabels are those of ingress-nginx's pods, by which manifests let Ingresses in.
var ingressLabels = labels.Set{
	"app.kubernetes.io/name": "ingress-nginx", "app.kubernetes.io/instance": "ingress-nginx", "app.kubernetes.io/component": "controller",
}

type compiler struct {
	pods        []Pod            // in the order of out.Pods
	byNamespace map[string][]int // indexes into them
	namespaces  map[string]labels.Set
	groups      map[string]int // indexes into out.Groups, by content
	out         *network.Policy
}

// Compile gives the same result for the same input. Without policies it is empty.
func Compile(in *Cluster) *network.Policy {
	if len(in.Policies) == 0 {
		return &network.Policy{}
	}
	c := compiler{
		pods:        append(slices.Clip(in.Pods), Pod{Party: network.IngressController, Labels: ingressLabels}),
		out:         &network.Policy{Node: in.Node, Addresses: in.Addresses},
		byNamespace: map[string][]int{}, namespaces: map[string]labels.Set{}, groups: map[string]int{},
	}
	taken := map[netip.Addr]bool{}
	for i := range c.pods {
		p := &c.pods[i]
		routed := p.Routed && p.Address.Is4() && !taken[p.Address]
		if routed {
			taken[p.Address] = true
		}
		c.out.Pods = append(c.out.Pods, network.Pod{Party: p.Party, Routed: routed})
		c.byNamespace[p.Namespace] = append(c.byNamespace[p.Namespace], i)
	}
	for name := range c.byNamespace {
		c.namespaces[name] = labels.Merge(in.Namespaces[name], labels.Set{corev1.LabelMetadataName: name})
	}
	for _, p := range in.Policies {
		c.add(p)
	}
	return c.out
}

func (c *compiler) add(p *networkingv1.NetworkPolicy) {
	if slices.Contains(p.Spec.PolicyTypes, networkingv1.PolicyTypeIngress) {
		c.addIngress(p)
	}
	if slices.Contains(p.Spec.PolicyTypes, networkingv1.PolicyTypeEgress) {
		c.addEgress(p)
	}
}

// isolate marks one direction of the pods that a policy selects, and returns those that its rules are for.
func (c *compiler) isolate(p *networkingv1.NetworkPolicy, direction func(*network.Pod) *network.Isolation) (selected []int) {
	selector := selectorOf(&p.Spec.PodSelector)
	for _, i := range c.byNamespace[p.Namespace] {
		pod := &c.pods[i]
		if pod.Party == network.IngressController {
			continue
		}
		matches := pod.matches(selector)
		if matches {
			selected = append(selected, i)
		}
		if matches || pod.Unknown {
			isolation := direction(&c.out.Pods[i])
			isolation.By = append(isolation.By, p.Name)
		}
	}
	return selected
}

// addIngress looks names of ports up in the selected pod.
func (c *compiler) addIngress(p *networkingv1.NetworkPolicy) {
	selected := c.isolate(p, func(pod *network.Pod) *network.Isolation { return &pod.Ingress })
	for _, r := range p.Spec.Ingress {
		group := c.intern(c.peers(p.Namespace, r.From))
		for _, i := range selected {
			if ports := append(numbered(r.Ports), c.pods[i].named(r.Ports)...); len(ports) > 0 || len(r.Ports) == 0 {
				ingress := &c.out.Pods[i].Ingress
				ingress.Allows = append(ingress.Allows, network.PolicyRule{Group: group, Ports: ports})
			}
		}
	}
}

// addEgress looks names of ports up in each peer.
func (c *compiler) addEgress(p *networkingv1.NetworkPolicy) {
	var rules []network.PolicyRule
	for _, r := range p.Spec.Egress {
		peers, ports := c.peers(p.Namespace, r.To), numbered(r.Ports)
		if len(ports) > 0 || len(r.Ports) == 0 {
			rules = append(rules, network.PolicyRule{Group: c.intern(peers), Ports: ports})
		}
		if len(ports) < len(r.Ports) {
			rules = append(rules, c.toNamedPorts(&peers, r.Ports)...)
		}
	}
	for _, i := range c.isolate(p, func(pod *network.Pod) *network.Isolation { return &pod.Egress }) {
		egress := &c.out.Pods[i].Egress
		egress.Allows = append(egress.Allows, rules...)
	}
}

// toNamedPorts makes a rule for each number that the names have among the peers.
func (c *compiler) toNamedPorts(peers *network.Group, ports []networkingv1.NetworkPolicyPort) (rules []network.PolicyRule) {
	var order []network.PortRange
	having := map[network.PortRange][]int{}
	for i := range c.pods {
		if !peers.Has(i, c.pods[i].Address) {
			continue
		}
		for _, port := range c.pods[i].named(ports) {
			if having[port] == nil {
				order = append(order, port)
			}
			having[port] = append(having[port], i)
		}
	}
	for _, port := range order {
		rules = append(rules, network.PolicyRule{Group: c.intern(network.Group{Pods: having[port]}), Ports: []network.PortRange{port}})
	}
	return rules
}

// peers resolves the from or to of a rule in the namespace own.
func (c *compiler) peers(own string, peers []networkingv1.NetworkPolicyPeer) network.Group {
	g := network.Group{All: len(peers) == 0}
	for _, peer := range peers {
		if peer.IPBlock != nil {
			g.Ranges = append(g.Ranges, rangesOf(peer.IPBlock)...)
			continue
		}
		namespaces, pods := selectorOf(peer.NamespaceSelector), selectorOf(cmp.Or(peer.PodSelector, &metav1.LabelSelector{}))
		if peer.NamespaceSelector == nil {
			namespaces = labels.SelectorFromSet(labels.Set{corev1.LabelMetadataName: own})
		}
		for name, members := range c.byNamespace {
			if !namespaces.Matches(c.namespaces[name]) {
				continue
			}
			for _, i := range members {
				if c.pods[i].matches(pods) {
					g.Pods = append(g.Pods, i)
				}
			}
		}
	}
	slices.Sort(g.Pods)
	g.Pods = slices.Compact(g.Pods)
	return g
}

// intern keeps equal groups once: many rules name the same peers.
func (c *compiler) intern(g network.Group) int {
	key := fmt.Sprint(g)
	if _, known := c.groups[key]; !known {
		c.groups[key] = len(c.out.Groups)
		c.out.Groups = append(c.out.Groups, g)
	}
	return c.groups[key]
}

func (p *Pod) matches(s labels.Selector) bool { return s.Empty() || !p.Unknown && s.Matches(p.Labels) }

func selectorOf(s *metav1.LabelSelector) labels.Selector {
	selector, err := metav1.LabelSelectorAsSelector(s)
	if err != nil {
		return labels.Nothing() // validation lets none through
	}
	return selector
}
