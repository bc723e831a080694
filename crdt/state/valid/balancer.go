package valid

import (
	"errors"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// BalancerClass is the loadBalancerClass that holon answers to, besides none.
const BalancerClass = "holon.dev/load-balancer"

// The annotations that charts set for MetalLB and kube-vip. Of each list, the first that is set counts.
var (
	addressAnnotations = []string{"metallb.io/loadBalancerIPs", "metallb.universe.tf/loadBalancerIPs", "kube-vip.io/loadbalancerIPs"}
	poolAnnotations    = []string{"metallb.io/address-pool", "metallb.universe.tf/address-pool"}
	sharingAnnotations = []string{"metallb.io/allow-shared-ip", "metallb.universe.tf/allow-shared-ip"}
)

// Wish is where a Service asks to answer clients outside the cluster.
type Wish struct {
	// Balanced is set for a LoadBalancer of holon's class. The fields up to Policy are empty for other Services.
	Balanced  bool
	Addresses []netip.Addr // at most one of each family
	Pool      string
	Sharing   string // Services with the same key get the same address if they can
	Families  []corev1.IPFamily
	Policy    corev1.IPFamilyPolicy

	External []netip.Addr
	Sources  []netip.Prefix
}

// Balanced reports whether a Service is a LoadBalancer that holon is to serve.
func Balanced(spec *corev1.ServiceSpec) bool {
	class := Deref(spec.LoadBalancerClass)
	return spec.Type == corev1.ServiceTypeLoadBalancer && (class == "" || class == BalancerClass)
}

// WishOf reads what a Service asks for. Earlier versions stored these fields unchecked, so a stored Service can have errors too.
func WishOf(s *corev1.Service) (Wish, field.ErrorList) {
	r := wishReader{s: s}
	w := Wish{Balanced: Balanced(&s.Spec)}
	if s.Spec.Type != corev1.ServiceTypeExternalName {
		w.External = r.addresses(s.Spec.ExternalIPs, field.NewPath("spec", "externalIPs"))
	}
	if w.Balanced {
		w.Addresses = r.pinned()
		w.Pool, _ = r.annotation(poolAnnotations...)
		w.Sharing, _ = r.annotation(sharingAnnotations...)
		w.Families, w.Policy = r.families()
	}
	if w.Balanced || len(w.External) > 0 {
		w.Sources = r.sources()
	}
	return w, r.errs
}

type wishReader struct {
	s    *corev1.Service
	errs field.ErrorList
}

func (r *wishReader) invalid(at *field.Path, value any, why string) {
	r.errs = append(r.errs, field.Invalid(at, value, why))
}

func (r *wishReader) annotation(names ...string) (string, *field.Path) {
	for _, name := range names {
		if text := strings.TrimSpace(r.s.Annotations[name]); text != "" {
			return text, field.NewPath("metadata", "annotations").Key(name)
		}
	}
	return "", nil
}

func (r *wishReader) addresses(texts []string, at *field.Path) (all []netip.Addr) {
	seen := map[netip.Addr]bool{}
	for _, text := range texts {
		a, err := netip.ParseAddr(strings.TrimSpace(text))
		if a = a.Unmap(); err != nil || a.Zone() != "" {
			r.invalid(at, text, "must be an IP address, such as 192.168.1.240")
		} else if !seen[a] {
			all, seen[a] = append(all, a), true
		}
	}
	return all
}

func (r *wishReader) pinned() (all []netip.Addr) {
	inSpec := field.NewPath("spec", "loadBalancerIP")
	if text := r.s.Spec.LoadBalancerIP; text != "" {
		all = r.addresses([]string{text}, inSpec)
	}
	text, at := r.annotation(addressAnnotations...)
	if text == "" {
		return all
	}
	noted := r.addresses(strings.Split(text, ","), at)
	if len(noted) > 2 || len(noted) == 2 && noted[0].Is4() == noted[1].Is4() {
		r.invalid(at, text, "must have at most one IPv4 and one IPv6 address; list more in spec.externalIPs")
	}
	if len(all) > 0 && !slices.Contains(noted, all[0]) {
		r.invalid(inSpec, r.s.Spec.LoadBalancerIP, "differs from "+at.String()+"; remove one of them")
	}
	return noted
}

func (r *wishReader) families() ([]corev1.IPFamily, corev1.IPFamilyPolicy) {
	families, policy := r.s.Spec.IPFamilies, Deref(r.s.Spec.IPFamilyPolicy)
	for i, family := range families {
		if family != corev1.IPv4Protocol && family != corev1.IPv6Protocol || slices.Index(families, family) < i {
			r.invalid(field.NewPath("spec", "ipFamilies").Index(i), family, "must be IPv4 or IPv6, each at most once")
		}
	}
	switch policy {
	case corev1.IPFamilyPolicySingleStack, corev1.IPFamilyPolicyPreferDualStack, corev1.IPFamilyPolicyRequireDualStack:
	case "":
		if policy = corev1.IPFamilyPolicySingleStack; len(families) > 1 {
			policy = corev1.IPFamilyPolicyRequireDualStack
		}
	default:
		r.invalid(field.NewPath("spec", "ipFamilyPolicy"), policy, "must be SingleStack, PreferDualStack or RequireDualStack")
	}
	return families, policy
}

func (r *wishReader) sources() (all []netip.Prefix) {
	texts, at := r.s.Spec.LoadBalancerSourceRanges, field.NewPath("spec", "loadBalancerSourceRanges")
	if text, noted := r.annotation(corev1.AnnotationLoadBalancerSourceRangesKey); len(texts) == 0 && text != "" {
		texts, at = strings.Split(text, ","), noted
	}
	for _, text := range texts {
		if p, err := netip.ParsePrefix(strings.TrimSpace(text)); err != nil || p.Addr().Is4In6() {
			r.invalid(at, text, "must be a network, such as 192.168.1.0/24 or 192.168.1.7/32")
		} else {
			all = append(all, p.Masked())
		}
	}
	return all
}

// ServiceCreate refuses a wish that cannot be read.
func ServiceCreate(s *corev1.Service) field.ErrorList {
	_, errs := WishOf(s)
	return errs
}

// ServiceUpdate lets pass what was wrong before, so that a Service of an earlier version can still be edited.
func ServiceUpdate(s, old *corev1.Service) field.ErrorList {
	before := map[string]bool{}
	for _, err := range ServiceCreate(old) {
		before[err.Error()] = true
	}
	return slices.DeleteFunc(ServiceCreate(s), func(err *field.Error) bool { return before[err.Error()] })
}

// BalancerPorts is the annotation of the Namespace kube-system that lists the ports at which LoadBalancer Services may answer on
// the nodes' own addresses.
const BalancerPorts = "holon.dev/load-balancer-ports"

// StandardBalancerPorts applies where the default is adopted and BalancerPorts is not set.
const StandardBalancerPorts = "80,443,1024-65535"

// PortRanges holds the first and last port of each range.
type PortRanges [][2]int32

// portRangesMax bounds the entries of BalancerPorts.
const portRangesMax = 256

var errPortRanges = errors.New("must be up to 256 ports and ranges, such as 53," + StandardBalancerPorts + ", or none")

// ParsePortRanges reads the value of BalancerPorts.
func ParsePortRanges(text string) (all PortRanges, err error) {
	if text == "none" {
		return nil, nil
	}
	for entry := range strings.SplitSeq(text, ",") {
		from, to, isRange := strings.Cut(entry, "-")
		if !isRange {
			to = from
		}
		first, bad := strconv.ParseUint(strings.TrimSpace(from), 10, 16)
		last, worse := strconv.ParseUint(strings.TrimSpace(to), 10, 16)
		if bad != nil || worse != nil || first == 0 || last < first || len(all) == portRangesMax {
			return nil, errPortRanges
		}
		all = append(all, [2]int32{int32(first), int32(last)})
	}
	return all, nil
}

// Has reports whether a port is in one of the ranges.
func (r PortRanges) Has(port int32) bool {
	return slices.ContainsFunc(r, func(one [2]int32) bool { return one[0] <= port && port <= one[1] })
}

func validateBalancerPorts(m *metav1.ObjectMeta) field.ErrorList {
	text, set := m.Annotations[BalancerPorts]
	at := field.NewPath("metadata", "annotations").Key(BalancerPorts)
	switch _, err := ParsePortRanges(text); {
	case set && m.Name != metav1.NamespaceSystem:
		return field.ErrorList{field.Forbidden(at, "set it on the Namespace kube-system, for the whole cluster")}
	case set && err != nil:
		return field.ErrorList{field.Invalid(at, text, err.Error())}
	}
	return nil
}
