package fences

import (
	"encoding/json"
	"slices"

	"holon/crdt/state"
	"holon/p2p/quorum"
)

// The Jobs of a CronJob share one lease for each index. Its register lists the attempts that were started under it, so the
// attempt of a node that was lost, or of a pod that was deleted, is not made again.

// start is an attempt that was given the lease.
type start struct {
	Due int64 `json:"due"` // in seconds since 1970
	// Failures is how many attempts were known to have failed by then. Only a failure that was recorded earns another start.
	Failures int `json:"failures,omitempty"`
}

// startsMax is how many due times are remembered. What was due before all of them counts as started.
const startsMax = 32

// scheduled reports whether a workload is a Job that a CronJob has made for a due time.
func scheduled(w *state.Workload) bool {
	return w.Job != nil && w.Job.Owner != nil && !w.Job.Due.IsZero()
}

func (f *Fences) admit(w *state.Workload, s *state.Slot) quorum.Admit {
	if !scheduled(w) {
		return nil
	}
	now, _ := f.env.Clocks.Kept().At(f.env.Now)
	_, failures := w.Job.Retry(s.ID.Index)
	next := start{w.Job.Due.Unix(), failures}
	return func(data []byte) ([]byte, bool) { return admitStart(data, next, now.Unix()) }
}

// admitStart adds a start to a list. Due times in the future were noted by a wrong clock, and make nothing count as started.
func admitStart(data []byte, next start, now int64) ([]byte, bool) {
	var starts []start
	if len(data) > 0 && json.Unmarshal(data, &starts) != nil {
		return nil, false
	}
	repeats := slices.ContainsFunc(starts, func(s start) bool { return s.Due == next.Due && s.Failures >= next.Failures })
	forgotten := len(starts) >= startsMax && !slices.ContainsFunc(starts, func(s start) bool { return s.Due <= next.Due || s.Due > now })
	if repeats || forgotten {
		return nil, false
	}
	starts = append(slices.DeleteFunc(starts, func(s start) bool { return s.Due == next.Due }), next)
	return state.EncodeRegister(starts[max(len(starts)-startsMax, 0):]), true
}
