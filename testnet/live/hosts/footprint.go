package hosts

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// footprintScript prints the host's network. The tables that iptables keeps in nftables are read through iptables.
const footprintScript = `
ip -brief link; ip -brief address; ip -4 route show table all; ip -4 rule; ip -6 rule; ip netns
ip -6 route show table all | grep -v '^\(local\|anycast\) fe80:' || true
nft list tables | grep -Ev '^table ip6? (filter|nat)$' | while read -r table; do nft list $table; done
iptables-save; ip6tables-save
`

// shared are lines of iptables-save that are no trace of holon: comments, tables, built-in chains, and what Podman
// sets up once for all its networks and never removes.
var shared = regexp.MustCompile(`^(#|\*|COMMIT|:[A-Z]+ ACCEPT|:NETAVARK(_FORWARD|-HOSTPORT-|_ISOLATION)|` +
	`-A NETAVARK-HOSTPORT-(MASQ|SETMARK) |-A [A-Z]+ .*-j NETAVARK(_FORWARD|-HOSTPORT-|_ISOLATION))`)

// Footprint lists the host's links, addresses, routes, rules, firewall and network namespaces, in lines that can be compared.
func (h *Host) Footprint(ctx context.Context) ([]string, error) {
	text, err := h.Enter(ctx, "", "sh", "-ec", footprintScript)
	if err != nil {
		return nil, err
	}
	lines := slices.DeleteFunc(strings.Split(text, "\n"), shared.MatchString)
	all, err := processes(h)
	for _, e := range all[h] {
		if space, err := os.Readlink(fmt.Sprintf("/proc/%d/ns/net", e.pid)); err == nil && !slices.Contains(lines, space) {
			lines = append(lines, space)
		}
	}
	return lines, err
}
