package node

import (
	"fmt"

	networkingv1 "k8s.io/api/networking/v1"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/internal/object"
	"holon/node/network/policy"
)

// whyIsolated names the NetworkPolicies that select the pods of a workload, and the nodes that cannot enforce them.
func (n *Node) whyIsolated(owner cache.Key) []string {
	by, running := n.selectedPods(owner.Namespace, func(pod cache.Object) bool { return object.APIKey(object.PodRef(pod).Workload) == owner })
	if len(by) == 0 {
		return nil
	}
	say := []string{fmt.Sprintf("NetworkPolicy %s selects its pods: they start only on nodes that can enforce it", policy.List(by))}
	for _, m := range n.view.Load().Members {
		if m.Status != nil && m.State != "left" && !m.Status.Enforcement.Able {
			say = append(say, cannotEnforce(m.Status, running[m.Name]))
		}
	}
	return say
}

// unprotected names the pods that run where their NetworkPolicies are not enforced.
func (n *Node) unprotected() (say []string) {
	_, running := n.selectedPods("", func(cache.Object) bool { return true })
	for _, m := range n.view.Load().Members {
		if m.Status != nil && !m.Status.Enforcement.Able && len(running[m.Name]) > 0 {
			say = append(say, cannotEnforce(m.Status, running[m.Name]))
		}
	}
	return say
}

func cannotEnforce(node *state.NodeStatus, running []string) string {
	text := fmt.Sprintf("%s cannot enforce NetworkPolicies: %s", node.Node, node.Enforcement.WhyNot())
	if len(running) > 0 {
		text += ". Running there unprotected until deleted: " + policy.List(running)
	}
	return text
}

// selectedPods lists the policies that select any of some pods, and by node those of the selected that run.
func (n *Node) selectedPods(namespace string, among func(cache.Object) bool) (by []string, running map[string][]string) {
	now := n.cfg.Cache.Now()
	policies, err := object.Typed[networkingv1.NetworkPolicy](now.List(state.NetworkPolicies, namespace))
	if err != nil || len(policies) == 0 { // Node.policy logs what cannot be read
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

// policiesInTheWay says whom NetworkPolicies keep from a Service.
func (n *Node) policiesInTheWay(k cache.Key) []string {
	n.carrier.mu.Lock()
	s := n.carrier.known[[2]string{k.Namespace, k.Name}]
	n.carrier.mu.Unlock()
	if p := n.policy(); p != nil && s != nil {
		return policy.Explain(p.Policy, s)
	}
	return nil
}
