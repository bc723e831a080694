package workload

import (
	"cmp"

	"holon/crdt/state"
	"holon/node/core/internal/gc"
)

// Disrupt deletes the pod of a run for the sake of something else. A Job notes that as a failure which its policy may excuse,
// and a bare Pod says why while finalizers hold it. Any other slot goes on with a new run.
func (c *Cluster) Disrupt(w *state.Workload, s *state.Slot, run state.RunID, reason, why string) error {
	switch {
	case w.Job != nil:
		return c.Env.Set(w.Key, w.ObjectUID, cutShort(c, w, s, run, state.Attempt{Evicted: why, Deleted: true}))
	case !w.Bare():
		next := s.Run
		next.Nonce++
		return setRun(w, s, next).Apply(c.Env)
	}
	values, err := state.Disrupted(reason, why, c.Env.Timestamp())
	if err != nil {
		return err
	}
	return cmp.Or(c.Env.Set(w.Key, w.ObjectUID, values), gc.Delete(c.Env, w.Key, state.Background))
}
