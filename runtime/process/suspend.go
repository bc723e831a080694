package process

import (
	"errors"
	"path/filepath"

	"holon/runtime"
	"holon/runtime/internal/freezer"
)

var _ runtime.Suspender = (*Runtime)(nil)

// Suspend implements runtime.Suspender. It finds the pods by their control groups, since whoever has the lock may wait for a disk.
func (r *Runtime) Suspend(s runtime.Suspension) (err error) {
	for _, g := range r.cgroups.freezables("*", anyAttempt) {
		id := runtime.RunID(filepath.Base(filepath.Dir(g.Dir)))
		err = errors.Join(err, r.suspended.Apply(s, id, r.groupsOf(id)))
	}
	return err
}

// Exited implements runtime.Suspender. Pods never fails here, so it tells of every exit itself.
func (r *Runtime) Exited() []runtime.RunID { return nil }

func (r *Runtime) groupsOf(id runtime.RunID) func() []freezer.Group {
	return func() []freezer.Group { return r.cgroups.freezables(string(id), anyAttempt) }
}

func (c cgroups) canFreeze() bool {
	_, found := freezer.Among(c.track, c.freezer)
	return found
}
