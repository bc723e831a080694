package balance

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/p2p/ports"
)

// Rules are what the administrator has given to Services, and what holon needs for itself.
type Rules struct {
	Pools []*state.Pool // by name
	// OnNodes lets Services without a floating address answer on the nodes' own addresses, at the Allowed ports.
	OnNodes bool
	Allowed valid.PortRanges
	// Own are the ports of the members' APIs and mesh. holon's default ports need not be listed.
	Own []int32
	// Ingresses is set while holon serves any. Web are the ports that some nodes use for them in place of 80 and 443.
	Ingresses bool
	Web       []int32
}

// Configure takes OnNodes and Allowed from the annotations of the cluster's record, and from whether it has adopted
// load balancers on nodes.
func (r *Rules) Configure(annotations map[string]string, adopted bool) {
	text, set := annotations[valid.BalancerPorts]
	if !set {
		text = valid.StandardBalancerPorts
	}
	r.OnNodes = set || adopted
	r.Allowed, _ = valid.ParsePortRanges(text) // an older node lets a malformed setting in, which then allows nothing
}

func (r *Rules) allows(p port) bool { return r.OnNodes && r.Allowed.Has(p.number()) }

func (r *Rules) isWeb(p port) bool {
	n := p.number()
	return strings.HasPrefix(string(p), "TCP/") && (n == 80 || n == 443 || slices.Contains(r.Web, n))
}

// ownUse says what holon uses a port for at every address; empty if it does not.
func (r *Rules) ownUse(p port) string {
	switch n := p.number(); {
	case n >= state.NodePortMin && n <= state.NodePortMax:
		return fmt.Sprintf("is in the range of node ports, %d to %d", state.NodePortMin, state.NodePortMax)
	case ports.Own(uint16(n)) || slices.Contains(r.Own, n):
		return "is one that holon's nodes listen on"
	}
	return ""
}

// port is a protocol and a number, as state.PortName spells them.
type port string

func (p port) number() int32 {
	_, digits, _ := strings.Cut(string(p), "/")
	n, _ := strconv.ParseUint(digits, 10, 16) // 0 is allowed nowhere
	return int32(n)
}

// String is the spelling of `get services`.
func (p port) String() string {
	protocol, digits, _ := strings.Cut(string(p), "/")
	return digits + "/" + protocol
}

// nodes stands for the nodes' own addresses wherever a floating address could stand.
var nodes netip.Addr

func placeWords(at netip.Addr) string {
	if at == nodes {
		return "the nodes' own addresses"
	}
	return at.String()
}

func placesOf(g *state.Grant) []netip.Addr {
	if g.OnNodes {
		return append(g.Floating(), nodes)
	}
	return g.Floating()
}

// needs is a grant without places: the ports of a Service, and the pods that its addresses have to follow.
func needs(s *state.Service) (g state.Grant) {
	for i := range s.Spec.Ports {
		if p := &s.Spec.Ports[i]; p.Protocol != corev1.ProtocolSCTP && s.WantsAddress() {
			g.Ports = append(g.Ports, state.PortName(p))
		}
	}
	slices.Sort(g.Ports)
	g.Ports = slices.Compact(g.Ports)
	if s.Spec.ExternalTrafficPolicy != corev1.ServiceExternalTrafficPolicyLocal {
		return g
	}
	_, namespace, name := s.Key.Split()
	if g.Follows = namespace + "/" + name; s.Selecting() {
		g.Follows = namespace + "/" + labels.Set(s.Spec.Selector).String()
	}
	return g
}

// Concerns reports whether a Service asks for anything here, or still has something.
func Concerns(s *state.Service) bool {
	return s != nil && (s.Wish.Balanced || asksExternal(s) || !s.Granted.Empty())
}

func asksExternal(s *state.Service) bool {
	return len(s.Spec.ExternalIPs) > 0 && s.Spec.Type != corev1.ServiceTypeExternalName
}
