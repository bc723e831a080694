package testnet

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"time"

	"holon/crdt/state/defaults"
)

// history says what is to be played: in which world, at which pace, and with which features.
type history struct {
	Config
	pace
	features []*feature
	// guarded: some pods run at most once, so guards have to see the instant at which a container starts.
	guarded bool
	onStep  func(line string) // if it is set, it is told of every step
}

// pace is how long and how rough the storm of a history is.
type pace struct {
	ops    int           // of clients
	every  time.Duration // mean time between them
	odds   int           // an operation in so many is followed by a fault
	calm   time.Duration // after the last fault
	outage time.Duration // bounds how long a runtime does not answer
	tears  int           // a node crashes after one drop of objects in so many
	// blackouts: the usual faults are splits, crashes and boots.
	blackouts bool
	// honestDisks: no disk is put back unnoticed. Locks and replicated volumes promise nothing then.
	honestDisks bool
}

var usualPace = pace{ops: 100, every: 100 * time.Millisecond, odds: 6, calm: 30 * time.Second, outage: 5 * time.Second, tears: 50}

// slowTo leaves at least so much time between operations. A slow history has half as many, to bound its cost.
func (p *pace) slowTo(every time.Duration) {
	const slow = 600 * time.Millisecond
	if p.every <= slow && every > slow {
		p.ops /= 2
	}
	p.every = max(p.every, every)
}

func (p *pace) calmFor(d time.Duration) { p.calm = max(p.calm, d) }
func (p *pace) faultsAtLeast(odds int)  { p.odds = min(p.odds, odds) }

// randomStream is the one that a seed has under a name.
func randomStream(seed uint64, name string) *rand.Rand {
	hash := fnv.New64a()
	_, _ = fmt.Fprint(hash, name, seed) // a hash takes all
	return rand.New(rand.NewPCG(seed, hash.Sum64()))
}

// drawHistory draws a world from a seed, and has it play the features that are named.
func drawHistory(seed uint64, ops int, names []string) (*history, error) {
	rng := randomStream(seed, "world")
	h := &history{pace: usualPace, Config: Config{
		Seed: seed, Nodes: []int{3, 3, 3, 3, 3, 3, 3, 3, 4, 4, 4, 4, 5, 5, 6, 7}[rng.IntN(16)],
		Loss: float64(rng.IntN(4)) * 0.02, Duplicate: float64(rng.IntN(3)) * 0.02,
		DelayMax: time.Duration(1+rng.IntN(20)) * time.Millisecond, SyncMax: time.Duration(1+rng.IntN(10)) * time.Millisecond,
		LostAfter: time.Duration(3+rng.IntN(9)) * time.Second, FloorEvery: time.Duration(1+rng.IntN(4)) * 500 * time.Millisecond,
	}}
	h.ops = ops
	return h, h.add(names)
}

// add gives a history its features, and lets each tune it.
func (h *history) add(names []string) (err error) {
	h.features, err = pickFeatures(names)
	for _, f := range h.features {
		if f.tune != nil {
			f.tune(h)
		}
	}
	return err
}

// play has operations among faults, then calm, and at last everything is deleted. It ends early at a violation.
func (h *history) play() *World {
	w := newWorld(h.Config, h.guarded, func(name string) *rand.Rand { return randomStream(h.Seed, name) })
	w.onStep, w.faults.pace = h.onStep, h.pace
	w.Run(4 * time.Second)
	var all roles
	for _, f := range h.features {
		if f.join != nil {
			all = append(all, f.join(w))
		}
	}
	for _, act := range []func(*World, roles){h.storm, h.settle, judge, leave} {
		if act(w, all); len(w.Violations()) > 0 {
			break
		}
	}
	return w
}

func (h *history) storm(w *World, all roles) {
	var clients []func(*Node)
	var troubles []func()
	for _, r := range all {
		clients = append(clients, slices.Repeat([]func(*Node){r.operate}, r.often)...)
		if r.fault != nil {
			troubles = append(troubles, r.fault)
		}
	}
	turns, trouble := randomStream(h.Seed, "turns"), w.faults.rng
	w.stormy = true
	for i := 0; i < h.ops && len(w.Violations()) == 0; i++ {
		if n := w.randomLive(turns); n != nil {
			w.Counts.Ops++
			clients[turns.IntN(len(clients))](n)
		}
		if trouble.IntN(h.odds) == 0 {
			troubles[trouble.IntN(len(troubles))]()
		}
		w.Run(time.Duration(turns.Int64N(int64(2 * h.every))))
	}
}

func (h *history) settle(w *World, all roles) {
	all.each(func(r role) func() { return r.calm })
	w.calm()
	all.each(func(r role) func() { return r.tend })
	w.Run(h.calm)
	w.verdict.greenIsTrue()
	all.each(func(r role) func() { return r.await })
}

func judge(w *World, all roles) {
	w.verdict.eventually()
	all.each(func(r role) func() { return r.judge })
}

func leave(w *World, all roles) {
	w.nodes[0].choose(defaults.Declined, defaults.KeepDeletedVolumes) // or their data would wait for a day
	w.verdict.deleteAll()
	w.volumes.forgetClaims()
	w.Run(15 * time.Second)
	all.each(func(r role) func() { return r.leave })
	w.verdict.finally()
}

type roles []role

// each has every role do one of its things, if it has that.
func (all roles) each(which func(role) func()) {
	for _, r := range all {
		if do := which(r); do != nil {
			do()
		}
	}
}
