package explain

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/labels"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/internal/shell/object"
	"holon/node/network"
	"holon/node/network/policy"
)

// whyService says where a Service leads from this node, and of each pod that it selects why it gets
// connections or does not.
func (x *Explainer) whyService(k cache.Key) (holonv1.Why, error) {
	now := x.cfg.Cache.Now()
	found := now.Find(k)
	if found == nil {
		return holonv1.Why{}, fmt.Errorf("%w: no service %s/%s", holonv1.ErrNotFound, k.Namespace, k.Name)
	}
	services, err := object.Typed[corev1.Service]([]cache.Object{*found})
	if err != nil {
		return holonv1.Why{}, err
	}
	all, err := object.Typed[discoveryv1.EndpointSlice](now.List(state.EndpointSlices, k.Namespace))
	if err != nil {
		return holonv1.Why{}, err
	}
	behind := slices.DeleteFunc(all, func(s *discoveryv1.EndpointSlice) bool { return s.Labels[discoveryv1.LabelServiceName] != k.Name })
	why := holonv1.Why{
		Kind: "Service", Namespace: k.Namespace, Name: k.Name, Node: x.cfg.Node, Majority: x.cfg.View().Majority,
		Standbys: []string{}, Slots: []holonv1.WhySlot{},
	}
	if !x.cfg.Traffic.HasDataPath() {
		why.Reasons = append(why.Reasons, "this node has no addresses and names for Services: only root can have them. 'kubectl port-forward' works")
	}
	for _, p := range x.cfg.Traffic.Problems() {
		if p.Ingress || p.Policy || p.Name != "" && (p.Namespace != k.Namespace || p.Name != k.Name) {
			continue
		}
		if !p.Overlay || services[0].Spec.ClusterIP == corev1.ClusterIPNone { // only those need the addresses of pods
			why.Reasons = append(why.Reasons, "this node cannot serve all of it: "+p.Text)
		}
	}
	why.Reasons = append(why.Reasons, whereItAnswers(services[0], x.cfg.Traffic.Service(k.Namespace, k.Name))...)
	why.Reasons = append(why.Reasons, whereItLeads(services[0], behind)...)
	why.Reasons = append(why.Reasons, whoHolds(now, k)...)
	why.Reasons = append(why.Reasons, x.policiesInTheWay(k)...)
	why.Reasons = append(why.Reasons, x.hiddenClients(k)...)
	if services[0].Spec.ClusterIP == corev1.ClusterIPNone {
		why.Reasons = append(why.Reasons, x.headlessObstacles(k)...)
	}
	why.Pods = podsBehind(services[0], behind, now.List(state.Pods, k.Namespace))
	if services[0].Spec.Selector != nil && len(why.Pods) == 0 {
		why.Reasons = append(why.Reasons, nobodyHas(services[0].Spec.Selector, now.List(state.Pods, k.Namespace)))
	}
	return why, nil
}

func (x *Explainer) headlessObstacles(k cache.Key) []string {
	s := x.cfg.Traffic.Service(k.Namespace, k.Name)
	p := x.cfg.Traffic.Policy()
	if s == nil || p == nil {
		return nil
	}
	return obstacles(s, p.Pods)
}

// obstacles says what stands between clients and the pods that the name of a headless Service stands for. Policies are explained
// port by port elsewhere, but a Compose service declares none.
func obstacles(s *network.Service, pods []network.Pod) (say []string) {
	for _, e := range s.Endpoints {
		if e.Far && !e.Routed {
			say = append(say, fmt.Sprintf("on this node its name leaves out %s: the pod network does not reach %s", e.Pod, e.Node))
		}
		at := slices.IndexFunc(pods, func(p network.Pod) bool { return p.Namespace == s.Namespace && p.Pod == e.Pod })
		if len(s.Ports) == 0 && at >= 0 && pods[at].Ingress.Isolated() {
			say = append(say, fmt.Sprintf("NetworkPolicy %s decides who may connect to %s", policy.List(pods[at].Ingress.By), e.Pod))
		}
	}
	return say
}

// whereItLeads says of each port how many endpoints it has.
func whereItLeads(s *corev1.Service, behind []*discoveryv1.EndpointSlice) (say []string) {
	if s.Spec.Type == corev1.ServiceTypeExternalName {
		return []string{"its name stands for " + s.Spec.ExternalName}
	}
	if s.Spec.Selector == nil {
		say = append(say, fmt.Sprintf("it has no selector, so it leads to the addresses in Endpoints %s, or in EndpointSlices with its label", s.Name))
	}
	at := s.Spec.ClusterIP
	if at == corev1.ClusterIPNone {
		at = "its name"
		if len(s.Spec.Ports) == 0 { // as that of a Compose service
			ready, rest := countEndpoints(behind)
			say = append(say, fmt.Sprintf("its name leads to %d endpoints, on every port%s", ready, notReady(rest)))
		}
	}
	for i := range s.Spec.Ports {
		p := &s.Spec.Ports[i]
		ready, rest := countEndpoints(slices.DeleteFunc(slices.Clone(behind), func(slice *discoveryv1.EndpointSlice) bool {
			return !slices.ContainsFunc(slice.Ports, func(o discoveryv1.EndpointPort) bool { return o.Name != nil && *o.Name == p.Name })
		}))
		text := fmt.Sprintf("%s port %d leads to %d endpoints%s", at, p.Port, ready, notReady(rest))
		if ready+rest == 0 && p.TargetPort.StrVal != "" {
			text += fmt.Sprintf(": no container has a port called %q", p.TargetPort.StrVal)
		}
		say = append(say, text)
	}
	return say
}

func countEndpoints(behind []*discoveryv1.EndpointSlice) (ready, rest int) {
	for _, slice := range behind {
		for _, e := range slice.Endpoints {
			if e.Conditions.Ready == nil || *e.Conditions.Ready {
				ready++
			} else {
				rest++
			}
		}
	}
	return ready, rest
}

func notReady(endpoints int) string {
	if endpoints == 0 {
		return ""
	}
	return fmt.Sprintf("; %d more are not ready", endpoints)
}

// podsBehind lists the pods that a Service selects, and why those that get nothing do not.
func podsBehind(s *corev1.Service, behind []*discoveryv1.EndpointSlice, pods []cache.Object) (lines []string) {
	ready := map[string]bool{}
	for _, slice := range behind {
		if len(slice.Ports) == 0 && s.Spec.ClusterIP != corev1.ClusterIPNone {
			continue // they have none of those that the Service leads to; the name of a headless one leads to every port
		}
		for _, e := range slice.Endpoints {
			if e.TargetRef != nil {
				ready[e.TargetRef.Name] = e.Conditions.Ready == nil || *e.Conditions.Ready
			}
		}
	}
	for _, pod := range pods {
		if len(s.Spec.Selector) == 0 || !labels.SelectorFromSet(s.Spec.Selector).Matches(object.Labels(pod)) {
			continue
		}
		status, _ := pod.Value()["status"].(map[string]any)
		spec, _ := pod.Value()["spec"].(map[string]any)
		node, _ := spec["nodeName"].(string)
		verdict := "gets connections"
		if !ready[pod.Name] {
			verdict = "gets none"
		}
		lines = append(lines, fmt.Sprintf("%s on %s %s: %s", pod.Name, orNone(node), verdict, runWords(status)))
	}
	return lines
}

// nobodyHas names the label that keeps all pods out, if it is one alone.
func nobodyHas(selector map[string]string, pods []cache.Object) string {
	for _, name := range slices.Sorted(maps.Keys(selector)) {
		has := func(o cache.Object) bool { return object.Labels(o)[name] == selector[name] }
		if !slices.ContainsFunc(pods, has) {
			return fmt.Sprintf("no pod of the namespace has the label %s=%s that it selects", name, selector[name])
		}
	}
	return "no pod of the namespace has all the labels that it selects: " + labels.Set(selector).String()
}
