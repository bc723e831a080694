package votes

import (
	"cmp"
	"slices"
	"time"

	"holon/crdt/state/defaults"
	"holon/node/core/internal/step"
	"holon/p2p/quorum"
	"holon/scheduler"
)

// moveAfter is how long the same move has to be the right one. Nodes are labelled one after another, and come and go.
const moveAfter = 20 * time.Second

// move gives one voter's vote to a member of another zone.
type move struct{ from, to quorum.Seat }

// wish is a move that this node has wanted without a break.
type wish struct {
	move
	since step.Instant
}

// followZones returns the present seats, or those after a move that is due. Nothing forces a move, so it waits until all is well.
func (v *Votes) followZones(seats []quorum.Seat, before wish) []quorum.Seat {
	if !v.catalog.Follows(defaults.FollowZones) {
		return seats
	}
	var voters, spare []candidate
	for _, c := range v.able() {
		if slices.Contains(seats, c.seat) {
			voters = append(voters, c)
		} else if v.catalog.Health(c.Name) == scheduler.Serving && !v.roster.Unsteady(c.Name) {
			spare = append(spare, c)
		}
	}
	m, ok := nextMove(voters, spare)
	if !ok || len(voters) < len(seats) {
		return seats
	}
	if v.wanted = before; m != before.move {
		v.wanted = wish{m, v.env.Now}
	}
	if v.env.Now < v.wanted.since+moveAfter {
		v.lookAgainSoon()
		return seats
	}
	moved := slices.Clone(seats)
	moved[slices.Index(seats, m.from)] = m.to
	return moved
}

// nextMove takes a vote from the zone that has the most, for one that has at least two fewer. Each move makes the zones more even,
// so the moves end. A node without a zone could be in any, so no move counts on where it is.
func nextMove(voters, spare []candidate) (m move, ok bool) {
	nowhere := func(c candidate) bool { return c.zone == "" }
	spare = slices.DeleteFunc(slices.Clone(spare), nowhere)
	if len(spare) == 0 || slices.ContainsFunc(voters, nowhere) || !couldLoseAnyZone(slices.Concat(voters, spare), len(voters)) {
		return move{}, false
	}
	// A witness keeps its vote if another can go, and so does the first by name, which steers.
	from := slices.MaxFunc(voters, func(a, b candidate) int {
		return cmp.Or(countIn(voters, a.zone)-countIn(voters, b.zone), step.Count(b.witness)-step.Count(a.witness), cmp.Compare(a.Name, b.Name))
	})
	to := addSpread(slices.Clone(voters), spare, len(voters)+1)[len(voters)]
	return move{from.seat, to.seat}, countIn(voters, from.zone) >= countIn(voters, to.zone)+2
}

// couldLoseAnyZone reports whether so many voters can be found among some members that a majority is left without any one zone.
// If not, as with two zones, spreading only does harm: the zone that is needed anyway can spare fewer machines while it is cut off.
func couldLoseAnyZone(members []candidate, size int) bool {
	taken, found := map[string]int{}, 0
	for _, c := range members {
		taken[c.zone]++
		found += step.Count(2*taken[c.zone] < size)
	}
	return size > 0 && found >= size
}

func countIn(list []candidate, zone string) (n int) {
	for i := range list {
		n += step.Count(list[i].zone == zone)
	}
	return n
}
