package traffic

import (
	"maps"
	"net/netip"
	"slices"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/internal/localnames"
)

// PoolAddresses are the addresses of all AddressPools, sorted.
func PoolAddresses(now *cache.State) (all []netip.Addr) {
	for _, o := range now.List(state.AddressPools, "") {
		var pool state.AddressPool
		if kinds.IntoGo(o.Value(), &pool) == nil {
			all = append(all, pool.Spec.Floats()...)
		}
	}
	slices.SortFunc(all, netip.Addr.Compare)
	return slices.Compact(all)
}

// Vacant are the floating addresses at which no Service has any of these TCP ports, sorted.
func (c *Carrier) Vacant(ports ...int32) []netip.Addr {
	floats := PoolAddresses(c.cfg.Cache.Now())
	c.mu.Lock()
	defer c.mu.Unlock()
	return localnames.Vacant(floats, maps.Values(c.known), ports...)
}
