package step

import (
	"holon/crdt/state"
	"holon/runtime"
)

// Device is one that the shell has found on this host.
type Device struct {
	state.Device
	// Files are what a container gets that asks for it as an extended resource. One that asks for a path gets those
	// whose Target is that path, or lies below it.
	Files []runtime.Device
	// Stamp changes when the files that containers already have no longer lead to the device. It has no @ and no comma.
	Stamp string
}

// Offered is what other nodes are told of this host's devices.
func (h *Host) Offered() (devices []state.Device) {
	for i := range h.Devices {
		devices = append(devices, h.Devices[i].Device)
	}
	return devices
}
