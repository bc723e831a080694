package testnet

import (
	"slices"
	"strings"

	"holon/node/core"
	"holon/runtime"
)

// hasSeat reports whether this machine has a device that a pod was given, as it was then.
func (n *Node) hasSeat(seat string) bool {
	return slices.ContainsFunc(n.devices, func(d core.Device) bool { return seat == d.Names[0]+"@"+d.Stamp })
}

// lostDevice reports whether a device of a pod has been unplugged, or has another number now.
func (n *Node) lostDevice(spec *runtime.Spec) bool {
	return spec.Devices != "" && slices.ContainsFunc(strings.Split(spec.Devices, ","), func(seat string) bool { return !n.hasSeat(seat) })
}

// auditDevices judges the start of a pod: its devices are here, and serve no more pods than they can.
func (n *Node) auditDevices(spec *runtime.Spec) {
	if spec.Devices == "" {
		return
	}
	if n.lostDevice(spec) {
		n.w.violate("anytime: %s starts run %s with the devices %s, which it does not have", n.name, spec.ID, spec.Devices)
	}
	all := spec.Devices
	for _, p := range n.host.Statuses(n.w.now) {
		if p.ID != spec.ID && alive(&p) {
			all += "," + p.Devices
		}
	}
	for _, d := range n.devices {
		if users := strings.Count(all, d.Names[0]+"@"); users > d.Seats {
			n.w.violate("anytime: %s gives %s to %d pods, and it serves %d", n.name, d.Names[0], users, d.Seats)
		}
	}
}
