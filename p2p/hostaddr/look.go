package hostaddr

import (
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
)

// Look lists the addresses that this host has now, in the order of Order. Floating addresses that it holds are not its own.
func Look() ([]Address, error) {
	interfaces, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	own, err := assigned()
	if err != nil {
		return nil, err
	}
	// Without these files, nothing is known but names.
	routes4, _ := os.ReadFile("/proc/net/route")
	routes6, _ := os.ReadFile("/proc/net/ipv6_route")
	flags, _ := os.ReadFile("/proc/net/if_inet6")
	gateways := gateways(string(routes4), string(routes6))
	passing := passing(string(flags))
	known, _ := links()
	islands := islands(known)
	var cards []Card
	for _, i := range interfaces {
		if i.Flags&net.FlagUp == 0 {
			continue // it carries nothing
		}
		card := Card{Name: i.Name, Island: islands[i.Index], Addrs: own[i.Index]}
		card.Metric, card.Gateway = gateways[i.Name]
		for _, addr := range card.Addrs {
			if slices.Contains(passing, addr) {
				card.Passing = append(card.Passing, addr)
			}
		}
		cards = append(cards, card)
	}
	return Order(cards), nil
}

// gateways reads which interfaces have a default route, and the lowest metric of those,
// from /proc/net/route and ipv6_route (proc(5)).
func gateways(routes4, routes6 string) map[string]int {
	found := map[string]int{}
	note := func(name, metric string, base int) {
		m, err := strconv.ParseUint(metric, base, 32)
		if have, ok := found[name]; err == nil && (!ok || int(m) < have) {
			found[name] = int(m)
		}
	}
	const none4, none6, refusal = "00000000", "00000000000000000000000000000000", 0x0200 // RTF_REJECT
	for line := range strings.Lines(routes4) {
		// name, destination, gateway, flags, references, use, metric, mask
		if f := strings.Fields(line); len(f) >= 8 && f[1] == none4 && f[7] == none4 {
			note(f[0], f[6], 10)
		}
	}
	for line := range strings.Lines(routes6) {
		// destination, its length, source, its length, next hop, metric, references, use, flags, name
		f := strings.Fields(line)
		if len(f) < 10 || f[0] != none6 || f[1] != "00" || f[9] == "lo" {
			continue
		}
		if flags, err := strconv.ParseUint(f[8], 16, 32); err == nil && flags&refusal == 0 {
			note(f[9], f[5], 16)
		}
	}
	return found
}

// passing reads which IPv6 addresses will not stay, from /proc/net/if_inet6.
func passing(text string) (out []netip.Addr) {
	const temporary, deprecated, tentative = 0x01, 0x20, 0x40 // IFA_F_*
	for line := range strings.Lines(text) {
		f := strings.Fields(line) // address, interface, prefix length, scope, flags, name
		if len(f) < 6 || len(f[0]) != 32 {
			continue
		}
		flags, err := strconv.ParseUint(f[4], 16, 32)
		if err != nil || flags&(temporary|deprecated|tentative) == 0 {
			continue
		}
		var groups []string
		for at := 0; at < len(f[0]); at += 4 {
			groups = append(groups, f[0][at:at+4])
		}
		if addr, err := netip.ParseAddr(strings.Join(groups, ":")); err == nil {
			out = append(out, addr)
		}
	}
	return out
}
