package route

import (
	"errors"
	"fmt"
	"net/netip"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// A Way is where this host sends packets for an address.
type Way struct {
	Own    bool   // the address is the host's
	Device uint32 // its index
}

// WayTo looks an IPv4 address up, and fails if there is no route.
func WayTo(a netip.Addr) (Way, error) {
	r := nl.NewNetlinkRequest(unix.RTM_GETROUTE, 0)
	r.AddData(&nl.RtMsg{RtMsg: unix.RtMsg{Family: unix.AF_INET, Dst_len: 32}})
	r.AddData(nl.NewRtAttr(unix.RTA_DST, a.AsSlice()))
	answer, err := routeLine.ask(r)
	if err == nil && len(answer) < unix.SizeofRtMsg {
		err = errors.New("the kernel does not answer")
	}
	if err != nil {
		return Way{}, fmt.Errorf("find the route to %s: %w", a, err)
	}
	w := Way{Own: nl.DeserializeRtMsg(answer).Type == unix.RTN_LOCAL}
	if index := attribute(answer[unix.SizeofRtMsg:], unix.RTA_OIF); len(index) == 4 {
		w.Device = nl.NativeEndian().Uint32(index)
	}
	return w, nil
}

// DeviceName asks for one device, where net.InterfaceByIndex would list them all.
func (w Way) DeviceName() (string, error) {
	var r unix.Ifreq
	r.SetUint32(w.Device)
	if err := routeLine.use(func(fd int) error { return unix.IoctlIfreq(fd, unix.SIOCGIFNAME, &r) }); err != nil {
		return "", fmt.Errorf("name the device with the index %d: %w", w.Device, err)
	}
	return r.Name(), nil
}
