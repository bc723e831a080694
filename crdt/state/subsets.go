package state

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// subsetsMax is how many addresses Endpoints hold, as in Kubernetes.
const subsetsMax = 1000

// Selecting reports whether pods are behind the Service, and not what somebody wrote.
func (s *Service) Selecting() bool {
	return len(s.Spec.Selector) > 0 && s.Spec.Type != corev1.ServiceTypeExternalName
}

// EndpointsFace is the object that lists the endpoints of a Service under its name.
func EndpointsFace(s *Service, endpoints []Endpoint) (Key, map[string]any) {
	endpoints = slices.DeleteFunc(slices.Clone(endpoints), func(e Endpoint) bool {
		return e.Ending || len(e.Ports) > 0 && !slices.ContainsFunc(e.Ports, func(p int32) bool { return p != 0 })
	})
	slices.SortFunc(endpoints, func(a, b Endpoint) int {
		return cmp.Or(readyFirst(a.Ready, b.Ready), slices.Compare(a.Ports, b.Ports), a.Address.Compare(b.Address), cmp.Compare(a.Pod, b.Pod))
	})
	_, namespace, name := s.Key.Split()
	key := MakeKey(Endpoints, namespace, name)
	v := builtin.Of(key).AddMeta(key, DerivedUID("endpoints", string(s.Key), s.UID.String()).String(), map[string]any{})
	meta := object(v, "metadata")
	stored, _ := s.Object["metadata"].(map[string]any)
	if born := stored["creationTimestamp"]; born != nil {
		meta["creationTimestamp"] = born
	}
	if own, _ := stored["labels"].(map[string]any); len(own) > 0 || s.Spec.ClusterIP == corev1.ClusterIPNone {
		of := map[string]any{}
		for k, value := range own {
			of[k] = value
		}
		if s.Spec.ClusterIP == corev1.ClusterIPNone {
			of[corev1.IsHeadlessService] = ""
		}
		meta["labels"] = of
	}
	if len(endpoints) > subsetsMax {
		endpoints = endpoints[:subsetsMax]
		meta["annotations"] = map[string]any{corev1.EndpointsOverCapacity: "truncated"}
	}
	if subsets := s.subsets(namespace, endpoints); len(subsets) > 0 {
		v["subsets"] = subsets
	}
	return key, v
}

func readyFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// subsets are endpoints by their ports. Those that are alike in ports and readiness must be next to each other.
func (s *Service) subsets(namespace string, endpoints []Endpoint) (list []any) {
	var ports [][]int32
	for len(endpoints) > 0 {
		e := &endpoints[0]
		at := slices.IndexFunc(ports, func(p []int32) bool { return slices.Equal(p, e.Ports) })
		if at < 0 {
			at = len(ports)
			ports = append(ports, e.Ports)
			subset := map[string]any{}
			if shown := s.portsOf(e); len(shown) > 0 {
				subset["ports"] = shown
			}
			list = append(list, subset)
		}
		var addresses []any
		for ; len(endpoints) > 0 && endpoints[0].Ready == e.Ready && slices.Equal(endpoints[0].Ports, e.Ports); endpoints = endpoints[1:] {
			addresses = append(addresses, endpoints[0].entries(namespace).inSubset)
		}
		field := "notReadyAddresses"
		if e.Ready {
			field = "addresses"
		}
		list[at].(map[string]any)[field] = addresses
	}
	return list
}

// describe adds to what is shown of an endpoint whose it is.
func (e *Endpoint) describe(shown map[string]any, namespace string) {
	if e.Node != "" {
		shown["nodeName"] = e.Node
	}
	if e.Pod != "" {
		shown["targetRef"] = map[string]any{"kind": "Pod", "namespace": namespace, "name": e.Pod, "uid": e.UID}
	}
	if e.Host != "" {
		shown["hostname"] = e.Host
	}
}

// portsOf are the ports of an endpoint by the names that the Service has for them.
func (s *Service) portsOf(e *Endpoint) (ports []any) {
	for i, number := range e.Ports {
		if p := &s.Spec.Ports[i]; number != 0 {
			ports = append(ports, map[string]any{"name": p.Name, "port": int64(number), "protocol": string(cmp.Or(p.Protocol, corev1.ProtocolTCP))})
		}
	}
	return ports
}
