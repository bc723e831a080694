package show

import (
	"holon/crdt/state"
	"holon/node/core/internal/gc"
)

// deriveNamespace shows a namespace, with what is left in it if it is being deleted.
func (pr *Presenter) deriveNamespace(key state.Key) {
	type inputs struct {
		token uint64
		left  state.Remains
	}
	if pr.env.Records.Stored(key) == nil {
		return
	}
	in := inputs{token: pr.env.Token(key)}
	if pr.gc.Life(key).Deleting {
		_, _, name := key.Split()
		left := map[state.Key]state.Life{}
		for _, of := range gc.Contents(pr.env, name, 0) {
			left[of] = pr.gc.Life(of)
		}
		in.left = state.RemainsOf(left)
	}
	if !pr.board.Outdated(key, in) {
		return
	}
	value, err := state.NamespaceFace(key, pr.env.Records.Record(key), in.left)
	if err != nil {
		pr.env.Warn(key, "InvalidRecord", "%v", err)
	} else if value != nil {
		pr.board.Publish(key, value, in.token)
	}
}
