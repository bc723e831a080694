package valid

import (
	"net/netip"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	metavalidation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// DefaultNetworkPolicy fills in TCP and the policy types: Ingress, and Egress if there are rules for it.
func DefaultNetworkPolicy(p *networkingv1.NetworkPolicy) {
	spec := &p.Spec
	if len(spec.PolicyTypes) == 0 {
		spec.PolicyTypes = []networkingv1.PolicyType{networkingv1.PolicyTypeIngress}
		if len(spec.Egress) > 0 {
			spec.PolicyTypes = append(spec.PolicyTypes, networkingv1.PolicyTypeEgress)
		}
	}
	for _, r := range spec.Ingress {
		defaultPolicyPorts(r.Ports)
	}
	for _, r := range spec.Egress {
		defaultPolicyPorts(r.Ports)
	}
}

func defaultPolicyPorts(ports []networkingv1.NetworkPolicyPort) {
	for i := range ports {
		if ports[i].Protocol == nil {
			ports[i].Protocol = new(corev1.ProtocolTCP)
		}
	}
}

// NetworkPolicy says what is wrong with one.
func NetworkPolicy(p *networkingv1.NetworkPolicy) field.ErrorList {
	spec, at := &p.Spec, field.NewPath("spec")
	errs := validateMetadata(&p.ObjectMeta, true, apivalidation.NameIsDNSSubdomain)
	errs = append(errs, validatePolicySelector(&spec.PodSelector, at.Child("podSelector"))...)
	rule := func(at *field.Path, ports []networkingv1.NetworkPolicyPort, side string, peers []networkingv1.NetworkPolicyPeer) {
		for i := range ports {
			errs = append(errs, validatePolicyPort(&ports[i], at.Child("ports").Index(i))...)
		}
		for i := range peers {
			errs = append(errs, validatePolicyPeer(&peers[i], at.Child(side).Index(i))...)
		}
	}
	for i, r := range spec.Ingress {
		rule(at.Child("ingress").Index(i), r.Ports, "from", r.From)
	}
	for i, r := range spec.Egress {
		rule(at.Child("egress").Index(i), r.Ports, "to", r.To)
	}
	if len(spec.PolicyTypes) > 2 {
		return append(errs, field.Invalid(at.Child("policyTypes"), spec.PolicyTypes, "may not specify more than two policyTypes"))
	}
	for i, t := range spec.PolicyTypes {
		errs = append(errs, oneOf(t, at.Child("policyTypes").Index(i), networkingv1.PolicyTypeIngress, networkingv1.PolicyTypeEgress)...)
	}
	return errs
}

func validatePolicySelector(s *metav1.LabelSelector, at *field.Path) field.ErrorList {
	return metavalidation.ValidateLabelSelector(s, metavalidation.LabelSelectorValidationOptions{}, at)
}

func validatePolicyPort(p *networkingv1.NetworkPolicyPort, at *field.Path) (errs field.ErrorList) {
	if p.Protocol != nil {
		errs = oneOf(*p.Protocol, at.Child("protocol"), corev1.ProtocolTCP, corev1.ProtocolUDP, corev1.ProtocolSCTP)
	}
	invalid := func(name string, value any, messages ...string) {
		for _, m := range messages {
			errs = append(errs, field.Invalid(at.Child(name), value, m))
		}
	}
	switch {
	case p.Port == nil:
	case p.Port.Type == intstr.String:
		invalid("port", p.Port.StrVal, validation.IsValidPortName(p.Port.StrVal)...)
	default:
		invalid("port", p.Port.IntVal, validation.IsValidPortNum(int(p.Port.IntVal))...)
	}
	switch {
	case p.EndPort == nil:
	case p.Port == nil:
		invalid("endPort", *p.EndPort, "may not be specified when `port` is not specified")
	case p.Port.Type == intstr.String:
		invalid("endPort", *p.EndPort, "may not be specified when `port` is non-numeric")
	case *p.EndPort < p.Port.IntVal:
		invalid("endPort", *p.EndPort, "must be greater than or equal to `port`")
	default:
		invalid("endPort", *p.EndPort, validation.IsValidPortNum(int(*p.EndPort))...)
	}
	return errs
}

func validatePolicyPeer(p *networkingv1.NetworkPolicyPeer, at *field.Path) field.ErrorList {
	switch selects := p.PodSelector != nil || p.NamespaceSelector != nil; {
	case selects && p.IPBlock != nil:
		return field.ErrorList{field.Forbidden(at, "may not specify both ipBlock and another peer")}
	case selects:
		return append(validatePolicySelector(p.PodSelector, at.Child("podSelector")),
			validatePolicySelector(p.NamespaceSelector, at.Child("namespaceSelector"))...)
	case p.IPBlock != nil:
		return validateIPBlock(p.IPBlock, at.Child("ipBlock"))
	}
	return field.ErrorList{field.Required(at, "must specify a peer")}
}

func validateIPBlock(b *networkingv1.IPBlock, at *field.Path) (errs field.ErrorList) {
	const noCIDR = "must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)"
	within, err := netip.ParsePrefix(b.CIDR)
	if err != nil || within.Addr().Is4In6() {
		return field.ErrorList{field.Invalid(at.Child("cidr"), b.CIDR, noCIDR)}
	}
	for i, text := range b.Except {
		switch except, err := netip.ParsePrefix(text); {
		case err != nil:
			errs = append(errs, field.Invalid(at.Child("except").Index(i), text, noCIDR))
		case !within.Contains(except.Addr()) || except.Bits() <= within.Bits():
			errs = append(errs, field.Invalid(at.Child("except").Index(i), text, "must be a strict subset of `cidr`"))
		}
	}
	return errs
}
