package floats

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// Check refuses the write of an AddressPool that adds an address which no node can hold. What the pool has already may stay.
// A core that restores a snapshot knows no nodes, and takes all.
func (ad *Adviser) Check(key state.Key, registers map[string][]byte) error {
	if key.Resource() != state.AddressPools || ad.env.Passive || len(registers) == 0 {
		return nil
	}
	var next state.AddressPool
	value, err := state.BuildObject(state.Written(nil, registers))
	if err := cmp.Or(err, state.Convert(value, &next)); err != nil {
		return fmt.Errorf("%w: %w", step.ErrInvalid, err)
	}
	given, wanted := map[netip.Addr]*state.Pool{}, next.Spec.Floats()
	total := len(wanted)
	for _, pool := range ad.services.Pools() {
		for _, a := range pool.Addresses {
			if given[a] == nil || pool.Key == key {
				given[a] = pool
			}
		}
		total += len(pool.Addresses) * step.Count(pool.Key != key)
	}
	for _, a := range wanted {
		why := ad.obstacle(a)
		switch pool := given[a]; {
		case pool != nil && pool.Key == key:
			continue
		case pool != nil:
			why = "is in the pool " + pool.Name + " already"
		case total > state.FloatsMax:
			why = fmt.Sprintf("does not fit: a cluster has at most %d floating addresses", state.FloatsMax)
		}
		if why != "" {
			return fmt.Errorf("%w: %s %s", step.ErrInvalid, a, why)
		}
	}
	return nil
}

// obstacle says why no node can hold an address; empty: one can.
func (ad *Adviser) obstacle(a netip.Addr) string {
	var subnets []string
	within := false
	for _, name := range ad.roster.Nodes() {
		status := ad.statuses.Of(name)
		if status == nil {
			continue
		}
		if status.HostIP == a.String() || slices.ContainsFunc(status.Floating.Links, func(l state.Link) bool { return l.Subnet.Addr() == a }) {
			return "is the own address of " + name + "; choose one that no machine has"
		}
		for _, link := range status.Floating.Links {
			subnet := link.Subnet.Masked()
			if subnet.Addr() == a || a.Is4() && subnet.Contains(a) && !subnet.Contains(a.Next()) {
				return fmt.Sprintf("stands for the whole network %s; choose an address or a range without it", subnet)
			}
			within, subnets = within || subnet.Contains(a), append(subnets, subnet.String())
		}
	}
	slices.Sort(subnets)
	switch {
	case within:
		return ""
	case len(subnets) == 0:
		return "cannot be held: no node reports a network card on a LAN. That needs this version of holon, running as root with Services"
	}
	return "is in no node's subnet; choose a free address in " + strings.Join(slices.Compact(subnets), " or ")
}
