package testnet

import (
	"fmt"
	"net/netip"
	"slices"

	"holon/crdt/state"
	contract "holon/node/network"
)

// balancersFeature: LoadBalancer Services compete for few floating addresses and few ports.
var balancersFeature = feature{
	name:  "balancers",
	needs: []string{"services", "lan"},
	rises: []string{"Regranted", "Shared"},
	join: func(w *World) role {
		return role{operate: w.balancers.operate, often: 24, judge: w.balancers.judge}
	},
}

// balancers makes them, changes their pool, and judges what they are granted.
type balancers struct{ part }

var (
	balancerKeys      = []state.Key{serviceKey("lb0"), serviceKey("lb1"), serviceKey("lb2"), serviceKey("lb3"), serviceKey("lb4"), serviceKey("lb5")}
	balancerAddresses = append(slices.Clone(lanFloats), "10.9.0.99") // the last is never in the pool
)

// operate creates, edits or deletes such a Service, or changes the pool.
func (bl *balancers) operate(n *Node) {
	rng := bl.rng
	key, number := balancerKeys[rng.IntN(len(balancerKeys))], int64(8080+rng.IntN(3))
	ports := []any{map[string]any{"name": fmt.Sprint("p", number), "port": number, "protocol": "TCP"}}
	switch k := rng.IntN(8); {
	case n.seen[lanPool].Live() == nil || k == 0:
		bl.w.lan.fill(n, lanFloats[:2+rng.IntN(2)])
	case n.seen[key].Live() == nil:
		spec := map[string]any{"type": "LoadBalancer", "selector": map[string]any{"app": fmt.Sprintf("d%d", rng.IntN(3))}, "ports": ports}
		if k == 1 {
			spec["loadBalancerIP"] = balancerAddresses[rng.IntN(len(balancerAddresses))]
		}
		n.put(key, map[string]any{"spec": spec})
	case k < 5:
		n.remove(key)
	case k < 7:
		n.put(key, map[string]any{"spec": map[string]any{"ports": ports}})
	default:
		n.put(key, map[string]any{"spec": map[string]any{"externalTrafficPolicy": []string{"Local", "Cluster"}[rng.IntN(2)]}})
	}
}

func sharePort(a, b *contract.Service) bool {
	return slices.ContainsFunc(a.Ports, func(p contract.Port) bool {
		return slices.ContainsFunc(b.Ports, func(o contract.Port) bool { return o.Port == p.Port })
	})
}

// audit judges that a data path never has two Services at one port of an address, nor any at an address of nobody's.
func (bl *balancers) audit(n *Node) {
	for i, key := range balancerKeys {
		s := n.path.carried(key)
		if s == nil {
			continue
		}
		for _, a := range s.Floating {
			if a.String() == balancerAddresses[len(balancerAddresses)-1] {
				bl.w.violate("anytime: on %s %s answers at %s, which was never in a pool", n.name, key, a)
			}
			for _, other := range balancerKeys[:i] {
				if o := n.path.carried(other); o != nil && slices.Contains(o.Floating, a) && sharePort(s, o) {
					bl.w.violate("anytime: on %s %s and %s answer at one port of %s", n.name, key, other, a)
				}
			}
		}
	}
}

// judge judges, once all is calm, that all nodes answer where the records say, and that no Service waits while there is room.
func (bl *balancers) judge() {
	w := bl.w
	first, all := w.nodes[0], map[state.Key]*state.Service{}
	var offered []netip.Addr
	if pool, _ := state.DecodePool(lanPool, first.seen[lanPool]); pool != nil {
		offered = pool.Addresses
	}
	for _, key := range balancerKeys {
		if s, _ := state.DecodeService(key, first.seen[key]); s != nil {
			all[key] = s
		}
	}
	for _, key := range balancerKeys {
		s := all[key]
		if s == nil {
			continue
		}
		granted := s.Granted.Floating()
		for _, n := range w.nodes {
			if told := n.path.carried(key); told == nil || !slices.Equal(told.Floating, granted) {
				w.violate("eventually: %s is granted %v, and %s does not answer for it there", key, granted, n.name)
				return
			}
		}
		for _, a := range offered {
			mates, room := bl.roomAt(a, s, all)
			switch has := slices.Contains(granted, a); {
			case has && !room:
				w.violate("eventually: %s is granted %s, where another Service is in its way", key, a)
			case has && mates > 0:
				w.Counts.Shared++
			case room && len(granted) == 0 && (s.Spec.LoadBalancerIP == "" || s.Spec.LoadBalancerIP == a.String()):
				w.violate("eventually: %s has no address, though %s has room for it", key, a)
			}
		}
		if len(granted) > 0 && !slices.Contains(offered, granted[0]) {
			w.violate("eventually: %s is granted %s, which is in no pool", key, granted[0])
		}
	}
}

// roomAt counts the other Services at an address, and reports whether s fits beside them. It does not ask the product.
func (bl *balancers) roomAt(a netip.Addr, s *state.Service, all map[state.Key]*state.Service) (mates int, room bool) {
	own := bl.w.nodes[0].path.carried(s.Key)
	for _, key := range balancerKeys {
		if o := bl.w.nodes[0].path.carried(key); key != s.Key && o != nil && all[key] != nil && slices.Contains(o.Floating, a) {
			if mates++; sharePort(own, o) || own.ExternalLocal && o.ExternalLocal && s.Spec.Selector["app"] != all[key].Spec.Selector["app"] {
				return mates, false
			}
		}
	}
	return mates, true
}
