package state

import (
	"cmp"
	"net/netip"
	"slices"

	networkingv1 "k8s.io/api/networking/v1"
)

// ServiceGrant is the hidden register of a Service's Grant.
const ServiceGrant = "#granted"

// Grant is where a Service may answer clients outside the cluster. It names the ports too, so that an edit of the Service
// cannot take one that another Service has there.
type Grant struct {
	// Addresses are its floating addresses as a LoadBalancer, and External those of spec.externalIPs that it has got.
	Addresses []netip.Addr `json:"addresses,omitempty"`
	External  []netip.Addr `json:"external,omitempty"`
	// OnNodes is set if it answers on the nodes' own addresses, for want of a floating one.
	OnNodes bool `json:"onNodes,omitempty"`
	// Ports are sorted, and spelt as PortName does.
	Ports []string `json:"ports,omitempty"`
	// Follows names the pods that the holder of its addresses has to follow, with externalTrafficPolicy Local.
	Follows string `json:"follows,omitempty"`
}

// Floating lists all of its floating addresses, sorted.
func (g *Grant) Floating() []netip.Addr {
	all := slices.Concat(g.Addresses, g.External)
	slices.SortFunc(all, netip.Addr.Compare)
	return slices.Compact(all)
}

// Empty reports whether it has no place at all.
func (g *Grant) Empty() bool { return len(g.Addresses)+len(g.External) == 0 && !g.OnNodes }

// Equal reports whether two grants are the same.
func (g *Grant) Equal(o *Grant) bool {
	return slices.Equal(g.Addresses, o.Addresses) && slices.Equal(g.External, o.External) && g.OnNodes == o.OnNodes &&
		slices.Equal(g.Ports, o.Ports) && g.Follows == o.Follows
}

// The conditions by which a Service says whether it has got what it asks for, and why not.
const (
	LoadBalancerAssigned = "LoadBalancerAssigned"
	ExternalIPsAssigned  = "ExternalIPsAssigned"
)

// Verdict is one of those conditions. Without a Reason it does not apply to the Service.
type Verdict struct {
	Met             bool
	Reason, Message string
}

// Outside is what the status of a Service says of where it answers outside the cluster.
type Outside struct {
	Addresses          []string // for status.loadBalancer
	Balancer, External Verdict
}

// AddTo puts it into a ServiceFace. Without addresses, what another controller has written to status.loadBalancer stays.
func (o *Outside) AddTo(face map[string]any) {
	status := object(face, "status")
	if len(o.Addresses) > 0 {
		var points []any
		for _, ip := range o.Addresses {
			points = append(points, map[string]any{"ip": ip, "ipMode": "VIP"})
		}
		status["loadBalancer"] = map[string]any{"ingress": points}
	}
	for i, v := range []Verdict{o.Balancer, o.External} {
		if list, _ := status["conditions"].([]any); v.Reason != "" {
			c := condition([]string{LoadBalancerAssigned, ExternalIPsAssigned}[i], v.Met, v.Reason, v.Message)
			// Generated clients refuse a condition of a Service without a time, and no other is the same on all nodes.
			created, _ := object(face, "metadata")["creationTimestamp"].(string)
			c["lastTransitionTime"] = cmp.Or(created, "1970-01-01T00:00:00Z")
			status["conditions"] = append(list, c)
		}
	}
}

// WithheldMax bounds the Services that a node reports as withheld.
const WithheldMax = 64

// Balancing is what a node says about answering for LoadBalancer Services on its own addresses.
type Balancing struct {
	// Able is false for a node without a data path, and for an older one.
	Able bool `cbor:"1,keyasint,omitempty"`
	// Web are its ports for Ingresses, if these are not 80 and 443.
	Web []uint16 `cbor:"2,keyasint,omitempty"`
	// Withheld are the Services, as NAMESPACE/NAME, for which it does not answer because its host uses one of their ports.
	Withheld []string `cbor:"3,keyasint,omitempty"`
}

func (b *Balancing) bounded() bool { return len(b.Web) <= 2 && len(b.Withheld) <= WithheldMax }

// IngressAddresses are the floating addresses whose web ports are kept for Ingresses: the first of each family in each pool.
// Pools with autoAssign false count only if there is no other, so that an administrator can set one aside for another proxy.
func IngressAddresses(pools []*Pool) (kept []netip.Addr) {
	automatic := slices.ContainsFunc(pools, func(p *Pool) bool { return p.AutoAssign })
	for _, p := range pools {
		for _, family := range []func(netip.Addr) bool{netip.Addr.Is4, netip.Addr.Is6} {
			if at := slices.IndexFunc(p.Addresses, family); at >= 0 && p.AutoAssign == automatic {
				kept = append(kept, p.Addresses[at])
			}
		}
	}
	return kept
}

// IngressController is what an IngressClass names whose Ingresses holon serves.
const IngressController = "holon.dev/ingress"

// IngressClassAnnotation is where an Ingress named its class before there was a field for it.
const IngressClassAnnotation = "kubernetes.io/ingress.class"

// IngressClassOf is the class that an Ingress names.
func IngressClassOf(o *networkingv1.Ingress) string {
	if name := o.Spec.IngressClassName; name != nil {
		return *name
	}
	return o.Annotations[IngressClassAnnotation]
}

// ServesIngress reports whether holon serves the Ingresses of a class, and whether the class is known at all.
// The classes holon and nginx, which public charts name, need no object.
func ServesIngress(classes []*networkingv1.IngressClass, name string) (ours, known bool) {
	for _, class := range classes {
		if class.Name == name || name == "" && class.Annotations[networkingv1.AnnotationIsDefaultIngressClass] == "true" {
			return class.Spec.Controller == IngressController, true
		}
	}
	ours = name == "" || name == "holon" || name == "nginx"
	return ours, ours
}
