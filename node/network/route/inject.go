package route

import (
	"fmt"
	"os"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// Injector hands packets to this host as if they had arrived on one of its devices. It writes them to a tap device of
// its own and has the kernel redirect them, so the other device is not changed. The tap goes away with the process.
type Injector struct {
	tap *netlink.Tuntap
}

// NewInjector needs /dev/net/tun, and the kernel's ingress qdisc, u32 filter and mirred action.
func NewInjector() (*Injector, error) {
	tap := &netlink.Tuntap{
		LinkAttrs: netlink.NewLinkAttrs(), Mode: netlink.TUNTAP_MODE_TAP, Flags: netlink.TUNTAP_NO_PI, NonPersist: true, Queues: 1,
	}
	tap.Name = "holon-probe%d"
	if err := netlink.LinkAdd(tap); err != nil {
		return nil, fmt.Errorf("create a tap device: %w", err)
	}
	i := &Injector{tap}
	_ = os.WriteFile("/proc/sys/net/ipv6/conf/"+tap.Name+"/disable_ipv6", []byte("1"), 0) // fails where there is no IPv6
	err := netlink.LinkSetUp(tap)
	if err == nil {
		err = netlink.QdiscAdd(&netlink.Ingress{QdiscAttrs: netlink.QdiscAttrs{LinkIndex: tap.Index, Parent: netlink.HANDLE_INGRESS}})
	}
	if err != nil {
		i.Close()
		return nil, fmt.Errorf("set up the device %s: %w", tap.Name, err)
	}
	return i, nil
}

// Inject makes IPv4 packets arrive on a device.
func (i *Injector) Inject(device string, packets [][]byte) error {
	to, err := netlink.LinkByName(device)
	if err != nil {
		return fmt.Errorf("find the device %s: %w", device, err)
	}
	own, err := netlink.LinkByIndex(i.tap.Index) // udev may have given it another address
	if err != nil {
		return fmt.Errorf("find the device %s: %w", i.tap.Name, err)
	}
	redirect := netlink.NewMirredAction(to.Attrs().Index)
	redirect.MirredAction = netlink.TCA_INGRESS_REDIR
	attrs := netlink.FilterAttrs{LinkIndex: i.tap.Index, Parent: netlink.MakeHandle(0xffff, 0), Priority: 1, Protocol: unix.ETH_P_IP}
	if err := netlink.FilterAdd(&netlink.U32{FilterAttrs: attrs, Actions: []netlink.Action{redirect}}); err != nil {
		return fmt.Errorf("redirect %s to %s: %w", i.tap.Name, device, err)
	}
	header := slices.Concat([]byte(own.Attrs().HardwareAddr), []byte{2, 0, 0, 0, 0, 1}, []byte{unix.ETH_P_IP >> 8, 0})
	for _, packet := range packets {
		if _, err = i.tap.Fds[0].Write(slices.Concat(header, packet)); err != nil {
			break
		}
	}
	if removed := netlink.FilterDel(&netlink.U32{FilterAttrs: attrs}); err == nil {
		err = removed
	}
	return err
}

// Close removes the tap.
func (i *Injector) Close() { i.tap.Fds[0].Close() }
