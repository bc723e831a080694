package testnet

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/core"
	"holon/runtime"
)

// movesFeature: hosts lose their addresses and get others, and pods have the address of their host.
var movesFeature = feature{
	name:    "moves",
	without: []string{"services"}, // which are played on a network for pods
	tune:    func(h *history) { h.Moves = true },
	rises:   []string{"Readdressed", "MadeAnew"},
	join: func(w *World) role {
		return role{operate: w.addresses.readdress, often: 1, calm: w.addresses.calm, judge: w.addresses.judge}
	},
}

// hostAddresses changes them, and judges the pods that are made anew for that.
type hostAddresses struct{ part }

// whereabouts is what the world knows of one host's address.
type whereabouts struct {
	moves int  // how often it has changed
	gone  bool // the cable is out, or no other address is given yet
	// anew are runs that this boot has made for another address, and when; or that they have
	// arrived there.
	anew map[runtime.RunID]time.Duration
}

const arrived = time.Duration(-1)

// unpluggedMax is how long a host may be without an address.
const unpluggedMax = 15 * time.Second

// hostIP is the address of a host, or the last one that it had, as the shell tells it.
func (n *Node) hostIP() string { return fmt.Sprintf("10.0.%d.%d", n.place.moves, n.index+1) }

// addresses are those that it has now.
func (n *Node) addresses() []string {
	if n.place.gone {
		return []string{}
	}
	return []string{n.hostIP()}
}

// readdress takes the address of a host away; after a while it has it again, or another one.
func (ad *hostAddresses) readdress(*Node) {
	w := ad.w
	n := ad.anyNode()
	if n.place.gone {
		return
	}
	w.did("%s loses its address %s", n.name, n.hostIP())
	n.place.gone = true
	n.guarded(n.boot, n.tellHost)
	w.after(time.Duration(ad.rng.Int64N(int64(unpluggedMax))), func() { ad.readdressed(n) })
}

func (ad *hostAddresses) readdressed(n *Node) {
	if !n.place.gone {
		return
	}
	n.place.gone = false
	if ad.rng.IntN(4) > 0 {
		ad.w.Counts.Readdressed++
		n.place.moves++
		clear(n.place.anew) // all have to move once more, in any order
	}
	ad.w.did("%s has the address %s", n.name, n.hostIP())
	n.guarded(n.boot, n.tellHost)
}

// made reports whether a pod was made for the address that its host has.
func (ad *hostAddresses) made(n *Node, p *runtime.Status) bool {
	return slices.Contains(p.HostIPs, n.hostIP())
}

// auditAnew judges that this node makes a pod anew for another address: there is one, the pod
// was made for another, and no other pod of its workload is on its way.
func (ad *hostAddresses) auditAnew(n *Node, f core.Fact, orders []core.Order) {
	w := ad.w
	w.Counts.MadeAnew++
	w.did("%s makes %s anew: %s", n.name, f.About, f.Message)
	if n.place.gone {
		w.violate("anytime: %s makes %s anew and has no address for it", n.name, f.About)
	}
	pods, said := n.host.Statuses(w.now), "says that it makes %s anew, and does not"
	for _, o := range orders {
		spec := n.specs[o.Run]
		if o.Kind != core.Stop || podKey(&spec) != f.About || n.place.anew[o.Run] == w.now {
			continue
		}
		if slices.ContainsFunc(pods, func(p runtime.Status) bool { return p.ID == o.Run && ad.made(n, &p) }) {
			said = "makes %s anew, which has the right address"
			continue // of two runs with one name the other may be meant (seed 1750 of kind moves)
		}
		for id, since := range n.place.anew {
			other := n.specs[id]
			if id != o.Run && sameWorkload(n.presentSlot(id), n.presentSlot(o.Run)) && ad.onItsWay(n, &other, pods, since) {
				w.violate("anytime: %s makes %s anew, and %s of the same workload does not run again yet", n.name, f.About, other.Name)
			}
		}
		n.place.anew[o.Run] = w.now
		return
	}
	w.violate("anytime: %s "+said, n.name, f.About)
}

// onItsWay reports whether a run that was ended for another address is wanted, and has not
// been seen to run there. Nobody waits for it for ever.
func (ad *hostAddresses) onItsWay(n *Node, spec *runtime.Spec, pods []runtime.Status, since time.Duration) bool {
	if ad.w.volumes.rebound(n, spec, runtime.ClaimsOf(spec.Volumes)) {
		return false // its data was given up meanwhile, which stops it for another reason
	}
	if ad.w.cargo.moves(n, spec) || ad.w.archive.stops(n, spec) {
		return false // it is kept down while its volume is copied
	}
	s, wanted := n.slotOf(spec)
	here := s.Home.Node == n.name && !s.HasStandIn() // or it may have no need to come back
	if slices.ContainsFunc(pods, func(p runtime.Status) bool { return p.ID == spec.ID && ad.made(n, &p) && alive(&p) }) {
		n.place.anew[spec.ID] = arrived
	}
	return wanted && here && n.runs(&s, spec.ID) && n.place.anew[spec.ID] != arrived && ad.w.now-since < 40*time.Second
}

// presentSlot is the slot that has a run by what this node knows. A pod that was released or adopted still names its first one.
func (n *Node) presentSlot(run runtime.RunID) string {
	var heir *state.Slot
	for _, key := range slices.Sorted(maps.Keys(n.newest)) {
		if key.Resource() != state.Slots {
			continue
		}
		s, ok, _ := state.DecodeSlot(key, n.newest[key])
		if ok && s.Taken.Run == state.RunID(run) && (heir == nil || s.Taken.Hops >= heir.Taken.Hops) {
			heir = &s
		}
	}
	if heir == nil {
		return n.specs[run].Slot
	}
	return heir.ID.String()
}

func sameWorkload(a, b string) bool {
	one, err1 := state.ParseSlotID(a)
	other, err2 := state.ParseSlotID(b)
	return err1 == nil && err2 == nil && one.Workload == other.Workload
}

// calm gives every host an address for good.
func (ad *hostAddresses) calm() {
	for _, n := range ad.w.nodes {
		ad.readdressed(n)
	}
}

// judge judges, once all is calm, that no pod is left where nobody reaches it. Those of Jobs stay as they are.
func (ad *hostAddresses) judge() {
	w := ad.w
	for _, n := range w.nodes {
		for _, p := range n.host.Statuses(w.now) {
			if !ad.made(n, &p) && n.specs[p.ID].Labels[state.JobNameLabel] == "" {
				w.violate("eventually: %s of %s was made for %v, and its host has %s", p.Name, n.name, p.HostIPs, n.hostIP())
			}
		}
	}
}
