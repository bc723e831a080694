//go:build remote

package podman

import (
	"bytes"
	"context"
	"crypto/rand"
	"net"
	"os"
	"slices"

	"github.com/vishvananda/netlink"
)

// steadyBridges covers the pods that an earlier version has started.
func (r *Runtime) steadyBridges(ctx context.Context) {
	views, _ := r.views(ctx, "") // if Podman is down again, the next connection comes back here
	done := map[string]bool{}    // by subnet; the default network has none
	for _, v := range views {
		if !v.alive() || v.labels[labelHostIP] != "" || done[v.infra.Labels[labelSubnet]] {
			continue
		}
		if ip, _ := r.podIP(ctx, v); ip != "" {
			r.steadyBridge(ip)
			done[v.infra.Labels[labelSubnet]] = true
		}
	}
}

// steadyBridge gives the bridge of a pod a MAC address of its own. Older versions of netavark give it none, so it borrows the
// lowest of its ports and changes when that pod ends. The other pods then send to a gateway that is gone until their ARP entries expire.
func (r *Runtime) steadyBridge(ip string) {
	r.bridgeMu.Lock()
	defer r.bridgeMu.Unlock()
	bridge, err := borrowingBridge(ip)
	if bridge != nil {
		err = netlink.LinkSetHardwareAddr(bridge, lastingAddress(bridge.Attrs()))
	}
	if err != nil {
		r.cfg.Logger.Warn("the bridge of the pods may change its MAC address when one of them ends", "err", err)
	}
}

// borrowingBridge is the one that a pod is on, if it has the address of one of its ports; else nil. A bridge with other ports than
// those of containers is the host's own, and is left alone.
func borrowingBridge(ip string) (netlink.Link, error) {
	routes, err := netlink.RouteGet(net.ParseIP(ip))
	if err != nil || len(routes) == 0 || routes[0].Gw != nil {
		return nil, err
	}
	links, err := netlink.LinkList()
	if err != nil && len(links) == 0 { // a list that another pod's start has interrupted will do
		return nil, err
	}
	at := slices.IndexFunc(links, func(l netlink.Link) bool { return l.Attrs().Index == routes[0].LinkIndex && l.Type() == "bridge" })
	if at < 0 {
		return nil, nil
	}
	var borrower netlink.Link
	for _, port := range links {
		switch {
		case port.Attrs().MasterIndex != routes[0].LinkIndex:
		case port.Type() != "veth":
			return nil, nil
		case bytes.Equal(port.Attrs().HardwareAddr, links[at].Attrs().HardwareAddr):
			borrower = links[at]
		}
	}
	return borrower, nil
}

// lastingAddress is a new one if the kernel will announce it to the pods that run. If not, it is the present one, which lasts once it is set.
func lastingAddress(bridge *netlink.LinkAttrs) net.HardwareAddr {
	if os.WriteFile("/proc/sys/net/ipv4/conf/"+bridge.Name+"/arp_notify", []byte("1"), 0) != nil {
		return bridge.HardwareAddr
	}
	address := make(net.HardwareAddr, 6)
	_, _ = rand.Read(address)
	address[0] = address[0]&^1 | 2 // unicast, locally administered
	return address
}
