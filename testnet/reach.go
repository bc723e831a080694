package testnet

import (
	"slices"
	"time"
)

// believedFor is how long a node may go on believing in a member that it cannot
// reach any more: detection under loss, on a node that was busy itself.
// It is twice what `holon up --help` says of each profile.
func (r *reach) believedFor() time.Duration {
	if r.w.cfg.Edge {
		return time.Minute
	}
	return 6 * time.Second
}

// reach is the world's own truth about whose words could get to whom, and when
// last. What nodes believe is judged by it. Where a link works in one direction
// only, whoever hears rightly believes that the other one is there.
type reach struct {
	w    *World
	last [][]time.Duration // [i][j]: the newest instant of j that i could have heard of; machines by serial
}

// never is when a machine was heard of that was not there yet.
const never = -time.Hour

func newReach(w *World) reach {
	r := reach{w: w, last: make([][]time.Duration, w.cfg.Nodes)}
	for i := range r.last {
		r.last[i] = make([]time.Duration, w.cfg.Nodes)
	}
	return r
}

// setAside gives a machine the next serial, and its own to the one in its place, of which nobody
// has heard yet.
func (r *reach) setAside(serial int) {
	for i, last := range r.last {
		r.last[i] = append(last, last[serial])
		r.last[i][serial] = never
	}
	r.last = append(r.last, slices.Clone(r.last[serial]))
	for j := range r.last[serial] {
		r.last[serial][j] = never
	}
}

// from marks every node to which a frame can get from a now, over any relays. One that is
// paused passes nothing on, but what it is sent waits until it goes on (seed 5852 of the
// histories: a member that came and went meanwhile).
func (r *reach) from(a *Node) []bool {
	found := make([]bool, len(r.last))
	var visit func(n *Node)
	visit = func(n *Node) {
		found[n.serial] = true
		if n.paused {
			return
		}
		for _, next := range r.w.machines() {
			if !found[next.serial] && next.up && r.w.net.open(n, next) {
				visit(next)
			}
		}
	}
	if a.up && !a.paused {
		visit(a)
	}
	return found
}

// note is called before every change of who reaches whom. Word of a member
// counts as much as the member: whoever hears k knows what k knew.
func (r *reach) note() {
	to := make([][]bool, len(r.last))
	for _, a := range r.w.machines() {
		to[a.serial] = r.from(a)
	}
	for k := range to {
		for i := range to {
			if !to[k][i] {
				continue
			}
			r.last[i][k] = r.w.now
			for j, known := range r.last[k] {
				r.last[i][j] = max(r.last[i][j], known)
			}
		}
	}
}

// slept says that a node has believed for d what it believed before.
func (r *reach) slept(n *Node, d time.Duration) {
	for i, last := range r.last[n.serial] {
		if r.w.now-d-last <= r.believedFor() {
			r.last[n.serial][i] = r.w.now
		}
	}
}

// side lists who n hears, or heard of a moment ago, n itself included.
func (r *reach) side(n *Node) []bool {
	r.note()
	side := make([]bool, len(r.last))
	for i, last := range r.last[n.serial] {
		side[i] = i == n.serial || r.w.now-last <= r.believedFor()
	}
	return side
}

// heardOf reports whether a word of one of a side, from t on, could have got to n.
func (r *reach) heardOf(n *Node, side []bool, t time.Duration) bool {
	for i, there := range side {
		if there && r.last[n.serial][i] >= t {
			return true
		}
	}
	return false
}
