package health

import (
	"errors"
	"slices"
	"strings"
	"sync"

	"holon/crdt/state"
	"holon/node/internal/lib/pulse"
)

const (
	// A stall is a wait of stallTicks. Each adds stallScore to its part's score, and each tick takes one away. So it takes
	// several in a row until the part is named, which lasts until the score is 0.
	stallTicks                    = 3
	stallScore, namedAt, scoreMax = 15, 40, 45
	// replacedTicks is how long a node's status says that one of its processes was replaced.
	replacedTicks = 600
)

// notices are what a node says of parts that work, but not well. They move nothing.
type notices struct {
	mu       sync.Mutex
	scores   map[string]int // by part
	slow     []string
	replaced string
	shownFor int // ticks
}

// Stalled notes that a part has kept somebody waiting for some seconds.
func (n *notices) Stalled(part string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.scores[part] = min(n.scores[part]+stallScore, scoreMax)
	if n.scores[part] >= namedAt && !slices.Contains(n.slow, part) {
		n.slow = append(n.slow, part)
	}
}

// Replaced notes that a process has died, or has hung and was ended. cause is how its connection ended.
func (n *notices) Replaced(process string, cause error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.replaced, n.shownFor = "Its "+process+" ended unexpectedly", replacedTicks
	if errors.Is(cause, pulse.ErrHung) {
		n.replaced = "Its " + process + " hung, and was ended"
	}
}

// troubles counts one tick.
func (n *notices) troubles() (list []state.Trouble) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for part := range n.scores {
		n.scores[part] = max(n.scores[part]-1, 0)
	}
	n.slow = slices.DeleteFunc(n.slow, func(part string) bool { return n.scores[part] == 0 })
	if len(n.slow) > 0 {
		list = append(list, state.Trouble{Reason: "PartSlow", Text: "Its " + strings.Join(n.slow, " keeps stalling. Its ") + " keeps stalling"})
	}
	if n.shownFor > 0 {
		n.shownFor--
		list = append(list, state.Trouble{Reason: "ProcessReplaced", Text: n.replaced})
	}
	return list
}
