package valid

import (
	"net/netip"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// The most that one EndpointSlice holds, as in Kubernetes.
const (
	sliceEndpointsMax = 1000
	slicePortsMax     = 100
	sliceAddressesMax = 100
)

// EndpointAddress reads the address of something behind a Service. Nodes connect to it on behalf of
// whoever connects to the Service, so it is none that means the node itself or its link.
func EndpointAddress(text string) (a netip.Addr, problem string) {
	a, err := netip.ParseAddr(text)
	a = a.Unmap()
	switch {
	case err != nil || a.Zone() != "":
		return netip.Addr{}, "must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)"
	case a.IsUnspecified():
		problem = "may not be unspecified (0.0.0.0 or ::)"
	case a.IsLoopback():
		problem = "may not be in the loopback range (127.0.0.0/8, ::1/128)"
	case a.IsLinkLocalUnicast():
		problem = "may not be in the link-local range (169.254.0.0/16, fe80::/10)"
	case a.IsMulticast():
		problem = "may not be in the multicast range (224.0.0.0/4, ff00::/8)"
	}
	return a, problem
}

// DefaultEndpoints completes Endpoints as Kubernetes does.
func DefaultEndpoints(e *corev1.Endpoints) {
	for i := range e.Subsets {
		for j := range e.Subsets[i].Ports {
			if p := &e.Subsets[i].Ports[j]; p.Protocol == "" {
				p.Protocol = corev1.ProtocolTCP
			}
		}
	}
}

// Endpoints says what is wrong with Endpoints.
func Endpoints(e *corev1.Endpoints) field.ErrorList {
	errs := append(validateMetadata(&e.ObjectMeta, true, apivalidation.NameIsDNSSubdomain), validateLeaseMode(e.Annotations)...)
	for i := range e.Subsets {
		s, at := &e.Subsets[i], field.NewPath("subsets").Index(i)
		if len(s.Addresses)+len(s.NotReadyAddresses) == 0 {
			errs = append(errs, field.Required(at, "must specify `addresses` or `notReadyAddresses`"))
		}
		for j := range s.Addresses {
			errs = append(errs, subsetAddress(&s.Addresses[j], at.Child("addresses").Index(j))...)
		}
		for j := range s.NotReadyAddresses {
			errs = append(errs, subsetAddress(&s.NotReadyAddresses[j], at.Child("notReadyAddresses").Index(j))...)
		}
		for j, p := range s.Ports {
			at := at.Child("ports").Index(j)
			if p.Name == "" && len(s.Ports) > 1 {
				errs = append(errs, field.Required(at.Child("name"), ""))
			}
			errs = append(errs, endpointPort(p.Name, p.Port, p.Protocol, at)...)
		}
	}
	return errs
}

func subsetAddress(a *corev1.EndpointAddress, at *field.Path) field.ErrorList {
	return append(endpointAddress(a.IP, at.Child("ip")), endpointNames(&a.Hostname, a.NodeName, at)...)
}

func endpointAddress(text string, at *field.Path) field.ErrorList {
	if _, problem := EndpointAddress(text); problem != "" {
		return field.ErrorList{field.Invalid(at, text, problem)}
	}
	return nil
}

func endpointNames(host, node *string, at *field.Path) (errs field.ErrorList) {
	if host := Deref(host); host != "" {
		errs = append(errs, invalids(at.Child("hostname"), host, validation.IsDNS1123Label(host))...)
	}
	if node != nil {
		errs = append(errs, invalids(at.Child("nodeName"), *node, apivalidation.NameIsDNSSubdomain(*node, false))...)
	}
	return errs
}

func endpointPort(name string, port int32, protocol corev1.Protocol, at *field.Path) (errs field.ErrorList) {
	if name != "" {
		errs = append(errs, invalids(at.Child("name"), name, validation.IsDNS1123Label(name))...)
	}
	errs = append(errs, invalids(at.Child("port"), port, validation.IsValidPortNum(int(port)))...)
	switch protocol {
	case corev1.ProtocolTCP, corev1.ProtocolUDP, corev1.ProtocolSCTP:
	default:
		errs = append(errs, field.NotSupported(at.Child("protocol"), protocol, []corev1.Protocol{corev1.ProtocolSCTP, corev1.ProtocolTCP, corev1.ProtocolUDP}))
	}
	return errs
}

// DefaultEndpointSlice completes an EndpointSlice as Kubernetes does.
func DefaultEndpointSlice(s *discoveryv1.EndpointSlice) {
	for i := range s.Ports {
		setDefault(&s.Ports[i].Name, "")
		setDefault(&s.Ports[i].Protocol, corev1.ProtocolTCP)
	}
}

// EndpointSlice says what is wrong with an EndpointSlice.
func EndpointSlice(s *discoveryv1.EndpointSlice) field.ErrorList {
	errs := validateMetadata(&s.ObjectMeta, true, apivalidation.NameIsDNSSubdomain)
	types := []discoveryv1.AddressType{discoveryv1.AddressTypeFQDN, discoveryv1.AddressTypeIPv4, discoveryv1.AddressTypeIPv6}
	switch s.AddressType {
	case types[0], types[1], types[2]:
	case "":
		errs = append(errs, field.Required(field.NewPath("addressType"), ""))
	default:
		errs = append(errs, field.NotSupported(field.NewPath("addressType"), s.AddressType, types))
	}
	list := field.NewPath("endpoints")
	if len(s.Endpoints) > sliceEndpointsMax {
		return append(errs, field.TooMany(list, len(s.Endpoints), sliceEndpointsMax))
	}
	for i := range s.Endpoints {
		e, at := &s.Endpoints[i], list.Index(i)
		switch n := len(e.Addresses); {
		case n == 0:
			errs = append(errs, field.Required(at.Child("addresses"), "must contain at least 1 address"))
		case n > sliceAddressesMax:
			errs = append(errs, field.TooMany(at.Child("addresses"), n, sliceAddressesMax))
		}
		for j, address := range e.Addresses {
			errs = append(errs, addressOf(s.AddressType, address, at.Child("addresses").Index(j))...)
		}
		errs = append(errs, endpointNames(e.Hostname, e.NodeName, at)...)
	}
	return append(errs, slicePorts(s.Ports)...)
}

func addressOf(kind discoveryv1.AddressType, text string, at *field.Path) field.ErrorList {
	if kind == discoveryv1.AddressTypeFQDN {
		return validation.IsFullyQualifiedDomainName(at, text)
	}
	a, problem := EndpointAddress(text)
	switch {
	case problem != "":
	case a.Is4() && kind == discoveryv1.AddressTypeIPv6:
		problem = "must be an IPv6 address"
	case !a.Is4() && kind == discoveryv1.AddressTypeIPv4:
		problem = "must be an IPv4 address"
	default:
		return nil
	}
	return field.ErrorList{field.Invalid(at, text, problem)}
}

func slicePorts(ports []discoveryv1.EndpointPort) (errs field.ErrorList) {
	list := field.NewPath("ports")
	if len(ports) > slicePortsMax {
		return field.ErrorList{field.TooMany(list, len(ports), slicePortsMax)}
	}
	names := map[string]bool{}
	for i, p := range ports {
		at, name := list.Index(i), Deref(p.Name)
		if names[name] {
			errs = append(errs, field.Duplicate(at.Child("name"), name))
		}
		names[name] = true
		number := int32(1) // one that is not given is any
		if p.Port != nil {
			number = *p.Port
		}
		errs = append(errs, endpointPort(name, number, Deref(p.Protocol), at)...)
	}
	return errs
}

// EndpointSliceUpdate says what may not change of an EndpointSlice.
func EndpointSliceUpdate(s, old *discoveryv1.EndpointSlice) field.ErrorList {
	return apivalidation.ValidateImmutableField(s.AddressType, old.AddressType, field.NewPath("addressType"))
}
