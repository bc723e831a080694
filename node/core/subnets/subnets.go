// Package subnets says which node has which part of the pod range, and which way packets take between two of them.
//
// Each member claims a subnet in its own record. Two that have not heard of each other may claim the same one: the older
// member keeps it, and the other claims again.
package subnets

import (
	"crypto/sha256"
	"encoding/binary"
	"net/netip"

	"holon/crdt/state"
	"holon/node/network"
)

// Owners are the members that keep the subnets that are claimed.
type Owners map[netip.Prefix]*state.Member

// Add takes the claim of a member into account, in any order.
func (o Owners) Add(m *state.Member) {
	if m.Left || m.Tunnel == nil || !m.Subnet.Addr().Is4() || m.Subnet.Bits() != network.SubnetBits || m.Subnet != m.Subnet.Masked() {
		return
	}
	if rival := o[m.Subnet]; rival == nil || m.Born.Compare(rival.Born) < 0 || m.Born == rival.Born && m.Peer < rival.Peer {
		o[m.Subnet] = m
	}
}

// Of is the subnet of a member; zero: it has claimed none, or another's.
func (o Owners) Of(m *state.Member) netip.Prefix {
	if owner := o[m.Subnet]; owner != nil && owner.Peer == m.Peer {
		return m.Subnet
	}
	return netip.Prefix{}
}

// Choose is the subnet that a member is to claim: the one that it has, or else a free one; zero: there is none.
// Each member begins to look somewhere else, so that those who join at once seldom collide.
func (o Owners) Choose(m *state.Member, within netip.Prefix) netip.Prefix {
	if !within.IsValid() {
		return netip.Prefix{}
	}
	if has := o.Of(m); within.Overlaps(has) {
		return has
	}
	hash := sha256.Sum256([]byte(m.Peer))
	first, count := binary.BigEndian.Uint32(hash[:]), network.Subnets(within)
	for i := range count {
		if subnet := network.Subnet(within, (first+i)%count); o[subnet] == nil {
			return subnet
		}
	}
	return netip.Prefix{}
}
