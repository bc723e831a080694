// Package pressure knows when a node is short of memory or disk, and who of its pods has to go
// then. It is told what is left of the host and what pods use; the core does what follows.
package pressure

import (
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/internal/lib/reserve"
)

// Instant is a point on the core's clock.
type Instant = time.Duration

// What counts as too little of a host, with the kubelet's figures. Package reserve has those of a disk.
const (
	memoryLow = 100 << 20
	diskLeast = 80 << 20 // the store needs 64 MiB
	// calm is for how long there has to be enough before a pressure is over.
	calm = 30 * time.Second
	// lookEvery is the least time between two looks at what pods use, and so between two
	// evictions: what one frees shows in the next sample.
	lookEvery = 10 * time.Second
)

// Spare is what is left of a host for more programs. What is not known has no Total.
type Spare struct {
	Memory Gauge
	Disks  []Gauge // the file systems that pods and the store grow on
	// Volumes is the file system that holds the volumes, which may be none of those.
	Volumes Gauge
}

// Gauge is how much of something there is, in bytes.
type Gauge struct{ Free, Total int64 }

func (g Gauge) lowDisk() bool { return g.Free < reserve.Pressure(g.Total) }

// Tight reports whether a disk is down to twice the reserve at which there is pressure. That is the time to
// remove what nobody needs. A tiny disk is tight before the store refuses writes.
func (g Gauge) Tight() bool {
	return g.Total > 0 && g.Free < max(reserve.Tight(g.Total), diskLeast)
}

// Pressure is what a node lacks, by the samples that it was given. The zero value has none.
type Pressure struct {
	memory, disk strain
	lookAt       Instant // no look at what pods use before
	evicted      map[state.SlotID]Eviction
}

// Eviction is of a slot that is not taken back yet.
type Eviction struct {
	Message string
	Until   Instant // 0: until memory is not short any more
}

// strain is how a node fares with one resource.
//
//	calm -> (a sample is low) -> felt -> (none was for so long) -> calm
type strain struct {
	known bool    // there was a sample
	low   bool    // the newest one was, and no eviction has answered it
	felt  bool    // there is a pressure
	since Instant // since when samples have not been low; 0: the newest is, or nothing is felt
}

// sample takes whether a sample was low.
func (s *strain) sample(low bool, now Instant) {
	s.known, s.low = true, low
	switch {
	case low:
		s.felt, s.since = true, 0
	case s.felt && s.since == 0:
		s.since = now
	case s.felt && now-s.since >= calm:
		s.felt, s.since = false, 0
	}
}

// words say how a node fares with one resource, as the kubelet does.
type words struct{ condition, lacking, enough, lackingText, enoughText, event, eventText string }

var (
	memoryWords = words{
		"MemoryPressure", "HolonHasInsufficientMemory", "HolonHasSufficientMemory",
		"less than 100Mi of memory is available, or was a moment ago: pods are evicted, and no new ones are placed here",
		"holon has sufficient memory available",
		"NodeHasSufficientMemory", "Attempting to reclaim memory",
	}
	diskWords = words{
		"DiskPressure", "HolonHasDiskPressure", "HolonHasNoDiskPressure",
		"less than 1Gi and less than 5% of a disk of this node is free, or was a moment ago: no new pods are placed here",
		"holon has no disk pressure",
		"NodeHasNoDiskPressure", "a disk of this node is almost full: no new pods are placed here; running pods are not " +
			"affected. Free up some space",
	}
)

// Turn is a pressure that begins or ends, or about which something is known now.
type Turn struct {
	Begins       bool
	Reason, Text string // of an Event; empty: there is nothing to tell
}

// Feel takes what is left of the host. All that follows from it has its pace from these
// samples: nothing here needs a timer.
func (p *Pressure) Feel(left Spare, now Instant) (turns []Turn) {
	if left.Memory.Total > 0 {
		turns = append(turns, p.memory.feel(left.Memory.Free < memoryLow, now, &memoryWords)...)
	}
	if len(left.Disks) > 0 {
		turns = append(turns, p.disk.feel(slices.ContainsFunc(left.Disks, Gauge.lowDisk), now, &diskWords)...)
	}
	return turns
}

func (s *strain) feel(low bool, now Instant, w *words) []Turn {
	before := *s
	s.sample(low, now)
	switch {
	case s.known == before.known && s.felt == before.felt:
		return nil
	case s.felt:
		return []Turn{{true, "EvictionThresholdMet", w.eventText}}
	case before.felt:
		return []Turn{{false, w.event, w.enoughText}}
	}
	return []Turn{{}}
}

// Short reports whether memory has to be had from pods now.
func (p *Pressure) Short() bool { return p.memory.low }

// MayLook reports whether it is time for a look at what pods use. Looked says that there is one.
func (p *Pressure) MayLook(now Instant) bool { return now >= p.lookAt }

// Looked puts the next look off.
func (p *Pressure) Looked(now Instant) { p.lookAt = now + lookEvery }

// Answered says that a pod is ended for want of memory. No other is before a sample has shown
// what that brings.
func (p *Pressure) Answered(now Instant) {
	p.memory.low = false
	p.Looked(now)
}

// Shun keeps a slot away that was evicted.
func (p *Pressure) Shun(slot state.SlotID, e Eviction) {
	if before, ok := p.evicted[slot]; ok && before.Until == 0 {
		e.Until = 0 // its other run, in an update, went for want of memory
	}
	if p.evicted == nil {
		p.evicted = map[state.SlotID]Eviction{}
	}
	p.evicted[slot] = e
}

// Shuns reports whether a slot is kept away, and why.
func (p *Pressure) Shuns(slot state.SlotID) (why string, is bool) {
	e, is := p.evicted[slot]
	return e.Message, is
}

// Readmit lets slots in again whose time is over, and reports whether there were some.
func (p *Pressure) Readmit(now Instant) (some bool) {
	for slot, e := range p.evicted {
		if e.Until == 0 && !p.memory.felt || e.Until != 0 && now >= e.Until {
			delete(p.evicted, slot)
			some = true
		}
	}
	return some
}

// Conditions are what a node knows of its pressures.
func (p *Pressure) Conditions() (list []state.Condition) {
	for _, of := range []struct {
		*strain
		*words
	}{{&p.memory, &memoryWords}, {&p.disk, &diskWords}} {
		switch {
		case !of.known:
		case of.felt:
			list = append(list, state.Condition{Type: of.condition, True: true, Reason: of.lacking, Message: of.lackingText})
		default:
			list = append(list, state.Condition{Type: of.condition, Reason: of.enough, Message: of.enoughText})
		}
	}
	return list
}
