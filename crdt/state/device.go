package state

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state/valid"
)

// Device is something of a node that pods can be given.
type Device struct {
	// Names are those that pods ask for it by: paths, CDI names and extended resources. The first one stays
	// the same while the device is there, and when it comes back.
	Names []string `cbor:"1,keyasint"`
	Seats int      `cbor:"2,keyasint"` // how many pods it serves at once
}

// Bounds of what a node reports.
const (
	DevicesMax     = 128
	DeviceNamesMax = 16
	// SharedSeats are those of a device that any number of pods may use: as many as a node takes.
	SharedSeats = 110
)

// The reasons for which a node refuses a run that needs a device.
const (
	DeviceMissing = "DeviceMissing"
	DeviceTaken   = "DeviceTaken"
	// DeviceHandover: it would fit if the former revision of its slot stopped.
	DeviceHandover = "DeviceHandover"
)

// Equal reports whether two devices say the same.
func (d Device) Equal(o Device) bool { return d.Seats == o.Seats && slices.Equal(d.Names, o.Names) }

// Answers reports whether pods get the device by a name.
func (d Device) Answers(name string) bool { return slices.Contains(d.Names, name) }

func devicesBounded(devices []Device) bool {
	return len(devices) <= DevicesMax && !slices.ContainsFunc(devices, func(d Device) bool {
		return len(d.Names) == 0 || len(d.Names) > DeviceNamesMax || d.Seats < 0 || d.Seats > RunsMax
	})
}

// Seats is how many pods some devices serve under a name.
func Seats(devices []Device, name string) (seats int) {
	for _, d := range devices {
		if d.Answers(name) {
			seats += d.Seats
		}
	}
	return seats
}

// IsResource tells the name of an extended resource from a path and a CDI name.
func IsResource(name string) bool {
	return strings.Index(name, "/") > 0 && !strings.Contains(name, "=")
}

// advertised turns the extended resources of a list into devices without files.
func advertised(capacity corev1.ResourceList) (devices []Device) {
	for _, name := range slices.Sorted(maps.Keys(capacity)) {
		if q := capacity[name]; IsResource(string(name)) && q.Sign() > 0 {
			devices = append(devices, Device{Names: []string{string(name)}, Seats: int(min(q.Value(), RunsMax))})
		}
	}
	return devices
}

// DevicesOf counts the extended resources that a container asks for; nil if there are none.
func DevicesOf(c *corev1.Container) (counts map[string]int) {
	for name, q := range c.Resources.Limits {
		if IsResource(string(name)) && q.Sign() > 0 {
			if counts == nil {
				counts = map[string]int{}
			}
			counts[string(name)] = int(min(max(q.Value(), 1), valid.DeviceWishesMax))
		}
	}
	return counts
}

// DeviceNeeds lists the name of each seat that a pod needs, sorted. Extended resources add up as Requests do.
// The containers that name one path share one seat.
func DeviceNeeds(t *corev1.PodTemplateSpec) (needs []string) {
	most, lasting := map[string]int{}, map[string]int{}
	for at, list := range [][]corev1.Container{t.Spec.InitContainers, t.Spec.Containers} {
		for i := range list {
			c := &list[i]
			for name, count := range DevicesOf(c) {
				most[name] = max(most[name], lasting[name]+count)
				if at > 0 || Sidecar(c) {
					lasting[name] += count
				}
			}
			for _, w := range valid.Extras(t.Annotations).Devices(c.Name) {
				most[w.Source] = 1
			}
		}
	}
	for name, count := range most {
		needs = append(needs, slices.Repeat([]string{name}, count)...)
	}
	slices.Sort(needs)
	return needs
}

// Seat finds a device for each of needs, as an index into devices, or else names one that lacks. others are the needs
// of the pods that are there already. One device may have several names, so a pod that takes any stick has to make way
// for one that wants a certain stick: this is a bipartite matching. Of devices that would do, the emptiest is taken.
func Seat(devices []Device, others, needs []string) (seats []int, lacks string) {
	if len(needs) == 0 {
		return nil, ""
	}
	m := seating{devices: devices, names: slices.Concat(others, needs), at: make([][]int, len(devices))}
	for i, name := range m.names {
		if !m.seat(i, make([]bool, len(devices))) && i >= len(others) { // one of the others may have lost its device
			return nil, name
		}
	}
	seats = make([]int, len(needs))
	for d, seated := range m.at {
		for _, i := range seated {
			if i >= len(others) {
				seats[i-len(others)] = d
			}
		}
	}
	return seats, ""
}

type seating struct {
	devices []Device
	names   []string
	at      [][]int // by device: the indexes of the names that it serves
}

func (m *seating) seat(i int, tried []bool) bool {
	free := func(d int) int { return m.devices[d].Seats - len(m.at[d]) }
	best := -1
	for d := range m.devices {
		if free(d) > 0 && m.devices[d].Answers(m.names[i]) && (best < 0 || free(d) > free(best)) {
			best = d
		}
	}
	if best >= 0 {
		m.at[best] = append(m.at[best], i)
		return true
	}
	for d := range m.devices {
		if tried[d] || !m.devices[d].Answers(m.names[i]) {
			continue
		}
		tried[d] = true
		for k, other := range m.at[d] {
			if m.seat(other, tried) {
				m.at[d][k] = i
				return true
			}
		}
	}
	return false
}

// room is the capacity of a node, as a Kubernetes ResourceList.
func (s *NodeStatus) room() map[string]any {
	list := s.Allocatable.list()
	for _, d := range s.Devices {
		for _, name := range d.Names {
			if IsResource(name) {
				list[name] = strconv.Itoa(Seats(s.Devices, name))
			}
		}
	}
	return list
}

// noteDevices shows the paths and CDI names of a node, which cannot be the names of resources.
func (s *NodeStatus) noteDevices(annotations map[string]any) {
	names := map[string]bool{}
	for _, d := range s.Devices {
		for _, name := range d.Names {
			if strings.HasPrefix(name, "/") || valid.CDIName(name) {
				names[name] = true
			}
		}
	}
	if delete(annotations, valid.DeviceNamesAnnotation); len(names) > 0 {
		annotations[valid.DeviceNamesAnnotation] = strings.Join(slices.Sorted(maps.Keys(names)), ",")
	}
}

// DeviceNames are the paths and CDI names that a Node shows.
func DeviceNames(n *corev1.Node) []string {
	return strings.FieldsFunc(n.Annotations[valid.DeviceNamesAnnotation], func(r rune) bool { return r == ',' })
}
