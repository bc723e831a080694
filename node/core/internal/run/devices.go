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

func (rn *Runner) seatsOf(r *record) seats {
	if pod, here := rn.seen[r.id]; here {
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

func (rn *Runner) holders() (all []holder) {
	for id := range rn.strangers {
		if pod := rn.seen[id]; pod.Devices != "" {
			all = append(all, holder{name: pod.Namespace + "/" + pod.Name, seats: seats(pod.Devices)})
		}
	}
	for id, r := range rn.runs {
		pod, here := rn.seen[id]
		switch s := rn.seatsOf(r); {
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
func (rn *Runner) vacant(holders []holder) []state.Device {
	devices := rn.env.Host.Offered()
	for i := range devices {
		for _, h := range holders {
			devices[i].Seats -= h.seats.count(&devices[i])
		}
	}
	return devices
}

// seat finds the devices of a run, or else the reason to refuse it and a sentence. It leaves the runs that wait behind it
// the devices that they name, if others will do.
func (rn *Runner) seat(r *record, behind []*record) (found seats, reason, why string) {
	needs, all := rn.needsOf(r).Devices, rn.env.Host.Offered()
	for _, name := range needs {
		if state.Seats(all, name) == 0 {
			return "", state.DeviceMissing, "it does not have the device " + name
		}
	}
	var others, list []string
	for _, o := range behind {
		others = append(others, rn.needsOf(o).Devices...)
	}
	holders := rn.holders()
	free := rn.vacant(holders)
	at, lacks := state.Seat(free, others, needs)
	if lacks != "" {
		at, lacks = state.Seat(free, nil, needs)
	}
	if lacks == "" {
		for _, i := range at {
			list = append(list, seatOf(&rn.env.Host.Devices[i]))
		}
		return seats(strings.Join(list, ",")), "", ""
	}
	reason, why = state.DeviceTaken, "it has too few of the device "+lacks
	if user := userOf(lacks, all, holders); user != "" {
		why = fmt.Sprintf("the device %s is in use by pod %s", lacks, user)
	}
	strangers := slices.DeleteFunc(holders, func(h holder) bool { return h.slot == r.slot.ID })
	if _, still := state.Seat(rn.vacant(strangers), nil, needs); still == "" {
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
func (rn *Runner) admitDevices(r *record, behind []*record, reason string) string {
	if len(rn.needsOf(r).Devices) == 0 {
		return reason
	}
	why := ""
	if reason == "" || reason == string(runtime.PortTaken) {
		var refusal string
		r.seats, refusal, why = rn.seat(r, behind)
		reason = cmp.Or(refusal, reason)
	}
	if why != r.message && (why != "" || strings.HasPrefix(r.refused, "Device")) {
		r.message = why
		rn.env.Journal.Note(step.ReportChanged)
	}
	return reason
}

// granted finds the devices that a run has, by the names that it needs them under; lost names one that is no longer so.
func (rn *Runner) granted(r *record) (byName map[string][]*step.Device, lost string) {
	has, devices := rn.seatsOf(r).list(), rn.env.Host.Devices
	byName = map[string][]*step.Device{}
	for i, name := range rn.needsOf(r).Devices {
		at := slices.IndexFunc(devices, func(d step.Device) bool { return i < len(has) && seatOf(&d) == has[i] && d.Answers(name) })
		if at < 0 {
			return nil, name
		}
		byName[name] = append(byName[name], &devices[at])
	}
	return byName, ""
}

// reseat sends a run that has lost a device through admission again. It reports whether nothing else is to be done with it.
func (rn *Runner) reseat(r *record, here bool) bool {
	if len(rn.needsOf(r).Devices) == 0 {
		return false
	}
	if rn.env.Host.Runtime.Name == "" { // nothing is known of the host yet
		return true
	}
	_, lost := rn.granted(r)
	switch {
	case lost == "":
		return false
	case here:
		what := "is gone; stopping the pod until some node has it"
		if state.Seats(rn.env.Host.Offered(), lost) > 0 {
			what = "is another one now; recreating the pod with it"
		}
		r.stopped = true
		rn.env.Warn(r.about(), DeviceChanged, "the device %s of %s %s", lost, rn.env.Node, what)
		rn.order(r, rn.stopOf(r))
	default:
		r.admitted, rn.outside[r.id] = false, true
		rn.env.Wake(rn.env.Now)
	}
	rn.podsChanged()
	return true
}

// DevicesChanged has the runs looked at that need devices.
func (rn *Runner) DevicesChanged() {
	for id, r := range rn.runs {
		if r.template != nil && len(rn.needsOf(r).Devices) > 0 {
			rn.dirty[id], r.retryAt = true, 0
			rn.pending = true
		}
	}
}

// giveDevices adds to the order for a pod what is set aside for it.
func (rn *Runner) giveDevices(r *record, spec *runtime.Spec) error {
	if len(rn.needsOf(r).Devices) == 0 {
		return nil
	}
	byName, lost := rn.granted(r)
	if lost != "" {
		return errors.New("the device " + lost + " is gone")
	}
	spec.Devices = string(rn.seatsOf(r))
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
