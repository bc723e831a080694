package convert

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"

	"holon/crdt/state/valid"
)

// This file publishes ports on a floating address. They become a LoadBalancer Service, and take no port of a node.

const (
	// AddressAnnotation remembers --address on the project's record.
	AddressAnnotation = "compose.holon.dev/address"
	// NoAddress, in place of an address, publishes ports on the container's node.
	NoAddress = "none"

	addressKey       = "address"
	clientAddressKey = "client-address"
)

// ParseAddress reads a floating address, or NoAddress, which gives the zero value.
func ParseAddress(text string) (netip.Addr, error) {
	a, err := netip.ParseAddr(text)
	if text != NoAddress && (err != nil || a.Zone() != "" || a.IsUnspecified()) {
		return netip.Addr{}, fmt.Errorf("%q is neither an address, such as 192.168.1.240, nor %s", text, NoAddress)
	}
	return a.Unmap(), nil
}

func setting(all types.Extensions, key string) (text string, set bool) {
	settings, _ := all[extension].(map[string]any)
	value, set := settings[key]
	return annotationText(value), set
}

// reviewAddress checks the x-holon at the top of the file. Other keys there may be anchors, so they only get a warning.
func (c *converter) reviewAddress() {
	settings, _ := c.project.Extensions[extension].(map[string]any)
	for _, key := range sortedKeys(settings) {
		path, text := []string{extension, key}, annotationText(settings[key])
		switch _, err := ParseAddress(text); {
		case key != addressKey:
			c.note(Note{Path: path, Text: "ignored: at the top of the file, holon knows only " + addressKey})
		case err != nil:
			c.note(Note{Path: path, Text: err.Error(), Fatal: true})
		case c.Address != "" && c.Address != text:
			c.note(Note{Path: path, Text: "this counts, not --address " + c.Address + "; 'holon compose up --address none' forgets that"})
		}
	}
}

// addressOf is where a service publishes its ports; zero: on its node.
func (c *converter) addressOf(service string) netip.Addr {
	own, _ := setting(c.all[service].Extensions, addressKey)
	top, _ := setting(c.project.Extensions, addressKey)
	a, _ := ParseAddress(cmp.Or(own, top, c.Address, NoAddress)) // each is checked where it is read
	return a
}

// floats reports whether a published port goes to a floating address. One that names another address, such as 127.0.0.1, does not.
func floats(p *types.ServicePortConfig, at netip.Addr) bool {
	named, _ := netip.ParseAddr(cmp.Or(p.HostIP, "0.0.0.0"))
	return at.IsValid() && (named.IsUnspecified() || named == at) && protocolOf(p.Protocol) != corev1.ProtocolSCTP
}

// floatingPorts lists the ports of a service at its floating address.
func (c *converter) floatingPorts(service string) (ports []corev1.ServicePort) {
	at, seen := c.addressOf(service), map[string]bool{}
	if !slices.Contains([]string{"", "bridge", "default"}, c.all[service].NetworkMode) || c.leftOut(service) != "" {
		return nil
	}
	for _, p := range c.all[service].Ports {
		first, _, _ := strings.Cut(p.Published, "-")
		number, err := strconv.ParseUint(first, 10, 16)
		name := fmt.Sprintf("%s-%d", strings.ToLower(p.Protocol), number)
		if key := fmt.Sprint(name, ":", p.Target); err == nil && number != 0 && floats(&p, at) && !seen[key] {
			seen[key] = true
			ports = append(ports, corev1.ServicePort{
				Name: name, Protocol: protocolOf(p.Protocol), Port: int32(number), TargetPort: intstr.FromInt32(clamp(p.Target)),
			})
		}
	}
	return ports
}

// float adds the LoadBalancer Service of a service that has ports at a floating address.
func (s *service) float() {
	ports, at := s.c.floatingPorts(s.Name), s.c.addressOf(s.Name)
	if text, set := setting(s.Extensions, addressKey); set {
		if _, err := ParseAddress(text); err != nil {
			s.refuse(extension+"."+addressKey, "", "%v", err)
		} else if at.IsValid() && len(ports) == 0 {
			s.warn(extension+"."+addressKey, "", "ignored: it publishes no port there")
		}
	}
	switch text, set := setting(s.Extensions, clientAddressKey); {
	case set && text != "true" && text != "false":
		s.refuse(extension+"."+clientAddressKey, "", "must be true or false")
	case set && len(ports) == 0:
		s.warn(extension+"."+clientAddressKey, "", "ignored: it publishes no port on a floating address")
	}
	if len(ports) == 0 {
		return
	}
	name, owner := Name(s.Name+"-published"), s.Name+"/ports" // no service has that name, so no alias takes this one
	if other := s.c.owners[name]; other != "" && other != owner {
		s.refuse("ports", "", "their Service would be called %s, which is a name of %s; rename that", name, other)
	}
	s.c.owners[name] = owner
	spec := corev1.ServiceSpec{
		Type: corev1.ServiceTypeLoadBalancer, LoadBalancerIP: at.String(), AllocateLoadBalancerNodePorts: new(false),
		Selector: s.labels(), Ports: ports, ExternalTrafficPolicy: corev1.ServiceExternalTrafficPolicyCluster,
		// As with Docker, a health check does not close the ports of the only container.
		PublishNotReadyAddresses: !s.c.replicated(s.Name) && valid.Deref(valid.Deref(s.Deploy).UpdateConfig).Order != "start-first",
	}
	if s.followed(at) {
		spec.ExternalTrafficPolicy = corev1.ServiceExternalTrafficPolicyLocal
	}
	s.add("Service", &corev1.Service{ObjectMeta: s.meta(name), Spec: spec})
}

// followed reports whether the address is to follow this service's containers, which then see the addresses of their clients.
// An address can follow one service only. Unless the file says which, that is the one it follows now, or the only one there is.
func (s *service) followed(at netip.Addr) bool {
	c := s.c
	rivals := slices.DeleteFunc(sortedKeys(c.all), func(name string) bool {
		return name == s.Name || c.addressOf(name) != at || len(c.floatingPorts(name)) == 0
	})
	asks := func(name string) bool {
		text, _ := setting(c.all[name].Extensions, clientAddressKey)
		return text == "true"
	}
	rival := slices.IndexFunc(rivals, asks)
	if _, set := setting(s.Extensions, clientAddressKey); set {
		if asks(s.Name) && rival >= 0 {
			s.refuse(extension+"."+clientAddressKey, "", "%s asks for that too, and %s can follow only one service; give one of them another address",
				rivals[rival], at)
		}
		return asks(s.Name)
	}
	const silence = "client-address: false in its x-holon ends this warning"
	switch other := c.Cluster.followedAt(at, s.meta("")); {
	case rival >= 0:
	case c.follows(s.Name, at) && s.GetScale() > 1:
		s.warn("ports", "", "its containers no longer see their clients' addresses, because connections to %s are now spread over all of them", at)
	case s.GetScale() > 1, slices.ContainsFunc(rivals, func(name string) bool { return c.follows(name, at) }):
	case c.follows(s.Name, at):
		return true
	case other != "":
		s.warn("ports", "", "it does not see its clients' addresses, because %s follows the Service %s; %s", at, other, silence)
	case len(rivals) > 0:
		s.warn("ports", "", "it does not see its clients' addresses; set client-address: true in the x-holon of one service at %s, or %s", at, silence)
	default:
		return true
	}
	return false
}

// follows reports whether an address follows a service of the project now.
func (c *converter) follows(service string, at netip.Addr) bool {
	return slices.ContainsFunc(c.Cluster.Live.Of(service).Balancers(), func(b *corev1.Service) bool { return isFollowedAt(b, at) })
}

func isFollowedAt(s *corev1.Service, at netip.Addr) bool {
	return s.Spec.ExternalTrafficPolicy == corev1.ServiceExternalTrafficPolicyLocal &&
		slices.ContainsFunc(s.Status.LoadBalancer.Ingress, func(i corev1.LoadBalancerIngress) bool { return i.IP == at.String() })
}

// followedAt names a Service outside the project whose pods an address follows; empty if there is none.
func (k *Cluster) followedAt(at netip.Addr, own metav1.ObjectMeta) string {
	for i := range k.Services {
		s := &k.Services[i]
		if isFollowedAt(s, at) && (s.Namespace != own.Namespace || s.Labels[ProjectLabel] != own.Labels[ProjectLabel]) {
			return s.Namespace + "/" + s.Name
		}
	}
	return ""
}

// OnlyBalancers selects the Services that publish ports on a floating address.
func (l Live) OnlyBalancers() Live {
	return l.ofKind("Service").where(func(o *unstructured.Unstructured) bool {
		kind, _, _ := unstructured.NestedString(o.Object, "spec", "type")
		return kind == string(corev1.ServiceTypeLoadBalancer)
	})
}

// Balancers is OnlyBalancers, decoded.
func (l Live) Balancers() (all []*corev1.Service) {
	for _, o := range l.OnlyBalancers() {
		s := &corev1.Service{}
		_ = runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, s) // it has passed validation
		all = append(all, s)
	}
	return all
}
