package agreement

import (
	"time"

	"holon/crdt/state"
	"holon/node/core"
	"holon/p2p"
)

// patience is how long a write waits for receipts.
type patience struct {
	all   time.Duration // for those of all peers that are in step
	first time.Duration // for the first one: a second disk is worth more than the wait, also if it is slow
}

var (
	lanPatience  = patience{all: 250 * time.Millisecond, first: 2 * time.Second}
	edgePatience = patience{all: 2 * time.Second, first: 5 * time.Second}
)

const (
	// paceKept is for how long the pace of a peer counts that has not been asked since.
	paceKept = 30 * time.Second
	// allAskedMax is the most members of which all are asked.
	allAskedMax = 9
)

// pace is how fast a peer has been. The zero value is in step.
type pace struct {
	took  time.Duration // its last receipt
	owing core.Instant  // when it was first asked since then; 0: it was not
	asked core.Instant  // when it was asked last
}

// lag is how long its next receipt is likely to take.
func (p pace) lag(now core.Instant) time.Duration {
	if p.owing == 0 {
		return p.took
	}
	return max(p.took, now-p.owing)
}

// ask notes a question to a member. What is known of it from before it came back, or from long ago, is forgotten.
func (p pace) ask(now core.Instant, m *core.MemberView) pace {
	if now > p.asked+paceKept || m.Since > p.asked && m.State == "alive" {
		p = pace{}
	}
	if p.asked = now; p.owing == 0 {
		p.owing = now
	}
	return p
}

// confirmers are the peers that are asked for receipts. In a large cluster those are the voters and the holders of floating
// addresses, where clients that change nodes arrive.
func confirmers(v *core.View, self string) (asked []*core.MemberView, others int) {
	var able []*core.MemberView
	for i := range v.Members {
		m := &v.Members[i]
		if m.Name == self || !m.MaySpeak() {
			continue
		}
		// A member that has just joined or come back has not told its level yet.
		if others++; m.InReach() && (m.Status == nil || m.Status.Level >= state.ReceiptsLevel && !m.Status.DiskFails()) {
			able = append(able, m)
		}
	}
	if others < allAskedMax {
		return able, others
	}
	for _, m := range able {
		votes := false
		for _, voter := range v.Quorum.Voters {
			votes = votes || voter.Name == m.Name
		}
		if votes || m.Status != nil && len(m.Status.Floating.Held) > 0 {
			asked = append(asked, m)
		}
	}
	if len(asked) == 0 { // the smaller side of a split
		asked = able[:min(len(able), 2)]
	}
	return asked, others
}

// tally is what one batch waits for.
type tally struct {
	sent      core.Instant
	waits     []wait
	confirmed bool // a peer has it all
}

// wait is for one peer.
type wait struct {
	peer    p2p.PeerID
	missing int // receipts
	lag     time.Duration
}

// until is when the wait ends unless a receipt comes; it is over if that is not in the future.
func (t *tally) until(p patience) (end core.Instant) {
	for _, w := range t.waits {
		switch {
		case w.missing == 0:
		case !t.confirmed && w.lag < p.first:
			end = max(end, t.sent+p.first)
		case w.lag < p.all:
			end = max(end, t.sent+p.all)
		}
	}
	return end
}

func (t *tally) hear(from p2p.PeerID) {
	for i := range t.waits {
		if w := &t.waits[i]; w.peer == from && w.missing > 0 {
			w.missing--
			t.confirmed = t.confirmed || w.missing == 0
		}
	}
}
