package replicated

import (
	"errors"

	"holon/node/disk/agent"
	"holon/node/internal/lib/pulse"
)

// What the health watch calls this package and its process.
const (
	waiter      = "volumes"
	processName = "disk process"
)

// noteAnswer tells the health watch that the process answers, and whether it waits for its disk.
func (d *Disks) noteAnswer(a *agent.Answer) {
	h := d.cfg.Health
	h.DiskProcess.Waiting(waiter, false)
	if a.Waited < d.waited { // that call has ended
		h.Images.Waiting(waiter, false)
	}
	d.waited = a.Waited
	h.Images.Waiting(waiter, a.Waited > 0)
}

// noteEnd tells of a process that has ended, unless it was asked to.
func (d *Disks) noteEnd(last *agent.Answer, cause error) {
	if last.Version == d.cfg.Engine.Version {
		d.cfg.Health.Replaced(processName, cause)
	}
	d.noteAnswer(&agent.Answer{})
	if errors.Is(cause, pulse.ErrHung) {
		d.cfg.Health.DiskProcess.WaitingFor(waiter, pulse.Patience)
	}
}
