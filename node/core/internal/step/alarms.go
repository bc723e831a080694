package step

import "holon/crdt"

// Alarms say when workloads have to be looked at again although only time has passed. An alarm
// that is too early does no harm, since the look sets the next one. The zero value has none.
type Alarms struct {
	at   map[crdt.UID]Instant
	next Instant
}

// Set asks for a look at a workload at an instant at the latest; 0 asks for nothing.
func (a *Alarms) Set(uid crdt.UID, at Instant) {
	if before := a.at[uid]; at == 0 || before != 0 && before <= at {
		return
	}
	if a.at == nil {
		a.at = map[crdt.UID]Instant{}
	}
	a.at[uid], a.next = at, Sooner(a.next, at)
}

// Next is when the first alarm rings; 0 if there is none.
func (a *Alarms) Next() Instant { return a.next }

// Ring removes the alarms whose time has come, and returns their workloads in no particular order.
func (a *Alarms) Ring(now Instant) (due []crdt.UID) {
	if a.next == 0 || now < a.next {
		return nil
	}
	a.next = 0
	for uid, at := range a.at {
		if at <= now {
			delete(a.at, uid)
			due = append(due, uid)
		} else {
			a.next = Sooner(a.next, at)
		}
	}
	return due
}

// Sooner is the earlier of two instants of which 0 means never.
func Sooner(a, b Instant) Instant {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}
