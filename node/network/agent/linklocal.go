package agent

import (
	"maps"
	"net"
	"net/netip"
	"slices"

	"holon/p2p/hostaddr"
)

// linkLocal follows the cards that have only an IPv4 link-local address, as on a LAN without DHCP.
type linkLocal struct {
	changes *hostaddr.Changes
	cards   map[string]netip.Addr
}

// look reports whether they have changed. If they cannot be listed, they stay as they were until the next look.
func (l *linkLocal) look() (changed bool) {
	if !l.changes.Any() {
		return false
	}
	cards, err := linkLocalCards()
	if err != nil {
		l.changes.Again()
		return false
	}
	changed, l.cards = !maps.Equal(cards, l.cards), cards
	return changed
}

func linkLocalCards() (map[string]netip.Addr, error) {
	own, err := hostaddr.Look()
	if own = slices.DeleteFunc(own, func(a hostaddr.Address) bool { return !a.IsLinkLocalUnicast() }); len(own) == 0 {
		return nil, err
	}
	all, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	cards := map[string]netip.Addr{}
	for _, card := range all {
		addrs, err := card.Addrs()
		if err != nil {
			return nil, err
		}
		for _, a := range addrs {
			if p, err := netip.ParsePrefix(a.String()); err == nil && slices.Contains(own, hostaddr.Address{Addr: p.Addr()}) {
				cards[card.Name] = p.Addr()
			}
		}
	}
	return cards, nil
}
