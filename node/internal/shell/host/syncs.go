package host

import (
	"time"

	"holon/crdt/state"
)

// A disk is slow when more than three in four of its syncs are, for a minute. A busy machine has slow ones too, between fast ones.
const (
	slowSync  = 500 * time.Millisecond
	slowFor   = time.Minute
	stuckSync = 30 * time.Second // one is enough

	fastWorth            = 3 // slow syncs that a fast one makes up for
	scoreSlow, scoreMost = 10, 20
)

// syncs judges a disk by how long its syncs take. It never syncs itself, so the verdict on an idle disk stays as it is.
type syncs struct {
	score int
	since time.Duration // when the score left 0
	slow  bool
}

// after takes a sync that has ended.
func (s syncs) after(began, ended time.Duration) syncs {
	if s.score == 0 {
		s.since = began
	}
	switch took := ended - began; {
	case took >= stuckSync:
		s.score, s.slow = scoreMost, true
	case took >= slowSync:
		s.score = min(s.score+1, scoreMost)
		s.slow = s.slow || s.score >= scoreSlow && ended-s.since >= slowFor
	case s.score > fastWorth:
		s.score -= fastWorth
	default:
		s = syncs{}
	}
	return s
}

// TimeSync runs a sync of the node's database, and reports the disk while it is slow. Only one may run at a time.
func (m *Monitor) TimeSync(now func() time.Duration, sync func() error) error {
	said := make(chan struct{})
	stuck := time.AfterFunc(stuckSync, func() {
		defer close(said)
		m.saySlow(true)
	})
	began, was := now(), m.syncs.slow
	err := sync()
	if !stuck.Stop() {
		<-said
		was = true
	}
	if m.syncs = m.syncs.after(began, now()); m.syncs.slow != was {
		m.saySlow(m.syncs.slow)
	}
	return err
}

func (m *Monitor) saySlow(slow bool) {
	var list []state.Trouble
	if slow {
		list = []state.Trouble{{Reason: "DiskSlow", Text: "Syncs of its database take " + slowSync.String() + " or more. Writes, votes and starts of pods there wait for them"}}
	}
	m.SetTroubles("syncs", list)
}
