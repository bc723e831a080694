package testnet

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core"
)

// clusterIPs judges that the address of a Service never changes while it lives, unless an Event tells of a collision.
type clusterIPs struct {
	part
	announced map[clusterIP]bool                // addresses that Services got after a collision, with an Event
	last      map[*Node]map[state.Key]clusterIP // those that they last had on each node
}

func newClusterIPs(p part) *clusterIPs {
	return &clusterIPs{part: p, announced: map[clusterIP]bool{}, last: map[*Node]map[state.Key]clusterIP{}}
}

// clusterIP is an address that a Service has or had.
type clusterIP struct {
	service crdt.UID
	address netip.Addr
}

// auditReallocation judges an Event that tells of a new address: an older Service has the former one.
func (ci *clusterIPs) auditReallocation(n *Node, f core.Fact) {
	w, all := ci.w, ci.w.services.in(n.newest)
	w.did("%s: %s %s", n.name, f.About, f.Message)
	moved := all[f.About]
	for _, other := range all {
		if moved != nil && other.Born.Compare(moved.Born) < 0 && strings.Contains(f.Message, " "+other.Given.Address.String()+" belongs to") {
			w.Counts.Collisions++
			ci.announced[clusterIP{moved.UID, moved.Given.Address}] = true
			return
		}
	}
}

// audit judges the addresses in the table of the data path by those that it had before.
func (ci *clusterIPs) audit(n *Node) {
	for _, key := range serviceKeys {
		stored, s := n.path.stored[key], n.path.carried(key)
		if stored == nil || s == nil {
			continue
		}
		was, now := ci.last[n][key], clusterIP{stored.UID, s.Address}
		if was.service == now.service && was.address.IsValid() && was != now && !ci.announced[now] {
			ci.w.violate("anytime: on %s the address of %s changes from %s to %s, and no Event tells of a collision",
				n.name, key, was.address, now.address)
		}
		ci.last[n][key] = now
	}
}

// recall begins a boot with the addresses on the disk, which may be an older one.
func (ci *clusterIPs) recall(n *Node) {
	ci.last[n] = map[state.Key]clusterIP{}
	for key, s := range ci.w.services.in(n.seen) {
		ci.last[n][key] = clusterIP{s.UID, s.Given.Address}
	}
}

// judge judges, once all is calm, that each Service has an address of its own, and that all nodes answer there.
func (ci *clusterIPs) judge() {
	w := ci.w
	all, holders := w.services.in(w.nodes[0].seen), map[netip.Addr]state.Key{}
	for _, key := range slices.Sorted(maps.Keys(all)) {
		address := all[key].Given.Address
		if other, taken := holders[address]; taken || !address.IsValid() {
			w.violate("eventually: %s has no address of its own: %s is that of %q", key, address, other)
		}
		holders[address] = key
		for _, n := range w.nodes {
			if s := n.path.carried(key); s == nil || s.Address != address {
				w.violate("eventually: %s does not answer for %s at %s", n.name, key, address)
			}
		}
	}
}
