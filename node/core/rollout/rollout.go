// Package rollout says which slots of a workload get its present template next, and whether
// that gets any further.
package rollout

import (
	"maps"
	"math"
	"slices"

	"holon/crdt/state"
)

// Sight is what is seen of slots.
type Sight interface {
	// Available reports whether somebody has a run of a slot at a revision that others may
	// rely on.
	Available(s *state.Slot, revision string) bool
	// Idle reports whether a slot is known to serve nobody.
	Idle(s *state.Slot) bool
	// Known reports whether the template of a revision is here.
	Known(revision string) bool
}

// Capacity is a Sight that knows how full the nodes are. Without it, everything is taken to fit.
type Capacity interface {
	// Room is how many more pods of the present template fit, by node. The map is the caller's.
	Room() map[string]int
	// Node is where a slot's runs take room: on its stand-in while the home is away.
	Node(s *state.Slot) string
	// Stuck reports whether a slot's present run was refused, and no other node takes it.
	Stuck(s *state.Slot) bool
}

// Devices is a Capacity that knows who has the devices of the nodes.
type Devices interface {
	// AwaitsDevice reports whether a slot's present run was refused only because its former one has the device.
	AwaitsDevice(s *state.Slot) bool
}

// boundless is the Capacity of one node that has room for everything.
type boundless struct{}

func (boundless) Room() map[string]int    { return map[string]int{"": math.MaxInt} }
func (boundless) Node(*state.Slot) string { return "" }
func (boundless) Stuck(*state.Slot) bool  { return false }

// Step gives a slot another run.
type Step struct {
	Slot *state.Slot
	Run  state.Run
}

// Done reports whether every slot that has a home runs the present template and no other.
func Done(w *state.Workload, slots []state.Slot) bool {
	for i := range slots {
		if s := &slots[i]; s.Home.Node != "" && (s.Run.Revision != w.Revision || s.Run.Prev != "") {
			return false
		}
	}
	return true
}

// Next moves slots to the present template within the workload's bounds: at
// most MaxSurge slots execute two runs, at most MaxUnavailable have none that is
// available. A slot that serves nobody moves at no cost, and one whose template was
// forgotten on the other side of a split must, though the rollout is paused. slots
// are those wanted.
func Next(w *state.Workload, slots []state.Slot, see Sight) (steps []Step) {
	if Done(w, slots) {
		return nil
	}
	if w.Set() {
		return nextOfSet(w, slots, see)
	}
	p := newPlan(w, slots, see)
	old := p.moveFreely()
	p.surge(old)
	p.replace(old)
	p.giveWay()
	return p.steps()
}

// plan is the next steps of a rollout in the making.
type plan struct {
	w     *state.Workload
	slots []state.Slot
	see   Sight
	nodes Capacity
	done  []Step       // surges whose new run is available
	next  []*state.Run // by position; nil: the slot stays as it is
	// How many more slots may have two runs, or none that is available. Both may be negative.
	maySurge, mayLack int
	surging           map[string]int // by node
}

func newPlan(w *state.Workload, slots []state.Slot, see Sight) *plan {
	p := &plan{w: w, slots: slots, see: see, nodes: boundless{}, next: make([]*state.Run, len(slots)), surging: map[string]int{}}
	if nodes, ok := see.(Capacity); ok {
		p.nodes = nodes
	}
	p.maySurge, p.mayLack = w.Bounds(len(slots))
	for i := range slots {
		switch s := &slots[i]; {
		case s.Home.Node == "":
			p.mayLack--
		case see.Available(s, s.Run.Revision):
			if s.Run.Prev != "" {
				p.done = append(p.done, Step{s, state.Run{Revision: s.Run.Revision, Nonce: s.Run.Nonce}})
			}
		case s.Run.Prev == "":
			p.mayLack--
		default:
			p.maySurge--
			p.surging[p.nodes.Node(s)]++
			if !see.Available(s, s.Run.Prev) {
				p.mayLack--
			}
		}
	}
	return p
}

// move gives a slot the present template, beside a run of prev unless that is empty.
func (p *plan) move(at int, prev string) {
	p.next[at] = &state.Run{Revision: p.w.Revision, Prev: prev, Nonce: p.slots[at].Run.Nonce}
}

// moveFreely moves the slots for which that costs nothing, and returns the positions of the others that are to move.
func (p *plan) moveFreely() (old []int) {
	w := p.w
	for i := range p.slots {
		switch s := &p.slots[i]; {
		case s.Home.Node == "" || s.Run.Revision == w.Revision || (w.Paused || w.OnDelete) && p.see.Known(s.Run.Revision):
		case s.Run.Prev == w.Revision: // back to what still runs
			p.move(i, "")
		case s.Run.Prev != "" && !p.see.Available(s, s.Run.Revision): // the template changed again before the new run was ready
			p.move(i, s.Run.Prev)
		case s.Run.Prev == "" && p.see.Idle(s):
			p.move(i, "")
		default:
			old = append(old, i)
		}
	}
	return old
}

// surge starts new runs beside old ones, first on the nodes that have room. A full node refuses, and the slot then looks for
// another. Many such slots would only trade places, so there is one per full node while some node has room. If none has and no
// run may be stopped first, there is one in all, which shows the user what is lacking.
func (p *plan) surge(old []int) {
	if p.maySurge <= 0 || len(old) == 0 {
		return
	}
	where := func(fits func(node string) bool) {
		for _, at := range old {
			if s := &p.slots[at]; p.maySurge > 0 && p.next[at] == nil && fits(p.nodes.Node(s)) {
				p.move(at, s.Run.Revision)
				p.maySurge--
				p.surging[p.nodes.Node(s)]++
			}
		}
	}
	room := p.nodes.Room()
	where(func(node string) bool {
		room[node]--
		return room[node] >= 0
	})
	elsewhere := slices.ContainsFunc(slices.Collect(maps.Values(room)), func(pods int) bool { return pods > 0 })
	_, maxUnavailable := p.w.Bounds(len(p.slots))
	where(func(node string) bool {
		return elsewhere && p.surging[node] == 0 || maxUnavailable == 0 && len(p.surging) == 0
	})
}

// replace stops old runs before their successors start.
func (p *plan) replace(old []int) {
	for _, at := range old {
		if p.next[at] == nil {
			p.interrupt(at, p.slots[at].Run.Revision)
		}
	}
}

// giveWay stops old runs whose successors fit nowhere beside them. Nothing else would make room on a full cluster.
func (p *plan) giveWay() {
	if p.w.Paused {
		return
	}
	for i := range p.slots {
		if s := &p.slots[i]; p.next[i] == nil && s.Run.Prev != "" && s.Run.Revision == p.w.Revision && p.nodes.Stuck(s) {
			if p.interrupt(i, s.Run.Prev); p.next[i] == nil && p.mustYield(s) {
				p.move(i, "")
			}
		}
	}
}

// mustYield reports whether an old run stops although the workload cannot spare it, because it has the only device that its
// successor could use. Waiting would never end. One slot at a time does so, so a template that crashes takes down only one.
func (p *plan) mustYield(s *state.Slot) bool {
	if devices, ok := p.nodes.(Devices); !ok || !devices.AwaitsDevice(s) {
		return false
	}
	for i := range p.slots {
		o := &p.slots[i]
		starting := o.Home.Node != "" && o.Run.Revision == p.w.Revision && o.Run.Prev == "" && !p.see.Available(o, o.Run.Revision) && !p.nodes.Stuck(o)
		if starting || p.next[i] != nil && p.next[i].Prev == "" {
			return false
		}
	}
	return true
}

// interrupt moves a slot without its run of a revision, if the workload can spare that.
func (p *plan) interrupt(at int, revision string) {
	switch {
	case p.mayLack > 0:
		p.mayLack--
		p.move(at, "")
	case p.mayLack == 0 && !p.see.Available(&p.slots[at], revision): // which is counted
		p.move(at, "")
	}
}

func (p *plan) steps() []Step {
	steps := p.done
	for i, run := range p.next {
		if run != nil {
			steps = append(steps, Step{&p.slots[i], *run})
		}
	}
	return steps
}

// nextOfSet gives the slots of a set the present template: from the highest ordinal
// down to the partition, each ready before the next. In place: the old run stops, then
// the new one starts. A slot whose template was forgotten on the other side of a split
// moves in any case.
func nextOfSet(w *state.Workload, slots []state.Slot, see Sight) (steps []Step) {
	down, mayMove := 0, !w.OnDelete
	for i := len(slots) - 1; i >= 0; i-- {
		s := &slots[i]
		if s.Home.Node == "" {
			continue
		}
		lost := !see.Known(s.Run.Revision)
		mayMove = mayMove && s.ID.Index >= w.Partition && down < w.MaxUnavailable
		if s.Run.Revision != w.Revision && (mayMove || lost) {
			steps = append(steps, Step{s, state.Run{Revision: w.Revision, Nonce: s.Run.Nonce}})
			down++
		} else if !see.Available(s, s.Run.Revision) {
			down++
		}
	}
	return steps
}
