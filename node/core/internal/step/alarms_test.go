package step

import (
	"slices"
	"testing"

	"holon/crdt"
)

func TestOnlyTheEarliestAlarmOfAWorkloadRings(t *testing.T) {
	var a Alarms
	web, db := crdt.UID{1}, crdt.UID{2}
	for _, at := range []Instant{30, 10, 20, 0} {
		a.Set(web, at)
	}
	a.Set(db, 15)
	for _, want := range []struct {
		now, next Instant
		due       []crdt.UID
	}{{9, 10, nil}, {10, 15, []crdt.UID{web}}, {14, 15, nil}, {99, 0, []crdt.UID{db}}, {100, 0, nil}} {
		if due := a.Ring(want.now); !slices.Equal(due, want.due) || a.Next() != want.next {
			t.Errorf("at %d: %v ring and the next is at %d, want %v and %d", want.now, due, a.Next(), want.due, want.next)
		}
	}
}

func TestTheEarliestWakeWinsAndLiesAhead(t *testing.T) {
	e := &Env{Now: 1e9}
	for _, test := range []struct{ asked, wake Instant }{{5e9, 5e9}, {7e9, 5e9}, {2e9, 2e9}, {1, 1e9 + 1e6}} {
		if e.Wake(test.asked); e.Out.Wake != test.wake {
			t.Errorf("after asking for %v it wakes at %v, want %v", test.asked, e.Out.Wake, test.wake)
		}
	}
}
