package lan

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"holon/node/network"
	"holon/node/network/float"
	"holon/p2p/hostaddr"
)

// cards lists the Ethernet and Wi-Fi cards by which other machines reach this host. VPNs and the bridges of containers are none.
func (*ethernet) cards() (cards []float.Card, err error) {
	own, err := hostaddr.Look()
	if err != nil {
		return nil, fmt.Errorf("list the network cards: %w", err)
	}
	all, err := netlink.AddrList(nil, netlink.FAMILY_ALL)
	if err != nil {
		return nil, fmt.Errorf("list the addresses of the network cards: %w", err)
	}
	for _, address := range own {
		at := slices.IndexFunc(all, func(a netlink.Addr) bool { return prefixOf(a.IPNet).Addr() == address.Addr })
		if address.Inner || address.IsLinkLocalUnicast() || at < 0 { // no floating address is link-local
			continue
		}
		i := slices.IndexFunc(cards, func(c float.Card) bool { return c.Index == all[at].LinkIndex })
		if i < 0 {
			card, ok := cardOf(all[at].LinkIndex, all)
			if !ok {
				continue
			}
			i, cards = len(cards), append(cards, card)
		}
		cards[i].Subnets = append(cards[i].Subnets, prefixOf(all[at].IPNet))
	}
	return cards, nil
}

// macs leaves out macvtaps, which have the MAC of their virtual machine: that is another device.
func (*ethernet) macs() (macs []network.MAC, err error) {
	links, err := netlink.LinkList()
	if err != nil {
		return nil, fmt.Errorf("list the network interfaces: %w", err)
	}
	for _, link := range links {
		if mac := link.Attrs().HardwareAddr; len(mac) == macBytes && link.Type() != "macvtap" {
			macs = append(macs, network.MAC(mac.String()))
		}
	}
	return macs, nil
}

func cardOf(index int, all []netlink.Addr) (card float.Card, ok bool) {
	link, err := netlink.LinkByIndex(index)
	if err != nil {
		return card, false // it has just gone
	}
	is := link.Attrs()
	card = float.Card{Index: index, MAC: network.MAC(is.HardwareAddr.String()), Down: is.RawFlags&unix.IFF_RUNNING == 0}
	for _, a := range all {
		if a.LinkIndex == index && floats(a.IPNet, a.Flags) {
			card.Floats = append(card.Floats, prefixOf(a.IPNet).Addr())
		}
	}
	return card, len(is.HardwareAddr) == macBytes && is.RawFlags&(unix.IFF_BROADCAST|unix.IFF_NOARP) == unix.IFF_BROADCAST
}

func prefixOf(n *net.IPNet) netip.Prefix {
	a, _ := netip.AddrFromSlice(n.IP)
	bits, _ := n.Mask.Size()
	return netip.PrefixFrom(a.Unmap(), bits)
}

func floats(n *net.IPNet, flags int) bool { return hostaddr.Floats(prefixOf(n), flags) }

// watch follows the kernel's notices. Pods come and go with their veths, and every renewal is a notice, too: those are left out.
func (*ethernet) watch(ctx context.Context, changed func()) {
	for ctx.Err() == nil {
		if followNotices(ctx, changed); ctx.Err() == nil { // a subscription ends when its buffer overflows
			changed()
		}
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
}

func followNotices(ctx context.Context, changed func()) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	links, addresses := make(chan netlink.LinkUpdate), make(chan netlink.AddrUpdate)
	if netlink.LinkSubscribe(links, ctx.Done()) != nil {
		return
	}
	defer discard(stop, links)
	if netlink.AddrSubscribe(addresses, ctx.Done()) != nil {
		return
	}
	defer discard(stop, addresses)
	for changed(); ; {
		select {
		case <-ctx.Done():
			return
		case l, open := <-links:
			if !open {
				return
			}
			if !strings.HasPrefix(l.Attrs().Name, "veth") {
				changed()
			}
		case a, open := <-addresses:
			if !open {
				return
			}
			if a.LinkAddress.IP.IsGlobalUnicast() && (!a.NewAddr || !floats(&a.LinkAddress, a.Flags)) {
				changed()
			}
		}
	}
}

// discard ends a subscription, and waits until the library's goroutine has closed its channel.
func discard[T any](stop func(), notices <-chan T) {
	stop()
	for range notices {
		continue
	}
}

// onCard is an address as hostaddr.Floats knows it. Being deprecated, it is never chosen as the source of a connection.
func onCard(a netip.Addr, index int) (netlink.Link, *netlink.Addr) {
	address := &netlink.Addr{
		IPNet: &net.IPNet{IP: a.AsSlice(), Mask: net.CIDRMask(a.BitLen(), a.BitLen())}, ValidLft: int(float.Lifetime / time.Second),
	}
	if a.Is6() {
		address.Flags = unix.IFA_F_NODAD | unix.IFA_F_NOPREFIXROUTE // the probes were that detection
	}
	return &netlink.Device{LinkAttrs: netlink.LinkAttrs{Index: index}}, address
}

// RemoveAll takes the floating addresses off all cards, for a process that was killed.
func RemoveAll() error {
	all, err := netlink.AddrList(nil, netlink.FAMILY_ALL)
	for _, a := range all {
		if floats(a.IPNet, a.Flags) && a.ValidLft <= int(float.Lifetime/time.Second) {
			err = errors.Join(err, drop(prefixOf(a.IPNet).Addr(), a.LinkIndex))
		}
	}
	return err
}

func drop(a netip.Addr, index int) error {
	if err := netlink.AddrDel(onCard(a, index)); err != nil && !errors.Is(err, unix.EADDRNOTAVAIL) {
		return fmt.Errorf("remove %s: %w", a, err)
	}
	return nil
}
