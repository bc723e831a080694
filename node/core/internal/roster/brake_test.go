package roster

import (
	"fmt"
	"testing"
	"time"

	"holon/node/core/steady"
	"holon/p2p"
	"holon/p2p/swim"
)

func (ro *Roster) vanish(i int) {
	b := ro.byPeer[p2p.PeerID(fmt.Sprintf("p%d", i))]
	b.live, b.state = false, swim.Unreachable
	ro.reachChanged(b)
}

func TestManyWhoVanishAtOnceHoldHomes(t *testing.T) {
	window := 2*swim.LAN().SuspicionMax + 1
	for _, test := range []struct {
		name    string
		members int
		after   []time.Duration // between one who vanishes and the next
		held    bool
	}{
		{"three of seven", 7, []time.Duration{0, 0, 0}, true},
		{"three of seven within the window", 7, []time.Duration{0, window / 2, window / 2}, true},
		{"three of seven, one after the other", 7, []time.Duration{0, window, window}, false},
		{"two of five", 5, []time.Duration{0, 0}, false},
		{"three of ten, which is not more than a third", 10, []time.Duration{0, 0, 0}, false},
		{"four of ten", 10, []time.Duration{0, 0, 0, 0}, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			ro := newRoster(t, test.members)
			for i, d := range test.after {
				ro.env.Now += d
				ro.vanish(2 + i)
			}
			if !ro.Majority() || ro.HomesHeld() != test.held {
				t.Errorf("majority %v, held %v", ro.Majority(), ro.HomesHeld())
			}
		})
	}
}

// Whoever comes or goes meanwhile makes it longer.
func TestHomesMoveOnceTheViewIsQuiet(t *testing.T) {
	ro := newRoster(t, 9)
	for i := range 3 {
		ro.vanish(2 + i)
	}
	ro.env.Now += steady.Calm - 1
	if !ro.HomesHeld() {
		t.Error("homes move before the view was quiet for long enough")
	}
	ro.vanish(5)
	ro.env.Now += steady.Calm - 1
	if !ro.HomesHeld() {
		t.Error("homes move although somebody has just vanished")
	}
	if ro.env.Now++; ro.HomesHeld() {
		t.Error("homes are held for longer than that")
	}
}
