package node

import (
	"holon/crdt/state"
	"holon/node/core"
)

// follow tells the parts that keep their own state about a changed record. The projection calls it.
func (n *Node) follow(kind *state.Kind, c core.Change) {
	n.explain.NoteConflicts(kind, c)
	switch {
	case kind.Resource == state.Tokens:
		n.tokens.follow(n, c)
	case kind.Resource == state.DataKeys || kind.Resource == state.Members:
		n.keys.Follow(c)
	case kind.Shown() && kind.Reader == state.Planners && c.Record.Live() == nil:
		n.explain.Forget(c.Key)
	}
}
