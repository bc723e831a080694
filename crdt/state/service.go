package state

import (
	"cmp"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"net/netip"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"holon/crdt"
	"holon/crdt/state/valid"
)

// Service is one name for some pods.
type Service struct {
	Key       Key
	UID       crdt.UID
	Object    map[string]any
	Conflicts []Conflict
	Spec      corev1.ServiceSpec
	Born      crdt.Stamp
	Given     Allocation
	// Lasts is set for a headless Service with LastingAnnotation. It is given an address, which its spec does not show.
	Lasts bool

	Wish    valid.Wish
	BadWish error // why Wish cannot be relied on
	Granted Grant
	// Contested is set while Granted is the winner of concurrent writes.
	Contested bool

	selector labels.Selector
}

// Allocation is what a Service was given once, by whichever node saw first that it had nothing:
// if each node chose by itself, an address would depend on which Services it had heard of.
type Allocation struct {
	Address netip.Addr `json:"address,omitzero"`
	// Moves counts how often the address has changed.
	Moves int `json:"moves,omitempty"`
	// NodePorts are by protocol and port: "TCP/80".
	NodePorts map[string]int32 `json:"nodePorts,omitempty"`
}

// ServiceAllocation is the hidden register of a Service's Allocation.
const ServiceAllocation = "#allocated"

// LastingAnnotation asks for an address that leads to the pods of a headless Service on every port, and outlasts them.
const LastingAnnotation = "compose.holon.dev/lasting-address"

// lastingAllocation takes the place of ServiceAllocation for such a Service. Nodes that do not know the annotation would
// take the address away again if they saw it.
const lastingAllocation = "#lasting"

// AllocationRegister names the register that has the Service's Allocation.
func (s *Service) AllocationRegister() string {
	if s.Lasts {
		return lastingAllocation
	}
	return ServiceAllocation
}

// DecodeService reads a Service from its record; nil if it is gone.
func DecodeService(key Key, rec *crdt.Record) (*Service, error) {
	var typed corev1.Service
	obj, ok, err := DecodeInto(key, rec, &typed)
	if err != nil || !ok {
		return nil, err
	}
	live := rec.Live()
	s := &Service{
		Key: key, UID: obj.UID, Object: obj.Value, Conflicts: builtin.Of(key).Conflicts(rec), Born: live.Birth.Stamp,
		Spec: typed.Spec, selector: labels.SelectorFromSet(typed.Spec.Selector),
	}
	s.Lasts = typed.Spec.ClusterIP == corev1.ClusterIPNone && typed.Annotations[LastingAnnotation] == "true"
	wish, errs := valid.WishOf(&typed)
	if s.Wish = wish; len(errs) > 0 {
		s.BadWish = errs[0]
	}
	err = DecodeRegisters(key, live, map[string]any{s.AllocationRegister(): &s.Given, ServiceGrant: &s.Granted})
	s.Contested = len(live.Registers[ServiceGrant].Siblings) > 0
	s.Given.keepMove(live.Registers[s.AllocationRegister()].Siblings)
	return s, err
}

// keepMove takes the address from a concurrent write that has moved it further. The winner may only have changed node
// ports, on a side that had not heard of the move.
func (a *Allocation) keepMove(losers []crdt.Sibling) {
	for _, loser := range losers {
		var other Allocation
		if json.Unmarshal(loser.Value, &other) == nil && other.Moves > a.Moves {
			a.Address, a.Moves = other.Address, other.Moves
		}
	}
}

// Selects reports whether pods with these labels are behind the Service. Without a
// selector none is; its endpoints would be somebody else's.
func (s *Service) Selects(of labels.Set) bool {
	return s.Selecting() && s.selector.Matches(of)
}

// WantsAddress reports whether the Service is to have an address: one without a head is found by
// the addresses of its pods, and an external one is only a name.
func (s *Service) WantsAddress() bool {
	return s.Spec.ClusterIP != corev1.ClusterIPNone && s.Spec.Type != corev1.ServiceTypeExternalName
}

// WantsNodePorts reports whether the Service is reached at a port of every node.
func (s *Service) WantsNodePorts() bool {
	return s.Spec.Type == corev1.ServiceTypeNodePort ||
		s.Spec.Type == corev1.ServiceTypeLoadBalancer && (s.Spec.AllocateLoadBalancerNodePorts == nil || *s.Spec.AllocateLoadBalancerNodePorts)
}

// RangeBitsMax leaves a range of Services or pods room for more than what is reserved in it.
const RangeBitsMax = 22

// ServiceRange is where addresses of Services are from unless a cluster says otherwise: the range
// that users of kubeadm know.
var ServiceRange = netip.MustParsePrefix("10.96.0.0/12")

// Ports of nodes that Services get, as in Kubernetes.
const (
	NodePortMin = 30000
	NodePortMax = 32767
)

// ChoicesMax bounds how many addresses, or ports, are looked at for one Service. All of them
// are taken only where something is wrong.
const ChoicesMax = 64

// reserved addresses at the beginning of a range are given to no Service by chance.
const reserved = 256

// AddressesTried is ChoicesMax under its former name.
const AddressesTried = ChoicesMax

// Address is AddressIn the range that clusters have unless they say otherwise.
func (s *Service) Address(n int) netip.Addr { return s.AddressIn(ServiceRange, n) }

// AddressIn is the n-th choice of the Service's address in a range, by a hash of its name: nodes that
// have not heard of each other choose alike, and a Service that is made again has the
// address that it had. The first choice is what its object asks for.
func (s *Service) AddressIn(within netip.Prefix, n int) netip.Addr {
	if asked, err := netip.ParseAddr(s.Spec.ClusterIP); err == nil && within.Contains(asked) {
		if n == 0 {
			return asked
		}
		n--
	}
	size := uint32(1) << (32 - within.Bits())
	host := reserved + s.hash(n)%(size-reserved-1)
	base := within.Masked().Addr().As4() // its host part is zero
	return netip.AddrFrom4([4]byte{base[0] | byte(host>>24), base[1] | byte(host>>16), base[2] | byte(host>>8), base[3] | byte(host)})
}

// NodePort is the n-th choice of the node port of one of the Service's ports.
func (s *Service) NodePort(port *corev1.ServicePort, n int) int32 {
	if port.NodePort != 0 {
		if n == 0 {
			return port.NodePort
		}
		n--
	}
	return NodePortMin + int32(s.hash(n, PortName(port))%(NodePortMax-NodePortMin+1))
}

// PortName tells the ports of one Service apart.
func PortName(p *corev1.ServicePort) string {
	return fmt.Sprintf("%s/%d", cmp.Or(p.Protocol, corev1.ProtocolTCP), p.Port)
}

func (s *Service) hash(n int, more ...string) uint32 {
	h := fnv.New32a()
	_, _ = fmt.Fprintf(h, "%s/%d%v", s.Key, n, more) // never fails
	return h.Sum32()
}

// ServiceFace adds to a stored Service its address, the node ports that it was given, and a status.
func ServiceFace(s *Service, chosen netip.Addr) map[string]any {
	v := withMeta(s.Key, s.UID.String(), copyObject(s.Object))
	spec := object(v, "spec")
	address := s.Spec.ClusterIP
	if s.WantsAddress() && chosen.IsValid() {
		address = chosen.String()
	}
	if address != "" {
		spec["clusterIP"], spec["clusterIPs"] = address, []any{address}
	}
	if ports, _ := spec["ports"].([]any); s.WantsNodePorts() {
		for i := range ports {
			if port, ok := ports[i].(map[string]any); ok && s.Given.NodePorts[PortName(&s.Spec.Ports[i])] != 0 {
				port["nodePort"] = int64(s.Given.NodePorts[PortName(&s.Spec.Ports[i])])
			}
		}
	}
	showDefaults(spec, &s.Spec)
	status := map[string]any{"loadBalancer": map[string]any{}}
	if conditions := mergeConditions(s.Conflicts, ""); len(conditions) > 0 {
		status["conditions"] = conditions
	}
	setStatus(v, status)
	return v
}

// showDefaults adds what Kubernetes fills in. It is not stored, so Services of all ages have it, and it goes when the type changes.
func showDefaults(spec map[string]any, s *corev1.ServiceSpec) {
	show := func(applies bool, field string, value any) {
		if _, said := spec[field]; applies && !said {
			spec[field] = value
		}
	}
	inCluster, balanced := s.Type != corev1.ServiceTypeExternalName, s.Type == corev1.ServiceTypeLoadBalancer
	policy := corev1.IPFamilyPolicySingleStack
	if len(s.IPFamilies) > 1 {
		policy = corev1.IPFamilyPolicyRequireDualStack
	}
	show(true, "sessionAffinity", string(corev1.ServiceAffinityNone))
	show(s.SessionAffinity == corev1.ServiceAffinityClientIP, "sessionAffinityConfig",
		map[string]any{"clientIP": map[string]any{"timeoutSeconds": int64(corev1.DefaultClientIPServiceAffinitySeconds)}})
	show(inCluster, "internalTrafficPolicy", string(corev1.ServiceInternalTrafficPolicyCluster))
	show(inCluster, "ipFamilies", []any{string(corev1.IPv4Protocol)})
	show(inCluster, "ipFamilyPolicy", string(policy))
	show(balanced || s.Type == corev1.ServiceTypeNodePort || inCluster && len(s.ExternalIPs) > 0,
		"externalTrafficPolicy", string(corev1.ServiceExternalTrafficPolicyCluster))
	show(balanced, "allocateLoadBalancerNodePorts", true)
}
