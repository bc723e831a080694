package swim

import "slices"

// In a large cluster the detector's own packets matter: they are most of an idle node's work, and
// false accusations can keep up the very load that caused them.
const (
	largeMin           = 10 // live nodes
	successorsMax      = 2  // the second one is probed in place of a first that says it is slow
	backgroundEvery    = 32 // packets, of which one repeats the table while all is calm
	sparedOf           = 4  // turns of the ring, of which a sparing machine takes one
	reconnectIntervals = 20 // for each step of congestion

	// The estimate of the round trip moves by these fractions of its error. It rises faster than it
	// falls, but one late answer alone stretches nothing.
	roundTripRise, roundTripFall = 5, 16
	roundTripMargin              = 4 // how many round trips a ping may take
	congestionMax                = 24
)

func (m *Machine) large() bool { return m.size() >= largeMin }

// calm reports whether this is a large or sparing cluster in which nobody is under suspicion.
func (m *Machine) calm() bool { return (m.large() || m.cfg.Sparing) && m.counts[Suspect] == 0 }

// probeSuccessor gives every other interval of a calm cluster to the next live member by ID. All
// machines agree on that order, so a single probe per interval leaves no member unwatched.
func (m *Machine) probeSuccessor() bool {
	if m.successorsTurn = !m.successorsTurn; !m.successorsTurn || !m.calm() {
		return false
	}
	after, _ := slices.BinarySearchFunc(m.sorted, m.me.id, compareID)
	probed := 0
	for i := range m.sorted {
		if mem := m.sorted[(after+i)%len(m.sorted)]; mem.state == Alive && !mem.probe.on {
			m.startProbe(mem, true)
			if probed++; !mem.slow || probed == successorsMax {
				break
			}
		}
	}
	return probed > 0
}

// spares reports whether a calm and sparing machine lets an interval pass that is not its successor's. The successors find a dead member,
// and a closed connection a broken link, so the round through the ring can be slow.
func (m *Machine) spares() bool {
	if !m.cfg.Sparing || !m.calm() || m.health > 0 {
		return false
	}
	m.spared = (m.spared + 1) % sparedOf
	return m.spared != 0
}

// backgroundRows is how many rows of the table the next packet repeats.
func (m *Machine) backgroundRows() int {
	if m.packets++; m.calm() && m.packets%backgroundEvery != 0 {
		return 0
	}
	return min(backgroundMax, len(m.sorted))
}

// timeAck measures a round trip, even if the probe has been given up.
func (m *Machine) timeAck(mem *member, seq uint64) {
	if !mem.timed.on || mem.timed.seq != seq {
		return
	}
	mem.timed.on = false
	if off := min(m.now-mem.timed.at, m.cfg.ProbeTimeout*m.scale()) - m.roundTrip; off > 0 {
		m.roundTrip += off / roundTripRise
	} else {
		m.roundTrip += off / max(roundTripFall/m.congestion(), 2) // stretched intervals bring fewer samples
	}
}

// congestion stretches timeouts while answers are slow. The health score cannot do that alone: every
// ack lowers it, so it settles where a large share of the probes still fail.
func (m *Machine) congestion() Instant {
	if !m.large() {
		return 1
	}
	return 1 + min(roundTripMargin*m.roundTrip/m.cfg.ProbeTimeout, congestionMax)
}

// helpers is how many are asked for an indirect probe. Each costs four packets, which congestion cannot afford.
func (m *Machine) helpers() int { return max(m.cfg.IndirectProbes/int(m.congestion()), 1) }

// witnesses is how many members are expected to check an accusation.
func (m *Machine) witnesses() int {
	return max(witnessesMax/int(m.congestion()), 2*m.cfg.Confirmations)
}

// reconnecting reports whether a member is back by hearsay only, and its connection may still be waiting behind
// the others of a heal. Those who have heard it themselves watch it meanwhile.
func (m *Machine) reconnecting(mem *member) bool {
	return mem.directAt < mem.backAt && m.now-mem.backAt < reconnectIntervals*m.cfg.ProbeInterval*(m.congestion()-1)
}

// triedLately reports whether another return is no reason to probe an unreachable member again.
func (m *Machine) triedLately(mem *member) bool {
	return m.large() && m.now-mem.expectedAt < m.cfg.SlowInterval*m.scale()
}
