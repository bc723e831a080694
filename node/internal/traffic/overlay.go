package traffic

import (
	"net/netip"
	"reflect"
	"slices"

	"holon/node/network"
)

// locator adds to what the core says of the pod network where the mesh meets each peer: behind NAT, or with several
// networks, a host is not where it says it is.
type locator struct {
	secret network.Keys
	meets  func(node string) netip.Addr // zero: nowhere at the moment
	// exposed is asked only while the node is in the pod network.
	exposed func() network.Exposure

	said, told *network.Overlay
	met        map[claimed]netip.Addr // holds while the connection is gone, and the peer says the same
}

type claimed struct {
	node    string
	address netip.Addr
}

// locate takes over what the core has said since, if anything, and returns what the data path has to hear, if anything.
func (l *locator) locate(said *network.Overlay) *network.Overlay {
	if said != nil {
		l.said = said
	} else if l.said == nil {
		return nil
	}
	next, met := *l.said, map[claimed]netip.Addr{}
	next.Secret, next.Peers = l.secret, slices.Clone(next.Peers)
	if next.Subnet.IsValid() {
		next.Exposure = l.exposed()
	}
	for i, p := range next.Peers {
		key, at := claimed{p.Node, p.Address}, l.meets(p.Node)
		if !at.IsValid() {
			at = l.met[key]
		}
		if at.IsValid() && p.Address.IsValid() {
			next.Peers[i].Address, met[key] = at, at
		}
	}
	if l.met = met; said == nil && reflect.DeepEqual(&next, l.told) {
		return nil
	}
	l.told = &next
	return l.told
}
