package run

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core/internal/step"
	"holon/runtime"
)

// Admission sets a device aside for each of a run's state.DeviceNeeds. The runtime keeps that list with the pod, so the
// next daemon knows who has which stick. A pod whose device has gone, or has come back under another number, is stopped
// and goes through admission again: that gives it the device anew, or refuses it so that the scheduler looks elsewhere.

// DeviceChanged is the reason of the Event of such a pod.
const DeviceChanged = "DeviceChanged"

// seats is what is set aside for a run: NAME@STAMP for each of its needs, with commas.
type seats string

func seatOf(d *step.Device) string { return d.Names[0] + "@" + d.Stamp }

func (s seats) list() []string {
	return strings.FieldsFunc(string(s), func(r rune) bool { return r == ',' })
}

// count is how many of the seats are on a device, whatever its stamp is now.
func (s seats) count(d *state.Device) (n int) {
	for _, seat := range s.list() {
		n += step.Count(seat[:max(strings.LastIndexByte(seat, '@'), 0)] == d.Names[0])
	}
	return n
}

func (tb *table) seatsOf(r *record) seats {
	if pod, here := tb.seen[r.id]; here {
		return seats(pod.Devices)
	}
	return r.seats
}

// holder is a pod that has devices.
type holder struct {
	name  string
	slot  state.SlotID // zero for a pod without a run
	seats seats
}

func (ad *admission) holders() (all []holder) {
	for id := range ad.table.strangers {
		if pod := ad.table.seen[id]; pod.Devices != "" {
			all = append(all, holder{name: pod.Namespace + "/" + pod.Name, seats: seats(pod.Devices)})
		}
	}
	for id, r := range ad.table.runs {
		pod, here := ad.table.seen[id]
		switch s := ad.table.seatsOf(r); {
		case s == "" || r.kept || !r.admitted && !here:
		case here:
			all = append(all, holder{pod.Namespace + "/" + pod.Name, r.slot.ID, s})
		case r.workload != nil:
			all = append(all, holder{r.workload.Namespace + "/" + r.name(), r.slot.ID, s})
		}
	}
	return all
}

// vacant is this node's devices with the seats that some holders leave.
func (ad *admission) vacant(holders []holder) []state.Device {
	devices := ad.env.Host.Offered()
	for i := range devices {
		for _, h := range holders {
			devices[i].Seats -= h.seats.count(&devices[i])
		}
	}
	return devices
}

// seat finds the devices of a run, or else the reason to refuse it and a sentence. It leaves the runs that wait behind it
// the devices that they name, if others will do.
func (ad *admission) seat(r *record, behind []*record) (found seats, reason, why string) {
	needs, all := r.needsOn(&ad.env.Host).Devices, ad.env.Host.Offered()
	for _, name := range needs {
		if state.Seats(all, name) == 0 {
			return "", state.DeviceMissing, "it does not have the device " + name
		}
	}
	var others, list []string
	for _, o := range behind {
		others = append(others, o.needsOn(&ad.env.Host).Devices...)
	}
	holders := ad.holders()
	free := ad.vacant(holders)
	at, lacks := state.Seat(free, others, needs)
	if lacks != "" {
		at, lacks = state.Seat(free, nil, needs)
	}
	if lacks == "" {
		for _, i := range at {
			list = append(list, seatOf(&ad.env.Host.Devices[i]))
		}
		return seats(strings.Join(list, ",")), "", ""
	}
	reason, why = state.DeviceTaken, "it has too few of the device "+lacks
	if user := userOf(lacks, all, holders); user != "" {
		why = fmt.Sprintf("the device %s is in use by pod %s", lacks, user)
	}
	strangers := slices.DeleteFunc(holders, func(h holder) bool { return h.slot == r.slot.ID })
	if _, still := state.Seat(ad.vacant(strangers), nil, needs); still == "" {
		reason = state.DeviceHandover
	}
	return "", reason, why
}

// userOf is the first pod, by name, that has a device of a name.
func userOf(name string, devices []state.Device, holders []holder) (first string) {
	for _, h := range holders {
		uses := slices.ContainsFunc(devices, func(d state.Device) bool { return d.Answers(name) && h.seats.count(&d) > 0 })
		if uses && (first == "" || h.name < first) {
			first = h.name
		}
	}
	return first
}

// admitDevices takes the reason for which admission refuses a run so far, and gives the one that counts. A port in use
// gives way to a device, because a rollout stops the old pod for a device, and that frees its ports too.
func (ad *admission) admitDevices(r *record, behind []*record, reason string) string {
	if len(r.needsOn(&ad.env.Host).Devices) == 0 {
		return reason
	}
	why := ""
	if reason == "" || reason == string(runtime.PortTaken) {
		var refusal string
		r.seats, refusal, why = ad.seat(r, behind)
		reason = cmp.Or(refusal, reason)
	}
	if why != r.message && (why != "" || strings.HasPrefix(r.refused, "Device")) {
		r.message = why
		ad.env.Journal.Note(step.ReportChanged)
	}
	return reason
}

// granted finds the devices that a run has, by the names that it needs them under; lost names one that is no longer so.
func (tb *table) granted(r *record) (byName map[string][]*step.Device, lost string) {
	has, devices := tb.seatsOf(r).list(), tb.env.Host.Devices
	byName = map[string][]*step.Device{}
	for i, name := range r.needsOn(&tb.env.Host).Devices {
		at := slices.IndexFunc(devices, func(d step.Device) bool { return i < len(has) && seatOf(&d) == has[i] && d.Answers(name) })
		if at < 0 {
			return nil, name
		}
		byName[name] = append(byName[name], &devices[at])
	}
	return byName, ""
}

// giveDevices adds to the order for a pod what is set aside for it.
func (tb *table) giveDevices(r *record, spec *runtime.Spec) error {
	if len(r.needsOn(&tb.env.Host).Devices) == 0 {
		return nil
	}
	byName, lost := tb.granted(r)
	if lost != "" {
		return errors.New("the device " + lost + " is gone")
	}
	spec.Devices = string(tb.seatsOf(r))
	kept := map[string]int{} // by the containers so far that go on running
	for i, c := range state.Containers(&r.template.Spec) {
		var files []runtime.Device
		for _, wish := range valid.Extras(r.template.Annotations).Devices(c.Name) {
			files = append(files, filesFor(byName[wish.Source][0], wish)...)
		}
		counts := state.DevicesOf(&c)
		for _, name := range slices.Sorted(maps.Keys(counts)) {
			for _, d := range byName[name][kept[name]:][:counts[name]] {
				files = append(files, d.Files...)
			}
			if i >= len(r.template.Spec.InitContainers) || state.Sidecar(&c) {
				kept[name] += counts[name]
			}
		}
		for _, f := range files { // a shared device may have been counted twice
			given := &spec.Containers[i].Devices
			if !slices.ContainsFunc(*given, func(o runtime.Device) bool { return o.Target == f.Target && o.CDI == f.CDI }) {
				*given = append(*given, f)
			}
		}
	}
	return nil
}

// filesFor puts the files of a device where a container wants them.
func filesFor(d *step.Device, wish valid.DeviceWish) (files []runtime.Device) {
	for _, f := range d.Files {
		if f.CDI != "" {
			files = append(files, f)
		} else if rest, ok := strings.CutPrefix(f.Target, wish.Source); ok && (rest == "" || rest[0] == '/') {
			f.Target, f.Access = wish.Target+rest, wish.Access
			files = append(files, f)
		}
	}
	return files
}
