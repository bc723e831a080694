package scheduler

import (
	"math"
	"slices"

	"holon/crdt/state"
)

// lacksDevice says which device a node does not have, or not free, for one more slot; "": none.
func (d *demand) lacksDevice(n *Node) string {
	for _, name := range d.devices {
		if state.Seats(n.Devices, name) == 0 {
			return "node(s) didn't have the device " + name
		}
	}
	switch _, name := state.Seat(n.Devices, n.DevicesUsed, d.devices); {
	case name == "":
		return ""
	case state.IsResource(name):
		return "Insufficient " + name
	default:
		return "node(s) had the device " + name + " in use"
	}
}

// deviceRoom is how many more slots a node has devices for, given that it has them for one. It may be too high where
// pods ask for one device by different names; admission then refuses the rest.
func (d *demand) deviceRoom(n *Node) int64 {
	fit := math.MaxInt32
	for _, name := range d.devices {
		fit = min(fit, (state.Seats(n.Devices, name)-occurrences(n.DevicesUsed, name))/occurrences(d.devices, name))
	}
	return int64(fit)
}

func occurrences(list []string, name string) (count int) {
	for _, s := range list {
		if s == name {
			count++
		}
	}
	return count
}

// bookDevices keeps DevicesUsed sorted, so that the order of bookings does not matter.
func (n *Node) bookDevices(needs []string) {
	for _, name := range needs {
		at, _ := slices.BinarySearch(n.DevicesUsed, name)
		n.DevicesUsed = slices.Insert(n.DevicesUsed, at, name)
	}
}

func (n *Node) releaseDevices(needs []string) {
	for _, name := range needs {
		at := slices.Index(n.DevicesUsed, name)
		n.DevicesUsed = slices.Delete(n.DevicesUsed, at, at+1)
	}
	if len(n.DevicesUsed) == 0 {
		n.DevicesUsed = nil
	}
}
