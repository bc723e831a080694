package hosts

import (
	"context"
	"fmt"
	"os"
)

// routerScript makes a router of a namespace whose eth0 is on the wire: its address there, the host's
// number, the host's first process. Each flow gets a random port, so no hole can be punched.
const routerScript = `
ip address add %[1]s/16 dev eth0
ip link set eth0 up
ip link add lan type veth peer name eth0 netns %[3]s
ip address add 192.168.%[2]d.1/24 dev lan
ip link set lan up
echo 1 >/proc/sys/net/ipv4/ip_forward
nft -f - <<END
table inet router {
 chain input { type filter hook input priority 0; policy drop; }
 chain forward { type filter hook forward priority 0; iifname eth0 ct state new drop; }
 chain postrouting { type nat hook postrouting priority 100; oifname eth0 masquerade fully-random; }
}
END
`

// BehindNAT moves a running host to a private network, behind a masquerading router that takes over its
// Address. It stays there until Heal or a power cut.
func (h *Host) BehindNAT(ctx context.Context) (err error) {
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
	if _, err := h.router.script(ctx, fmt.Sprintf(routerScript, h.Address(), h.number, h.first.id())); err != nil {
		return err
	}
	const private = "ip address add 192.168.%[1]d.2/24 dev eth0; ip link set eth0 up; ip route add default via 192.168.%[1]d.1"
	_, err = h.first.script(ctx, fmt.Sprintf(private, h.number))
	return err
}

// leaveNAT puts the host on the wire again, if it is not.
func (h *Host) leaveNAT(ctx context.Context) error {
	if h.router == nil {
		return nil
	}
	if _, err := h.router.script(ctx, "ip link del lan; ip link set eth0 netns "+h.first.id()); err != nil {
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
