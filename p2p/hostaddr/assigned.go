package hostaddr

import (
	"encoding/binary"
	"net/netip"
	"syscall"

	"golang.org/x/sys/unix"
)

// Floats reports whether an address on a card, with its flags IFA_F_*, is a floating one that this host only holds for now.
// holon adds those without a subnet, deprecated and with a lifetime. So they can be told before anything is known of the cluster.
func Floats(address netip.Prefix, flags int) bool {
	return address.IsSingleIP() && flags&(unix.IFA_F_DEPRECATED|unix.IFA_F_PERMANENT) == unix.IFA_F_DEPRECATED
}

// assigned asks the kernel for the host's own addresses, by the index of their interface.
func assigned() (map[int][]netip.Addr, error) {
	table, err := syscall.NetlinkRIB(unix.RTM_GETADDR, unix.AF_UNSPEC)
	if err != nil {
		return nil, err
	}
	messages, err := syscall.ParseNetlinkMessage(table)
	if err != nil {
		return nil, err
	}
	own := map[int][]netip.Addr{}
	for _, m := range messages {
		if m.Header.Type != unix.RTM_NEWADDR || len(m.Data) < unix.SizeofIfAddrmsg {
			continue
		}
		attributes, err := syscall.ParseNetlinkRouteAttr(&m)
		if err != nil {
			return nil, err
		}
		var a netip.Addr
		for _, attribute := range attributes { // on a point-to-point link IFA_ADDRESS is the other end
			if kind := attribute.Attr.Type; kind == unix.IFA_LOCAL || kind == unix.IFA_ADDRESS && !a.IsValid() {
				a, _ = netip.AddrFromSlice(attribute.Value)
			}
		}
		bits, flags, index := int(m.Data[1]), int(m.Data[2]), int(binary.NativeEndian.Uint32(m.Data[4:])) // ifaddrmsg
		if a.IsValid() && !Floats(netip.PrefixFrom(a, bits), flags) {
			own[index] = append(own[index], a.Unmap())
		}
	}
	return own, nil
}
