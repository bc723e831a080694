// Package allot knows which Service has which address and node port, and says who lacks some. Any
// node gives them, so both sides of a split may give one to two Services: the older one keeps it.
package allot

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/network"
)

// Table knows who has what.
type Table struct {
	Addresses Holders[netip.Addr]
	Ports     Holders[int32]
	Due       map[state.Key]time.Duration // Services to be looked at, and since when; 0: they have just changed
}

// Holders are who was given one thing: the Services, and when each was made.
type Holders[P comparable] map[P]map[state.Key]crdt.Stamp

// New is a table of which nobody has anything.
func New() Table {
	return Table{Addresses: Holders[netip.Addr]{}, Ports: Holders[int32]{}, Due: map[state.Key]time.Duration{}}
}

// By is the Service that keeps p: the oldest of those that have it; empty: nobody has it.
func (h Holders[P]) By(p P) (first state.Key) {
	for key, born := range h[p] {
		if first == "" || born.Compare(h[p][first]) < 0 || born == h[p][first] && key < first {
			first = key
		}
	}
	return first
}

// take notes that a Service has p or, if it is gone, had it; whoever has it, too, is due.
func (t *Table) take(s *state.Service, gone bool) {
	one := func(others map[state.Key]crdt.Stamp) {
		for key := range others {
			t.Due[key] = 0
		}
	}
	if s.Given.Address.IsValid() {
		t.Addresses.set(s.Given.Address, s, gone)
		one(t.Addresses[s.Given.Address])
	}
	for _, port := range s.Given.NodePorts {
		t.Ports.set(port, s, gone)
		one(t.Ports[port])
	}
}

func (h Holders[P]) set(p P, s *state.Service, gone bool) {
	switch {
	case !gone && h[p] == nil:
		h[p] = map[state.Key]crdt.Stamp{s.Key: s.Born}
	case !gone:
		h[p][s.Key] = s.Born
	default:
		delete(h[p], s.Key)
		if len(h[p]) == 0 {
			delete(h, p)
		}
	}
}

// Follow takes over what a Service has; nil: there was none, or is none any more.
func (t *Table) Follow(before, now *state.Service) {
	if before != nil {
		t.take(before, true)
		delete(t.Due, before.Key)
	}
	if now != nil {
		t.take(now, false)
		t.Due[now.Key] = 0
	}
}

// Allot says what a Service is to have: what it has, where that is its own and fits.
func (t *Table) Allot(s *state.Service, within netip.Prefix) (next state.Allocation) {
	if s.WantsAddress() || s.Lasts {
		next.Address = choose(t.Addresses, s.Key, s.Given.Address, func(a netip.Addr) bool {
			return within.Contains(a) && !network.Taken(within, a)
		}, func(n int) netip.Addr { return s.AddressIn(within, n) })
	}
	if next.Moves = s.Given.Moves; s.Given.Address.IsValid() && next.Address != s.Given.Address {
		next.Moves++
	}
	if !s.WantsNodePorts() {
		return next
	}
	next.NodePorts = map[string]int32{}
	for i := range s.Spec.Ports {
		port := &s.Spec.Ports[i]
		name := state.PortName(port)
		fits := func(p int32) bool {
			taken := slices.ContainsFunc(s.Spec.Ports[:i], func(o corev1.ServicePort) bool {
				return next.NodePorts[state.PortName(&o)] == p && protocol(&o) == protocol(port)
			})
			return p != 0 && (port.NodePort == 0 || port.NodePort == p) && !taken
		}
		next.NodePorts[name] = choose(t.Ports, s.Key, s.Given.NodePorts[name], fits, func(n int) int32 { return s.NodePort(port, n) })
	}
	return next
}

func protocol(p *corev1.ServicePort) corev1.Protocol { return cmp.Or(p.Protocol, corev1.ProtocolTCP) }

// choose finds something that nobody has; nothing if state.ChoicesMax are taken.
func choose[P comparable](h Holders[P], key state.Key, has P, fits func(P) bool, choice func(n int) P) (none P) {
	if fits(has) && h.By(has) == key {
		return has
	}
	for n := range state.ChoicesMax {
		if p := choice(n); fits(p) {
			if holder := h.By(p); holder == "" || holder == key {
				return p
			}
		}
	}
	return none
}

// Same reports whether two allocations are equal.
func Same(a, b *state.Allocation) bool {
	return a.Address == b.Address && maps.Equal(a.NodePorts, b.NodePorts)
}
