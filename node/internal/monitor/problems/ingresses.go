package problems

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/labels"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/api/view"
	"holon/node/ingress"
	"holon/node/internal/shell/object"
	"holon/node/network"
)

// applyPatience is how long objects may not fit together, since they are applied one by one.
const applyPatience = 30 * time.Second

var ingressSteps = map[string]string{
	ingress.NoBackend: "Create the Service or its pods, or correct the name, the port or the selector.",
	ingress.Refused:   "Remove that annotation, and protect the application in another way.",
	ingress.Shared:    "If that is meant, name the other namespace in the annotation holon.dev/share-hosts of the older Ingress. If not, remove the younger one's rule.",
	ingress.Taken:     "Remove the rule from one of the two Ingresses.",
}

// ingresses has one problem for each Ingress that does not serve what it says. One whose pods are down is their workload's
// problem, and one whose workload is scaled to zero is none.
func ingresses(in *Input) (list []view.Problem) {
	faults, dead := map[cache.Key][]ingress.Problem{}, map[cache.Key]bool{}
	for _, f := range in.IngressFaults {
		if key := ingressKey(f.Namespace, f.Name); f.Reason != ingress.NoEffect { // charts are full of annotations for other controllers
			faults[key], dead[key] = append(faults[key], f), dead[key] || f.Reason == ingress.Refused
		}
	}
	voids := map[backend]string{}
	for i := range in.Ingresses {
		served := &in.Ingresses[i]
		key, broken := ingressKey(served.Namespace, served.Name), 0
		for j := range served.Rules {
			r := &served.Rules[j]
			why := r.Trouble
			if to, is := backendOf(served, r); is {
				if _, known := voids[to]; !known {
					voids[to] = in.void(to)
				}
				if why = voids[to]; why != "" {
					faults[key] = append(faults[key], ingress.Problem{Reason: ingress.NoBackend, Text: why})
				}
			}
			if why != "" {
				broken++
			}
		}
		dead[key] = dead[key] || broken > 0 && broken == len(served.Rules)
	}
	for key, all := range faults {
		if id := idOf(key); in.lasted(id, applyPatience) {
			list = append(list, ofIngress(key, all, dead[key]))
		}
	}
	return list
}

func ingressKey(namespace, name string) cache.Key {
	return cache.Key{Resource: state.Ingresses, Namespace: namespace, Name: name}
}

func ofIngress(key cache.Key, faults []ingress.Problem, dead bool) view.Problem {
	first := faults[max(0, slices.IndexFunc(faults, func(f ingress.Problem) bool { return f.Reason == ingress.Refused || f.Reason == ingress.NoBackend }))]
	name := "Ingress " + key.Namespace + "/" + key.Name
	p := view.Problem{
		ID: idOf(key), Severity: view.Warning, Reason: first.Reason, Object: view.RefOf(key), Summary: name + " is only partly served",
		Cause: sentence(quote(first.Text)), Next: cmp.Or(ingressSteps[first.Reason], "Correct the Ingress, or delete it."),
		Command: command(key.Namespace, "why", "ingress/"+key.Name),
	}
	switch {
	case dead:
		p.Severity, p.Summary = view.Critical, name+" answers every request with an error"
	case first.Reason == ingress.Ignored:
		p.Summary = name + " is not served"
	case first.Reason == ingress.Shared:
		p.Summary = name + " shares a host with another namespace"
	}
	return p
}

// backend is a port of a Service.
type backend struct {
	service cache.Key
	port    int32
}

func backendOf(i *network.Ingress, r *network.HTTPRule) (to backend, is bool) {
	to = backend{cache.Key{Resource: state.Services, Namespace: cmp.Or(r.Alias[0], i.Namespace), Name: cmp.Or(r.Alias[1], r.Service)}, r.Port}
	return to, r.Service != "" && r.Trouble == "" && r.External == "" && i.Options.Redirect == "" && !strings.Contains(i.Options.Rewrite, "://")
}

// void says why no pod can ever answer at a backend; empty if one does or may.
func (in *Input) void(to backend) string {
	var s corev1.Service
	if o := in.Cache.Find(to.service); o == nil || kinds.IntoGo(o.Value(), &s) != nil {
		return "" // the compiler says so
	}
	at := slices.IndexFunc(s.Spec.Ports, func(p corev1.ServicePort) bool { return p.Port == to.port })
	if at < 0 || in.hasEndpoints(to.service, s.Spec.Ports[at].Name) {
		return ""
	}
	if len(s.Spec.Selector) == 0 {
		return "the Service " + to.service.Name + " has neither a selector nor endpoints"
	}
	target, selector, selects := s.Spec.Ports[at].TargetPort.StrVal, labels.SelectorFromSet(s.Spec.Selector), false
	for _, resource := range slices.Concat(workloadResources[:], []string{state.Pods}) {
		for _, o := range in.Cache.List(resource, to.service.Namespace) {
			value := o.Value()
			if resource != state.Pods {
				spec, _ := value["spec"].(map[string]any)
				value, _ = spec["template"].(map[string]any)
			}
			if !selector.Matches(labelsOf(value)) {
				continue
			}
			if selects = true; target == "" || hasPort(value, target) {
				return ""
			}
		}
	}
	if selects {
		return fmt.Sprintf("no pod of the Service %s has a port named %s", to.service.Name, target)
	}
	return fmt.Sprintf("the Service %s selects %s, and no workload has pods with those labels", to.service.Name, selector)
}

// hasEndpoints counts also those that are not ready, and the slices that users have written.
func (in *Input) hasEndpoints(service cache.Key, port string) bool {
	serves := func(of map[string]any) bool {
		return slices.ContainsFunc(object.List(of["ports"]), func(p map[string]any) bool {
			name, _ := p["name"].(string)
			return name == port
		})
	}
	if o := in.Cache.Find(cache.Key{Resource: state.Endpoints, Namespace: service.Namespace, Name: service.Name}); o != nil &&
		slices.ContainsFunc(object.List(o.Value()["subsets"]), serves) {
		return true
	}
	return slices.ContainsFunc(in.Cache.List(state.EndpointSlices, service.Namespace), func(o cache.Object) bool {
		value := o.Value()
		return labelsOf(value)[discoveryv1.LabelServiceName] == service.Name && len(object.List(value["endpoints"])) > 0 && serves(value)
	})
}

func labelsOf(value map[string]any) labels.Set {
	set := labels.Set{}
	for key, text := range cache.MetaMap(value, "labels") {
		set[key], _ = text.(string)
	}
	return set
}

func hasPort(pod map[string]any, name string) bool {
	spec, _ := pod["spec"].(map[string]any)
	return slices.ContainsFunc(slices.Concat(object.List(spec["containers"]), object.List(spec["initContainers"])), func(c map[string]any) bool {
		return slices.ContainsFunc(object.List(c["ports"]), func(p map[string]any) bool { return p["name"] == name })
	})
}

// ordered reports whether a trouble only says that an Ingress lacks a certificate which is being ordered.
func (in *Input) ordered(t *state.Trouble) bool {
	return t.Reason == "IngressNotServed" && slices.ContainsFunc(in.Orders, func(o Order) bool {
		return o.Lack != "" && o.Namespace == object.APIKey(t.About).Namespace && strings.HasPrefix(t.Text, "Secret "+o.Secret+": ")
	})
}
