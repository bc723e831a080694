package ingress

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state/defaults"
	"holon/node/names"
	"holon/node/network"
)

// Services finds a Service; nil: there is none.
type Services func(namespace, name string) *corev1.Service

// aliasesMax bounds a chain of ExternalName Services.
const aliasesMax = 8

// resolve finds the port that a rule means, and follows ExternalName Services. It returns what keeps the rule from being served.
func (find Services) resolve(namespace string, r *network.HTTPRule) (trouble string) {
	s := find(namespace, r.Service)
	if s == nil {
		return fmt.Sprintf("there is no Service %s", r.Service)
	}
	p := portOf(s, r.Port, r.PortName)
	switch alias := s.Spec.Type == corev1.ServiceTypeExternalName; {
	case p != nil && alias:
		r.Port = cmp.Or(p.TargetPort.IntVal, p.Port)
	case p != nil:
		r.Port = p.Port
		return ""
	case !alias || r.Port == 0: // an ExternalName needs no list of ports
		return lacksPort(s, cmp.Or(r.PortName, fmt.Sprint(r.Port)))
	}
	for range aliasesMax {
		name := strings.ToLower(strings.TrimSuffix(s.Spec.ExternalName, "."))
		standsFor := fmt.Sprintf("the Service %s stands for %s", r.Service, name)
		next, inCluster := find.named(name)
		switch a, err := netip.ParseAddr(name); {
		case name == "localhost" || strings.HasSuffix(name, ".localhost") || err == nil && hostOnly(a):
			return standsFor + ", and an Ingress never leads to a node's loopback or link-local addresses"
		case !inCluster:
			r.External = name
			return ""
		case next == nil:
			return standsFor + ", which is not the name of a Service"
		case next.Spec.Type == corev1.ServiceTypeExternalName:
			s = next
			continue
		}
		if p = portOf(next, r.Port, ""); p == nil {
			return standsFor + ", but " + lacksPort(next, fmt.Sprint(r.Port))
		}
		r.Alias, r.Port = [2]string{next.Namespace, next.Name}, p.Port
		return ""
	}
	return fmt.Sprintf("the Service %s is an ExternalName that leads in a circle", r.Service)
}

// named finds the Service of a DNS name, in the short forms too that a pod's search list completes.
func (find Services) named(name string) (s *corev1.Service, inCluster bool) {
	short := strings.TrimSuffix(strings.TrimSuffix(name, "."+names.Zone), ".svc")
	if labels := strings.Split(short, "."); len(labels) == 2 {
		s = find(labels[1], labels[0])
	}
	return s, s != nil || short != name
}

// portOf finds a TCP port by number or name. Like ingress-nginx, it also accepts those of the pods.
// The service of a Compose project has all numbers.
func portOf(s *corev1.Service, number int32, name string) *corev1.ServicePort {
	if name == "" && len(s.Spec.Ports) == 0 && s.Spec.ClusterIP == corev1.ClusterIPNone && s.Labels[defaults.ProjectLabel] != "" {
		return &corev1.ServicePort{Port: number}
	}
	for _, meant := range []func(p *corev1.ServicePort) bool{
		func(p *corev1.ServicePort) bool {
			return name == "" && p.Port == number || name != "" && p.Name == name
		},
		func(p *corev1.ServicePort) bool { return p.TargetPort.String() == cmp.Or(name, fmt.Sprint(number)) },
	} {
		if i := slices.IndexFunc(s.Spec.Ports, func(p corev1.ServicePort) bool { return isTCP(&p) && meant(&p) }); i >= 0 {
			return &s.Spec.Ports[i]
		}
	}
	return nil
}

func isTCP(p *corev1.ServicePort) bool { return p.Protocol == "" || p.Protocol == corev1.ProtocolTCP }

func lacksPort(s *corev1.Service, port string) string {
	var has []string
	for i := range s.Spec.Ports {
		if p := &s.Spec.Ports[i]; isTCP(p) {
			has = append(has, strings.TrimSuffix(fmt.Sprintf("%d (%s)", p.Port, p.Name), " ()"))
		}
	}
	return fmt.Sprintf("the Service %s has no TCP port %s; it has %s", s.Name, port, cmp.Or(strings.Join(has, ", "), "none"))
}

// hostOnly addresses are meant for the programs of a host, not for whoever may write an Ingress.
func hostOnly(a netip.Addr) bool {
	a = a.Unmap()
	return a.IsLoopback() || a.IsUnspecified() || a.IsLinkLocalUnicast()
}
