package roster

import (
	"testing"
	"time"

	"holon/p2p/swim"
)

// becomes has a member change its state.
func (ro *Roster) becomes(who string, to swim.State) {
	b := ro.byName[who]
	ro.Observe(swim.Change{ID: swim.ID(b.peer), From: b.state, To: to, Epoch: b.epoch})
	ro.stepAt(ro.env.Now + time.Second)
}

func (ro *Roster) comesAndGoes(who string, away swim.State) {
	ro.becomes(who, away)
	ro.becomes(who, swim.Alive)
}

func TestWhoComesAndGoesIsTheLastChoiceForAWhile(t *testing.T) {
	ro := newRoster(t, 5)
	ro.comesAndGoes("n2", swim.Unreachable)
	if ro.Unsteady("n2") {
		t.Error("the first return is not free")
	}
	ro.comesAndGoes("n2", swim.Unreachable)
	ro.comesAndGoes("n3", swim.Unreachable)
	if !ro.Unsteady("n2") || ro.Unsteady("n3") {
		t.Errorf("after two returns n2 is the last choice: %v, and n3 after one: %v", ro.Unsteady("n2"), ro.Unsteady("n3"))
	}
	ro.comesAndGoes("n3", swim.Unreachable)
	for _, who := range []string{"n2", "n3"} {
		end := ro.byName[who].flaps.Until
		if wake := ro.stepAt(end - 1); !ro.Unsteady(who) || wake == 0 || wake > end+time.Millisecond {
			t.Errorf("%s is the last choice just before the end: %v; the next Step is at %v, the end at %v", who, ro.Unsteady(who), wake, end)
		}
		noted := ro.env.Journal.Len()
		if ro.stepAt(end); ro.Unsteady(who) || ro.env.Journal.Len() == noted {
			t.Errorf("%s is the last choice for longer than that, or the planner does not hear of the end", who)
		}
	}
	if ro.steadyAt != 0 {
		t.Error("an end is waited for and there is none")
	}
}

func TestWhatIsNoFlap(t *testing.T) {
	cutOff := func(ro *Roster) {
		for _, to := range []swim.State{swim.Unreachable, swim.Alive} {
			for _, who := range []string{"n2", "n3", "n4", "n5"} {
				ro.becomes(who, to)
			}
		}
	}
	for name, play := range map[string]func(ro *Roster){
		"an announced restart, during which a member is suspect": func(ro *Roster) { ro.comesAndGoes("n2", swim.Suspect) },
		"one that said that it stops":                            func(ro *Roster) { ro.comesAndGoes("n2", swim.Left) },
		"one that was never heard before": func(ro *Roster) {
			ro.becomes("n2", swim.Unreachable)
			ro.byName["n2"].seen = false
			ro.becomes("n2", swim.Alive)
		},
		"this node was cut off itself": cutOff,
		"this node was evicted, and is cut off": func(ro *Roster) {
			ro.retire("evicted")
			cutOff(ro)
		},
	} {
		t.Run(name, func(t *testing.T) {
			ro := newRoster(t, 5)
			for range 3 {
				play(ro)
			}
			for who, b := range ro.byName {
				if b.flaps.Count > 0 {
					t.Errorf("%d returns of %s count", b.flaps.Count, who)
				}
			}
		})
	}
}
