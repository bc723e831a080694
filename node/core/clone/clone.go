// Package clone remembers another machine that runs with this node's identity. Nobody can say which of the two is the copy, so
// neither ends by itself: the status names it on every node.
package clone

import (
	"time"

	"holon/crdt/state"
)

// Lasts is how long word of a clone holds; it is said again every few seconds.
const Lasts = time.Minute

// Sighting is the last word of one. The zero value says that there is none.
type Sighting struct {
	At    string // its IP address
	Until time.Duration
}

// Hear takes word of a clone, and reports whether none was known.
func (s *Sighting) Hear(now time.Duration, at string) (news bool) {
	news = s.At == ""
	*s = Sighting{At: at, Until: now + Lasts}
	return news
}

// Expire forgets word that is too old, and reports whether there was some.
func (s *Sighting) Expire(now time.Duration) bool {
	if s.At == "" || now < s.Until {
		return false
	}
	*s = Sighting{}
	return true
}

func (s Sighting) String() string {
	return "the machine at " + s.At + " is running with a copy of this node's identity, so other nodes only hear one of the two. Stop the " +
		"copy; it can join as a new node with an empty data directory"
}

// Conditions has one only while there is a clone.
func (s Sighting) Conditions() []state.Condition {
	if s.At == "" {
		return nil
	}
	return []state.Condition{{Type: state.Cloned, True: true, Reason: "SameIdentity", Message: s.String()}}
}
