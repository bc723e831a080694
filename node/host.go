package node

import (
	"net/netip"

	"holon/node/core"
	"holon/node/internal/shell/host"
)

// HostUsage is what all programs of a machine use.
type HostUsage = host.HostUsage

// ThisHostUsage reads what is used of this machine.
func ThisHostUsage() (HostUsage, error) { return host.ThisHostUsage() }

// ThisHostSpare reads what is left of this machine's memory, and of the file systems that dirs are on.
func ThisHostSpare(dirs ...string) core.Spare { return host.ThisHostSpare(dirs...) }

// BootTime reads CLOCK_BOOTTIME, which counts while the machine sleeps.
func BootTime() core.Instant { return host.BootTime() }

// SetServer tells under which URL this node's API is reached.
func (n *Node) SetServer(url string) { n.host.Update(func(h *core.Host) { h.Server = url }) }

// SetAPI tells where this host itself reaches the node's API.
func (n *Node) SetAPI(at netip.AddrPort) { n.host.Update(func(h *core.Host) { h.API = at }) }

// SetAddresses tells where this host is reached: the node's own address, which stays the last
// one while there is none, and all that the host has now.
func (n *Node) SetAddresses(own string, all []string) {
	n.host.Update(func(h *core.Host) { h.HostIP, h.Addresses = own, append([]string{}, all...) })
}
