// Package float decides when a node takes, defends and gives up a floating address. It is a state machine without I/O.
//
// The cluster only advises. The LAN decides, as in RFC 5227: a node takes an address when its probes get no answer, and a
// holder that hears another one defends the address once and then gives it up. So nodes that cannot reach each other's mesh
// still end with one holder, and holon never fights a device that has the address. The packets are plain ARP and neighbour
// discovery; only the pauses are shorter than the RFC's, which would take seven seconds for a failover.
package float

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/network"
)

// Lifetime is how long the kernel keeps an address after a Put. It frees the address for other nodes if all of holon is killed here.
const Lifetime = 15 * time.Second

// UnattendedAfter is how long a daemon is silent before its Machine is Unattended. Other nodes wait longer before they take an address.
const UnattendedAfter = 12 * time.Second

// Card is a network card of this host.
type Card struct {
	Index   int
	MAC     network.MAC
	Down    bool           // it has no carrier
	Subnets []netip.Prefix // with the host's own addresses in them
	Floats  []netip.Addr   // the floating addresses that are on it
}

// Packet is what another card has said about an address.
type Packet struct {
	Card    int // that heard it
	From    network.MAC
	Address netip.Addr
	Probe   bool // it asks whether anybody has the address; otherwise it has it
}

// Verb is what to do with an address.
type Verb uint8

// The verbs.
const (
	Probe    Verb = iota + 1 // ask who has it
	Put                      // add it to the card, or renew its Lifetime
	Announce                 // tell all neighbours that it is here
	Drop                     // remove it from the card
	Count                    // call Quiet if no connection to it waits for an answer
)

// Action is one thing for the shell to do.
type Action struct {
	Verb    Verb
	Address netip.Addr
	Card    int
}

// Machine is the state of one host. The zero value is ready. Times are those of any clock that does not jump.
type Machine struct {
	// Stubborn makes holders ignore each other. It is a planted bug for tests.
	Stubborn bool
	// Unattended says that no daemon keeps the advice and the Services up to date, so that holders yield.
	Unattended bool

	cards  []Card
	own    []network.MAC
	echoes map[network.MAC]netip.Addr // those of own that are no cards and have answered on a LAN, and for which address
	claims map[netip.Addr]*claim
	out    []Action
}

// Advise replaces the addresses and the advice about them.
func (m *Machine) Advise(now time.Duration, floats []network.Float) {
	before := m.claims
	m.claims = make(map[netip.Addr]*claim, len(floats))
	for _, f := range floats {
		c := before[f.Address]
		if c == nil {
			c = &claim{machine: m, advice: f, since: now, pace: retryMin}
			m.place(now, c)
		}
		c.advise(now, f)
		m.claims[f.Address] = c
		delete(before, f.Address)
	}
	for _, c := range sorted(before) {
		c.release(now, "")
	}
}

// SetCards replaces the cards of the host, the preferred one first.
func (m *Machine) SetCards(now time.Duration, cards []Card) {
	m.cards = cards
	for _, c := range sorted(m.claims) {
		m.place(now, c)
	}
}

// SetOwn replaces the MACs of all the host's interfaces, also of those without an address.
func (m *Machine) SetOwn(macs []network.MAC) {
	m.own = macs
	maps.DeleteFunc(m.echoes, func(mac network.MAC, _ netip.Addr) bool { return !slices.Contains(macs, mac) })
}

// place chooses the card for an address. One that is on a card already was held before this process began, and stays.
func (m *Machine) place(now time.Duration, c *claim) {
	card := m.cardFor(c.advice.Address)
	there := slices.Contains(card.Floats, c.advice.Address)
	moved := card.Index != c.card.Index
	if moved {
		c.release(now, "")
	}
	switch c.card = card; {
	case moved && there:
		c.hold(now)
	case c.phase >= holding && !there:
		c.beat = now // a network manager has cleared the card
	}
}

// cardFor is the zero Card if this host cannot hold the address.
func (m *Machine) cardFor(a netip.Addr) (best Card) {
	for _, card := range m.cards {
		for _, subnet := range card.Subnets {
			if subnet.Addr() == a {
				return Card{}
			}
			if subnet.Contains(a) && !card.Down && (best.Index == 0 || slices.Contains(card.Floats, a)) {
				best = card
			}
		}
	}
	return best
}

// Hear takes a packet from the LAN, and reports whether it matters. Most are about other addresses, and two cards of one
// host on one switch hear each other.
func (m *Machine) Hear(now time.Duration, p Packet) bool {
	c := m.claims[p.Address]
	if c == nil || c.card.Index != p.Card || slices.ContainsFunc(m.cards, func(own Card) bool { return own.MAC == p.From }) {
		return false
	}
	if slices.Contains(m.own, p.From) {
		return m.noteEcho(p)
	}
	c.hear(now, p)
	return true
}

// noteEcho reports whether an interface was not yet known to be on a LAN. Linux answers ARP for any address of the host on every
// interface that gets the question, so other nodes hear that one too, and must know whose it is.
func (m *Machine) noteEcho(p Packet) (news bool) {
	if _, known := m.echoes[p.From]; known {
		return false
	}
	if m.echoes == nil {
		m.echoes = map[network.MAC]netip.Addr{}
	}
	m.echoes[p.From] = p.Address
	return true
}

// Quiet answers a Count.
func (m *Machine) Quiet(now time.Duration, a netip.Addr) {
	if c := m.claims[a]; c != nil && c.phase == pausing {
		c.enter(now, leaving)
	}
}

// Failed says that a Probe or a Put could not be carried out. The node leaves the address to others for a while.
func (m *Machine) Failed(now time.Duration, a netip.Addr) {
	if c := m.claims[a]; c != nil {
		c.release(now+beatEvery, "")
	}
}

// Never is the time at which an idle Machine wants its next Step.
const Never = time.Duration(1<<63 - 1)

// Step is called after each other method, and at the time that it returned last.
func (m *Machine) Step(now time.Duration) (do []Action, wake time.Duration) {
	wake = Never
	for _, c := range sorted(m.claims) {
		wake = min(wake, c.step(now))
	}
	do, m.out = m.out, nil
	return do, wake
}

// Paused lists the addresses at which this host must drop requests for new connections, because they are about to move.
// The clients repeat them, and reach the next holder.
func (m *Machine) Paused() (paused []netip.Addr) {
	for _, c := range sorted(m.claims) {
		if c.phase >= pausing {
			paused = append(paused, c.advice.Address)
		}
	}
	return paused
}

// Report is what the node tells the cluster.
func (m *Machine) Report() (r state.Floating) {
	for _, card := range m.cards {
		for _, subnet := range card.Subnets {
			if len(r.Links) < state.LinksMax {
				r.Links = append(r.Links, state.Link{Subnet: subnet, MAC: string(card.MAC), Down: card.Down})
			}
		}
	}
	for _, mac := range slices.Sorted(maps.Keys(m.echoes)) {
		at := slices.IndexFunc(r.Links, func(l state.Link) bool { return l.Subnet.Contains(m.echoes[mac]) })
		if at >= 0 && len(r.Links) < state.LinksMax {
			r.Links = append(r.Links, state.Link{Subnet: r.Links[at].Subnet, MAC: string(mac), Down: r.Links[at].Down})
		}
	}
	for _, c := range sorted(m.claims) {
		a := c.advice.Address
		if c.phase >= holding {
			r.Held = append(r.Held, a)
		}
		if c.phase >= leaving {
			r.Leaving = append(r.Leaving, a)
		}
		if c.other != "" && !c.advice.Vouched {
			r.Seen = append(r.Seen, state.Sighting{Address: a, MAC: string(c.other)})
		}
	}
	return r
}

func sorted(claims map[netip.Addr]*claim) []*claim {
	return slices.SortedFunc(maps.Values(claims), func(a, b *claim) int { return a.advice.Address.Compare(b.advice.Address) })
}
