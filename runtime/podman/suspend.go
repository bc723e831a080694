//go:build remote

package podman

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"holon/runtime"
	"holon/runtime/internal/freezer"
)

var _ runtime.Suspender = (*Runtime)(nil)

// Suspend implements runtime.Suspender. Podman's own pause would not do: it needs the disk, and gives up on a process that waits
// for a write.
func (r *Runtime) Suspend(s runtime.Suspension) (err error) {
	for _, p := range r.lastRunning() {
		err = errors.Join(err, r.suspended.Apply(s, p.run, p.freezers))
	}
	return err
}

// Exited implements runtime.Suspender.
func (r *Runtime) Exited() (runs []runtime.RunID) {
	for _, p := range r.lastRunning() {
		if slices.ContainsFunc(p.containers, func(c runningContainer) bool { return !isRunning(c.pid) }) {
			runs = append(runs, p.run)
		}
	}
	slices.Sort(runs)
	return runs
}

func (r *Runtime) lastRunning() []runningPod {
	if pods := r.running.Load(); pods != nil {
		return *pods
	}
	return nil
}

// freezers finds the groups by the containers' names, so a process ID that has been used again leads to none.
func (p runningPod) freezers() (groups []freezer.Group) {
	for _, c := range p.containers {
		lines, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", c.pid)) // it may have ended
		if g, found := freezer.Among(groupsOf(string(lines), c.id)...); found {
			groups = append(groups, g)
		}
	}
	return groups
}

// hasFreezer reports whether this host has control groups of version 2, or the freezer of version 1.
func hasFreezer() bool {
	return slices.ContainsFunc([]string{"cgroup.controllers", "freezer/tasks"}, func(name string) bool {
		_, err := os.Stat(filepath.Join(cgroupRoot, name))
		return err == nil
	})
}
