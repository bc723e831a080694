package traffic

import (
	"net/netip"
	"slices"

	"holon/node/api/cache"
	"holon/node/internal/traffic/ingresses"
	"holon/node/network"
)

// PoolAddresses are the addresses of all AddressPools, in the order of the pools.
func PoolAddresses(now *cache.State) (all []netip.Addr) {
	for _, pool := range ingresses.Pools(now) {
		all = append(all, pool.Addresses...)
	}
	return all
}

// Vacant removes the floating addresses at which a Service has one of these TCP ports.
func (c *Carrier) Vacant(floats []netip.Addr, ports ...int32) []netip.Addr {
	if len(floats) == 0 {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.known {
		if len(s.Floating) > 0 && slices.ContainsFunc(s.Ports, func(p network.Port) bool { return p.Protocol == "TCP" && slices.Contains(ports, p.Port) }) {
			floats = slices.DeleteFunc(floats, func(a netip.Addr) bool { return slices.Contains(s.Floating, a) })
		}
	}
	return floats
}
