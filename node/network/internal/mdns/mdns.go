// Package mdns answers for Ingress hosts in .local with a floating address, on the card that holds it. It shares port 5353
// with avahi and with the mesh's discovery. Package localnames decides what is said.
package mdns

import (
	"fmt"
	"maps"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"

	"holon/node/internal/lib/localnames"
	"holon/node/network"
)

// namesMax bounds the names, and with them the burst of probes after an address has moved.
const namesMax = 256

// Names is used by one goroutine at a time. The zero value is ready, and opens nothing until there is a name and an address.
type Names struct {
	floating  []netip.Addr
	vacant    []netip.Addr
	ingresses []network.Ingress
	names     []string
	refused   map[string]string // why a name is not among them

	seen    string        // the host's addresses at the last look; empty: look again
	links   map[int]*link // by the index of the card
	trouble error
}

// Apply follows an update, and reports the names that are not answered.
func (n *Names) Apply(u *network.Update) []network.Problem {
	if u.Floats != nil {
		var floating []netip.Addr
		for _, f := range u.Floats.Addresses {
			floating = append(floating, f.Address)
		}
		if !slices.Equal(floating, n.floating) {
			n.floating, n.seen = floating, ""
		}
	}
	if u.HTTP != nil {
		n.ingresses, n.vacant, n.seen = u.HTTP.Ingresses, u.HTTP.At, ""
		n.chooseNames()
	}
	if n.trouble != nil {
		n.seen = ""
	}
	n.Tend()
	return n.problems()
}

func (n *Names) chooseNames() {
	host, _ := os.Hostname()
	host, _, _ = strings.Cut(strings.ToLower(host), ".")
	n.names, n.refused = nil, map[string]string{}
	for i := range n.ingresses {
		names, _ := localnames.Hosts(&n.ingresses[i])
		for _, name := range names {
			switch {
			case slices.Contains(n.names, name):
			case name == host+".local":
				n.refused[name] = "it is this host's own name; choose another"
			case len(n.names) == namesMax:
				n.refused[name] = fmt.Sprintf("the Ingresses have more than %d names in .local", namesMax)
			default:
				n.names = append(n.names, name)
			}
		}
	}
}

// Tend follows the host's addresses, which say whether this node is the holder. Call it every second or more often.
func (n *Names) Tend() {
	if len(n.links) == 0 && (len(n.names) == 0 || len(n.vacant) == 0) {
		n.trouble = nil
		return
	}
	all, err := net.InterfaceAddrs()
	if err == nil && fmt.Sprint(all) == n.seen {
		return
	}
	var cards []net.Interface
	if err == nil {
		cards, err = net.Interfaces()
	}
	if n.trouble = err; err != nil {
		return
	}
	n.seen = fmt.Sprint(all)
	links := map[int]*link{}
	for _, card := range cards {
		if card.Flags&net.FlagMulticast == 0 || card.Flags&net.FlagLoopback != 0 {
			continue
		}
		if l := n.tendCard(&card); l != nil {
			links[card.Index] = l
		}
	}
	for index, l := range n.links {
		if links[index] == nil {
			l.set(localnames.Wish{}, nil)
			l.close()
		}
	}
	n.links = links
}

// tendCard returns the link that the card needs, if any.
func (n *Names) tendCard(card *net.Interface) *link {
	l := n.links[card.Index]
	addresses, err := card.Addrs()
	if err != nil {
		n.seen = ""
		return l
	}
	var subnets []netip.Prefix
	var own []netip.Addr
	for _, a := range addresses {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			if own = append(own, p.Addr()); !p.IsSingleIP() {
				subnets = append(subnets, p)
			}
		}
	}
	chosen := slices.CompactFunc(localnames.Choose(n.vacant, subnets), func(a, b netip.Addr) bool { return a.Is4() == b.Is4() })
	if len(n.names) == 0 || len(chosen) == 0 {
		return nil
	}
	holding := slices.Contains(own, chosen[0])
	if l == nil && holding {
		if l, err = openLink(card); err != nil {
			n.trouble = fmt.Errorf("cannot share UDP port %d on %s: %w", port, card.Name, err)
		}
	}
	if l != nil {
		l.set(localnames.Wish{Names: n.names, Addresses: chosen, Holding: holding, Floating: slices.Concat(n.floating, n.vacant)}, subnets)
	}
	return l
}

func (n *Names) problems() (problems []network.Problem) {
	why := map[string]string{}
	if len(n.vacant) > 0 {
		maps.Copy(why, n.refused)
	}
	for _, index := range slices.Sorted(maps.Keys(n.links)) {
		for _, rival := range n.links[index].rivals() {
			device := "another device"
			if rival.Address.IsValid() {
				device = "the device at " + rival.Address.String()
			}
			why[rival.Name] = device + " has that name; choose another"
		}
	}
	if n.trouble != nil {
		for _, name := range n.names {
			why[name] = n.trouble.Error()
		}
	}
	for i := 0; i < len(n.ingresses) && len(why) > 0; i++ {
		in := &n.ingresses[i]
		names, _ := localnames.Hosts(in)
		for _, name := range names {
			if why[name] != "" {
				problems = append(problems, network.Problem{
					Namespace: in.Namespace, Name: in.Name, Ingress: true, Text: name + " is not announced by mDNS: " + why[name],
				})
			}
		}
	}
	return problems
}

// Close says no goodbyes: the next network process, or the next holder, gives the same answers.
func (n *Names) Close() {
	for _, l := range n.links {
		l.close()
	}
	*n = Names{}
}
