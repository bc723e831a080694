package testenv

import (
	"fmt"
	"os/exec"
)

// Network is the need of a test that changes routes or the packet filter. Its TestMain calls [Isolate].
func Network() error { return Missing(Time, Isolation, Program("ip", "nft", "iptables")) }

// Machine is the need of a suite that runs real nodes or containers. Its TestMain calls Isolate(AsMachine).
func Machine() error { return Missing(Time, Root, Program("ip", "mount"), Isolation) }

// AsMachine is a setup for [Isolate] that makes the namespaces look like a machine: /sys shows their own interfaces, named network
// namespaces are their own, and a LAN that leads nowhere has the default route. It does nothing where [Machine] cannot be met.
func AsMachine() error {
	if Missing(Time, Root, Program("ip", "mount")) != nil {
		return nil
	}
	return Script(`
		sys=$(mktemp -d); mount -t sysfs sysfs $sys; mount --rbind /sys/fs/cgroup $sys/fs/cgroup; mount --move $sys /sys; rmdir $sys
		mkdir -p /run/netns; mount -t tmpfs tmpfs /run/netns
		ip link add lan type veth peer name wire
		for link in wire lan; do
			[ ! -e /proc/sys/net/ipv6 ] || ip link set $link addrgenmode none # an address that comes late aborts Chromium's requests
			ip link set $link up
		done
		ip address add 198.18.0.10/24 dev lan; ip route add default dev lan
		for server in $(sed -n 's/^nameserver *\([0-9.]*\) *$/\1/p' /etc/resolv.conf || true); do
			ip route replace unreachable $server # so that a lookup fails at once
		done`)()
}

// Script is a setup for [Isolate] that is written for sh.
func Script(text string) func() error {
	return func() error {
		if out, err := exec.Command("sh", "-exc", text).CombinedOutput(); err != nil {
			return fmt.Errorf("%w\n%s", err, out)
		}
		return nil
	}
}
