package testnet

import "time"

// clocks sets those of the hosts, and has nodes look at them.
type clocks struct {
	part
	told bool // they do so again and again
}

// wallClock is a host's clock: where it stood when the world began, in milliseconds
// since 1970, and how many of them it gains per second.
type wallClock struct{ began, gains int64 }

func clockAt(text string) wallClock {
	t, err := time.Parse(time.RFC3339, text)
	if err != nil {
		panic(err) // a constant
	}
	return wallClock{began: t.UnixMilli()}
}

// clocksByTurns are what hosts without and with a battery, and with a broken one, say.
var clocksByTurns = []wallClock{clockAt("1970-01-01T00:00:05Z"), clockAt("2026-01-01T00:00:00Z"), clockAt("2099-12-31T23:59:59Z")}

func (k wallClock) reads(now time.Duration) int64 {
	return k.began + now.Milliseconds() + int64(now.Seconds()*float64(k.gains))
}

// clockTold is how often a host's clock is looked at.
const clockTold = 5 * time.Second

// timesApart is how far right times are from each other.
const timesApart = 2 * time.Second

// tell has every node look at its host's clock, for ever.
func (ck *clocks) tell() {
	if !ck.told {
		ck.told = true
		ck.look()
	}
}

func (ck *clocks) look() {
	for _, n := range ck.w.nodes {
		if n.up {
			n.guarded(n.boot, n.tellHost)
		}
	}
	ck.w.after(clockTold, ck.look)
}

func (ck *clocks) set(n *Node) {
	w := ck.w
	w.Counts.ClocksSet++
	n.clock = ck.draw()
	w.did("the clock of %s is set to %v", n.name, time.UnixMilli(n.clock.reads(w.now)).UTC())
	n.tellHost()
}

// draw is a right one, or one that is off by a little or by a lot, or that drifts.
func (ck *clocks) draw() wallClock {
	k := clocksByTurns[1]
	switch ck.rng.IntN(6) {
	case 0:
		return clocksByTurns[0]
	case 1:
		return clocksByTurns[2]
	case 2:
		k.began += ck.rng.Int64N(600_000) - 300_000
	case 3:
		k.gains = ck.rng.Int64N(100) - 50
	}
	return k
}

// right reports whether the view of a node has the right cluster time.
func (ck *clocks) right(n *Node) bool {
	t, ok := n.core.ClusterTime(ck.w.now)
	return ok && t.Sub(ck.sane()).Abs() <= timesApart
}

// calm leaves fewer than half of the clocks wrong.
func (ck *clocks) calm() {
	w := ck.w
	for i, n := range w.nodes {
		if n.clock = clocksByTurns[1]; i < (len(w.nodes)-1)/2 {
			n.clock = clocksByTurns[2*(i%2)]
		}
		n.clock.gains = int64(i % 2) // milliseconds per second, from now on
		n.clock.began -= n.clock.gains * int64(w.now/time.Second)
	}
}

// calmTime is cluster time; it is one time once all is calm.
func (ck *clocks) calmTime() time.Time {
	w := ck.w
	first := time.Time{}
	for _, n := range w.nodes {
		t, ok := n.core.ClusterTime(w.now)
		if first.IsZero() {
			first = t
		}
		if !ok || t.Sub(first).Abs() > 2*time.Second || t.Sub(ck.sane()).Abs() > 2*time.Second {
			w.violate("eventually: it is %v on %s (%v), and %v by most clocks", t, n.name, ok, ck.sane())
		}
	}
	return first
}

// sane is what the hosts' clocks with a battery say.
func (ck *clocks) sane() time.Time { return time.UnixMilli(clocksByTurns[1].reads(ck.w.now)).UTC() }

// awaitLull lets time pass until the Jobs that were due at the last full minute have ended, and the next are not due for a while.
func (ck *clocks) awaitLull() {
	const second = 35
	ck.w.Run(time.Duration((60+second-ck.sane().Second())%60) * time.Second)
}
