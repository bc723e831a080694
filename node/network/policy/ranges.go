package policy

import (
	"cmp"
	"math"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"holon/node/network"
)

// numbered are the ports of a rule that mean the same for all pods.
func numbered(ports []networkingv1.NetworkPolicyPort) (ranges []network.PortRange) {
	for _, p := range ports {
		switch {
		case p.Port == nil:
			ranges = append(ranges, portRange(protocolOf(p), 0, math.MaxUint16))
		case p.Port.Type == intstr.Int:
			ranges = append(ranges, portRange(protocolOf(p), p.Port.IntVal, *cmp.Or(p.EndPort, &p.Port.IntVal)))
		}
	}
	return ranges
}

// named are the ports of a pod that a rule calls by their names.
func (p *Pod) named(ports []networkingv1.NetworkPolicyPort) (ranges []network.PortRange) {
	for _, want := range ports {
		if want.Port == nil || want.Port.Type != intstr.String {
			continue
		}
		for _, have := range p.Ports {
			if have.Name == want.Port.StrVal && cmp.Or(have.Protocol, corev1.ProtocolTCP) == protocolOf(want) {
				ranges = append(ranges, portRange(protocolOf(want), have.ContainerPort, have.ContainerPort))
			}
		}
	}
	return ranges
}

func protocolOf(p networkingv1.NetworkPolicyPort) corev1.Protocol {
	return *cmp.Or(p.Protocol, new(corev1.ProtocolTCP))
}

func portRange(protocol corev1.Protocol, first, last int32) network.PortRange {
	return network.PortRange{Protocol: string(protocol), First: uint16(first), Last: uint16(last)}
}

// rangesOf is what the exceptions of a block leave of it; nothing if any part cannot be read.
func rangesOf(b *networkingv1.IPBlock) (ranges []network.AddrRange) {
	var all []network.AddrRange
	for _, text := range append([]string{b.CIDR}, b.Except...) {
		p, err := netip.ParsePrefix(text)
		if err != nil {
			return nil
		}
		all = append(all, network.AddrRange{First: p.Masked().Addr(), Last: lastOf(p)})
	}
	rest, holes := all[0], all[1:]
	slices.SortFunc(holes, func(a, b network.AddrRange) int { return a.First.Compare(b.First) })
	for _, hole := range holes {
		if rest.First.Less(hole.First) {
			ranges = append(ranges, network.AddrRange{First: rest.First, Last: hole.First.Prev()})
		}
		if !hole.Last.Less(rest.Last) {
			return ranges
		}
		if !hole.Last.Less(rest.First) { // or it lies within the one before
			rest.First = hole.Last.Next()
		}
	}
	return append(ranges, rest)
}

func lastOf(p netip.Prefix) netip.Addr {
	b := p.Addr().AsSlice()
	for bit := p.Bits(); bit < len(b)*8; bit++ {
		b[bit/8] |= 0x80 >> (bit % 8)
	}
	last, _ := netip.AddrFromSlice(b)
	return last
}
