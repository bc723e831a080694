package hosts

import (
	"context"
	"fmt"
	"net/netip"
)

const gateway = "10.77.255.254"

// uplinkScript makes a router of the wire's namespace, which has a link named wan. It takes the gateway and the public address.
// The bridge gets a hardware address of its own, or it would change with the hosts that have power.
const uplinkScript = `
ip link set br0 address 02:00:00:00:ff:fe
ip address add %[1]s/16 dev br0
ip address add %[2]s/24 dev wan
ip link set wan up
echo 1 >/proc/sys/net/ipv4/ip_forward
nft -f - <<END
table ip uplink {
 chain cut { }
 chain input { type filter hook input priority 0; iifname wan drop; }
 chain forward { type filter hook forward priority 0; jump cut; ct status dnat accept; iifname wan ct state new drop; }
 chain prerouting { type nat hook prerouting priority -100; }
 chain postrouting { type nat hook postrouting priority 100; ip saddr %[1]s/16 oifname wan masquerade fully-random; }
}
END
`

// Connect makes each fabric a LAN behind a NAT router of its own, and joins the routers. All those LANs have the same subnet.
// Unlike the router of Behind, these outlive a power cut of the hosts. The hosts must have power now.
func Connect(ctx context.Context, fabrics ...*Fabric) error {
	for i, f := range fabrics {
		cable := fmt.Sprintf("ip link add wan%[1]d type veth peer name wan netns %[2]s; ip link set wan%[1]d master wan up", i, f.first.id())
		if i == 0 {
			cable = "ip link add wan address 02:00:00:00:ff:fd type bridge forward_delay 0"
		}
		if _, err := fabrics[0].first.script(ctx, cable); err != nil {
			return err
		}
		f.public = netip.AddrFrom4([4]byte{198, 51, 100, byte(i + 1)})
		if _, err := f.first.script(ctx, fmt.Sprintf(uplinkScript, gateway, f.public)); err != nil {
			return err
		}
		if err := Each(f.Hosts, func(h *Host) error { return h.setRoute(ctx) }); err != nil {
			return err
		}
	}
	return nil
}

func (h *Host) setRoute(ctx context.Context) error {
	if !h.fabric.public.IsValid() {
		return nil
	}
	_, err := h.Enter(ctx, "", "ip", "route", "replace", "default", "via", gateway)
	return err
}

// Publish has the router of Connect forward a TCP port to the host, and returns where the other fabrics find it.
func (h *Host) Publish(ctx context.Context, port uint16) (netip.AddrPort, error) {
	rule := fmt.Sprintf("add rule ip uplink prerouting iifname wan tcp dport %d dnat to %s", port, h.Address())
	_, err := h.fabric.enter(ctx, rule+"\n", "nft", "-f", "-")
	return netip.AddrPortFrom(h.fabric.public, port), err
}

// CutUplink has the router of Connect drop all that would cross it, without a word to anybody.
func (f *Fabric) CutUplink(ctx context.Context) error {
	_, err := f.enter(ctx, "add rule ip uplink cut iifname wan drop\nadd rule ip uplink cut oifname wan drop\n", "nft", "-f", "-")
	return err
}

// MendUplink undoes CutUplink.
func (f *Fabric) MendUplink(ctx context.Context) error {
	_, err := f.enter(ctx, "flush chain ip uplink cut\n", "nft", "-f", "-")
	return err
}
