package hosts

import (
	"context"
	"fmt"
	"net/netip"
	"os"
)

// routerScript makes a router of a namespace whose eth0 is on the wire: its address there, the host's
// number, the host's first process, how it masquerades, and what it forwards. It has no hairpin NAT.
const routerScript = `
ip address add %[1]s/16 dev eth0
ip link set eth0 up
ip link add lan type bridge mcast_snooping 0 forward_delay 0
ip link add first type veth peer name eth0 netns %[3]s
ip link set first master lan up
ip address add 192.168.%[2]d.1/24 dev lan
ip link set lan up
echo 1 >/proc/sys/net/ipv4/ip_forward
nft -f - <<END
table inet router {
 chain input { type filter hook input priority 0; policy drop; }
 chain forward { type filter hook forward priority 0; ct status dnat accept; iifname eth0 ct state new drop; }
 chain prerouting { type nat hook prerouting priority -100; %[5]s }
 chain postrouting { type nat hook postrouting priority 100; oifname eth0 masquerade %[4]s; }
}
END
`

// Router says what kind of router a host is behind.
type Router struct {
	Cone    bool   // flows keep their source port; otherwise each gets a random one, and no hole can be punched
	Forward string // the TCP and UDP ports that lead to the host, such as "80, 6473-6475"
}

// BehindNAT puts a host behind a symmetric NAT that forwards nothing.
func (h *Host) BehindNAT(ctx context.Context) error { return h.Behind(ctx, Router{}) }

// Behind moves a running host to a private network, behind a masquerading router that takes over its
// Address. It stays there until Heal or a power cut.
func (h *Host) Behind(ctx context.Context, r Router) (err error) {
	if !h.first.running() || h.router != nil {
		return fmt.Errorf("%s has no power, or is behind NAT already", h.Name)
	}
	if err := os.MkdirAll(h.at("router"), 0o700); err != nil {
		return err
	}
	if h.router, err = bear(ctx, "the router of "+h.Name, h.at("router")); err != nil {
		return err
	}
	if _, err := h.first.script(ctx, "ip link set eth0 netns "+h.router.id()); err != nil {
		return err
	}
	ports, forward := "fully-random", ""
	if r.Cone {
		ports = ""
	}
	if r.Forward != "" {
		forward = fmt.Sprintf("iifname eth0 meta l4proto { tcp, udp } th dport { %s } dnat ip to 192.168.%d.2;", r.Forward, h.number)
	}
	if _, err := h.router.script(ctx, fmt.Sprintf(routerScript, h.Address(), h.number, h.first.id(), ports, forward)); err != nil {
		return err
	}
	const private = "ip address add 192.168.%[1]d.2/24 dev eth0; ip link set eth0 up; ip route add default via 192.168.%[1]d.1"
	_, err = h.first.script(ctx, fmt.Sprintf(private, h.number))
	return err
}

// Beside moves a running host to the private network of another one, until its next power cut.
func (h *Host) Beside(ctx context.Context, other *Host) error {
	if !h.first.running() || h.router != nil || other.router == nil {
		return fmt.Errorf("%s needs power and no router, and %s a router", h.Name, other.Name)
	}
	if _, err := h.first.script(ctx, "ip link del eth0"); err != nil {
		return err
	}
	const cable = "ip link add %[1]s type veth peer name eth0 netns %[2]s; ip link set %[1]s master lan up"
	if _, err := other.router.script(ctx, fmt.Sprintf(cable, h.Name, h.first.id())); err != nil {
		return err
	}
	const private = "ip address add 192.168.%[1]d.%[2]d/24 dev eth0; ip link set eth0 up; ip route add default via 192.168.%[1]d.1"
	_, err := h.first.script(ctx, fmt.Sprintf(private, other.number, 2+h.number))
	return err
}

// Redial gives the host's router another Address, as a provider does at night. The host notices nothing.
func (h *Host) Redial(ctx context.Context) error {
	if h.router == nil || h.moves == movesMax {
		return fmt.Errorf("%s has no router, or no address is left for it", h.Name)
	}
	old := h.Address()
	h.moves++
	// The router keeps its flows, as Linux does. But nothing arrives at the old address, and the provider drops what comes from it.
	const script = `ip -4 address flush dev eth0; ip address add %[1]s/16 dev eth0
nft 'add chain inet router in { type filter hook prerouting priority -300; }; add rule inet router in ip daddr %[2]s drop'
nft 'add chain inet router out { type filter hook postrouting priority 200; }; add rule inet router out ip saddr %[2]s drop'`
	_, err := h.router.script(ctx, fmt.Sprintf(script, h.Address(), old))
	return err
}

// Resolve gives the host an /etc/hosts of its own with one name, until its next power cut.
func (h *Host) Resolve(ctx context.Context, name string, at netip.Addr) error {
	const script = "test -e /run/hosts || { touch /run/hosts; mount --bind /run/hosts /etc/hosts; }; cat >/run/hosts"
	_, err := h.Enter(ctx, fmt.Sprintf("127.0.0.1 localhost\n%s %s\n", at, name), "sh", "-ec", script)
	return err
}

// leaveNAT puts the host on the wire again, if it is not.
func (h *Host) leaveNAT(ctx context.Context) error {
	if h.router == nil {
		return nil
	}
	if _, err := h.router.script(ctx, "ip link del first; ip link set eth0 netns "+h.first.id()); err != nil {
		return err
	}
	if err := h.router.kill(ctx); err != nil {
		return err
	}
	h.router = nil
	if _, err := h.first.script(ctx, "ip link set eth0 up"); err != nil {
		return err
	}
	return h.setAddress(ctx)
}

// script runs shell commands in the network namespace of a process.
func (p *process) script(ctx context.Context, text string) (string, error) {
	return output(ctx, "", "nsenter", "--target", p.id(), "--net", "--", "sh", "-ec", text)
}
