package state

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"

	"holon/crdt"
)

// Endpoint is one pod behind a Service.
type Endpoint struct {
	Pod, UID, Node string
	Host           string // its name below that of the Service, if its pod asks for one
	Address        netip.Addr
	Ready, Ending  bool
	// Ports are the pod's, in the order of the Service's; 0: it has none of that name.
	Ports []int32
	Slot  SlotIndex // of the pod in its workload

	faces *endpointFaces // see Freeze
}

// endpointFaces are the entries of an endpoint in an EndpointSlice and in Endpoints; nil: not made yet.
type endpointFaces struct{ inSlice, inSubset map[string]any }

// Freeze says that the endpoint will not change any more, so that its entries are made once and shared by all objects that list it.
func (e *Endpoint) Freeze() { e.faces = &endpointFaces{} }

func (e *Endpoint) entries(namespace string) *endpointFaces {
	f := e.faces
	if f == nil {
		f = &endpointFaces{}
	}
	if f.inSlice == nil {
		address := e.Address.String()
		f.inSubset = map[string]any{"ip": address}
		f.inSlice = map[string]any{
			"addresses":  []any{address},
			"conditions": map[string]any{"ready": e.Ready, "serving": e.Ready, "terminating": e.Ending},
		}
		e.describe(f.inSubset, namespace)
		e.describe(f.inSlice, namespace)
	}
	return f
}

// Equal reports whether two endpoints are shown alike.
func (e *Endpoint) Equal(o *Endpoint) bool {
	return e.Pod == o.Pod && e.UID == o.UID && e.Node == o.Node && e.Host == o.Host && e.Address == o.Address &&
		e.Ready == o.Ready && e.Ending == o.Ending && slices.Equal(e.Ports, o.Ports)
}

// Endpoint is what a pod is to the Service; false if it is not behind it or cannot be
// reached: it has no address yet, or has ended.
func (s *Service) Endpoint(p *PodFace) (e Endpoint, is bool) {
	if p.Status == nil || p.Template == nil || p.Status.Phase == Succeeded || p.Status.Phase == Failed || !s.Selects(p.LabelSet()) {
		return e, false
	}
	address, err := netip.ParseAddr(p.Status.IP)
	if err != nil {
		return e, false
	}
	e = Endpoint{
		Pod: p.Name, UID: p.UID, Node: p.Node, Address: address, Ending: p.Status.Stopping, Slot: p.Slot.Index,
		// A replacement of a lost pod may bear its name, so that one is not published even where all are.
		Ready: (p.Status.Ready && !p.Status.Stopping || s.Spec.PublishNotReadyAddresses) && !p.NodeLost,
	}
	e.Host = p.hostBelow(s.Key)
	for i := range s.Spec.Ports {
		e.Ports = append(e.Ports, targetPort(&s.Spec.Ports[i], &p.Template.Spec))
	}
	return e, true
}

// hostBelow is the name of the pod below that of a Service: a StatefulSet's pods have one below the
// Service that governs it, others if their template says so; empty: it has none.
func (p *PodFace) hostBelow(service Key) string {
	_, _, name := service.Split()
	switch {
	case p.Workload.Set() && p.Workload.Governor == name:
		return p.Name
	case p.Template.Spec.Subdomain == name:
		return p.Template.Spec.Hostname
	}
	return ""
}

func targetPort(port *corev1.ServicePort, spec *corev1.PodSpec) int32 {
	if port.TargetPort.Type == intstr.Int {
		return cmp.Or(port.TargetPort.IntVal, port.Port)
	}
	for _, c := range Serving(spec) {
		for _, p := range c.Ports {
			if p.Name == port.TargetPort.StrVal && cmp.Or(p.Protocol, corev1.ProtocolTCP) == cmp.Or(port.Protocol, corev1.ProtocolTCP) {
				return p.ContainerPort
			}
		}
	}
	return 0
}

// LabelSet is the labels that Value shows. The pod must have a Template.
func (p *PodFace) LabelSet() labels.Set {
	all := map[string]any{}
	merge(all, p.Template.Labels)
	merge(all, p.Labels)
	p.owned(map[string]any{}, all, map[string]any{})
	p.Amendment.mark(map[string]any{}, all, map[string]any{})
	set := labels.Set{}
	for k, v := range all {
		set[k], _ = v.(string)
	}
	return set
}

// sliceMax is how many endpoints one EndpointSlice holds, as the API allows.
const sliceMax = 1000

// EndpointSlices are the objects that list the endpoints of the Service, by key. Those of
// one object have addresses of one family and the same ports.
func (s *Service) EndpointSlices(endpoints []Endpoint) map[Key]map[string]any {
	endpoints = slices.Clone(endpoints)
	slices.SortFunc(endpoints, func(a, b Endpoint) int {
		return cmp.Or(cmp.Compare(a.Address.BitLen(), b.Address.BitLen()), slices.Compare(a.Ports, b.Ports), cmp.Compare(a.Pod, b.Pod))
	})
	shown := map[Key]map[string]any{}
	_, namespace, name := s.Key.Split()
	for len(endpoints) > 0 || len(shown) == 0 && s.Selecting() { // an empty one says that no pod matches
		n := 0
		for n < min(len(endpoints), sliceMax) && endpoints[n].Address.BitLen() == endpoints[0].Address.BitLen() && slices.Equal(endpoints[n].Ports, endpoints[0].Ports) {
			n++
		}
		uid := DerivedUID("endpointslice", string(s.Key), fmt.Sprint(len(shown))).String()
		key := MakeKey(EndpointSlices, namespace, name+"-"+uid[:5])
		shown[key] = s.slice(key, uid, endpoints[:n])
		endpoints = endpoints[n:]
	}
	return shown
}

func (s *Service) slice(key Key, uid string, endpoints []Endpoint) map[string]any {
	_, namespace, service := s.Key.Split()
	family, ports := discoveryv1.AddressTypeIPv4, []any{}
	if len(endpoints) > 0 {
		if ports = s.portsOf(&endpoints[0]); endpoints[0].Address.Is6() {
			family = discoveryv1.AddressTypeIPv6
		}
	}
	list := make([]any, len(endpoints))
	for i := range endpoints {
		list[i] = endpoints[i].entries(namespace).inSlice
	}
	v := builtin.Of(key).AddMeta(key, uid, map[string]any{"addressType": string(family), "endpoints": list, "ports": ports})
	meta := object(v, "metadata")
	meta["labels"] = map[string]any{discoveryv1.LabelServiceName: service, discoveryv1.LabelManagedBy: SlicesBy}
	meta["generateName"] = service + "-"
	if s.UID != (crdt.UID{}) { // that of the API is given
		meta["ownerReferences"] = ownerRef("v1", "Service", service, s.UID.String())
	}
	if stored, ok := s.Object["metadata"].(map[string]any); ok {
		meta["creationTimestamp"] = stored["creationTimestamp"]
	}
	return v
}
