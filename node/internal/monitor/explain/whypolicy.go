package explain

import (
	"fmt"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/internal/shell/object"
	"holon/node/internal/traffic"
	"holon/node/network/policy"
)

// whyIsolated names the NetworkPolicies that select the pods of a workload, and the nodes that cannot enforce them.
func (x *Explainer) whyIsolated(owner cache.Key) []string {
	by, running := traffic.SelectedPods(x.cfg.Cache.Now(), owner.Namespace, func(pod cache.Object) bool { return object.APIKey(object.PodRef(pod).Workload) == owner })
	if len(by) == 0 {
		return nil
	}
	say := []string{fmt.Sprintf("NetworkPolicy %s selects its pods: they start only on nodes that can enforce it", policy.List(by))}
	for _, m := range x.cfg.View().Members {
		if m.Status != nil && m.State != "left" && !m.Status.Enforcement.Able {
			say = append(say, cannotEnforce(m.Status, running[m.Name]))
		}
	}
	return say
}

// unprotected names the pods that run where their NetworkPolicies are not enforced.
func (x *Explainer) unprotected() (say []string) {
	_, running := traffic.SelectedPods(x.cfg.Cache.Now(), "", func(cache.Object) bool { return true })
	for _, m := range x.cfg.View().Members {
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

// policiesInTheWay says whom NetworkPolicies keep from a Service.
func (x *Explainer) policiesInTheWay(k cache.Key) []string {
	s := x.cfg.Traffic.Service(k.Namespace, k.Name)
	if p := x.cfg.Traffic.Policy(); p != nil && s != nil {
		return policy.Explain(p, s)
	}
	return nil
}
