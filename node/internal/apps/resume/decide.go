// Package resume looks after the operations whose commands have gone. It starts what a restart has left stopped, and what a move has
// that had not begun to switch. Anything else needs the user's rights or files, and is left to the problem that names its command.
//
// Every node watches, and a conditional write of the record decides which one acts. That write also ends the turn of a command
// that was only slow.
package resume

import (
	"time"

	"holon/internal/intent"
	"holon/internal/power"
)

// forgetAfter is how long a silent command may come back and find its turn, if it has left nothing unfinished.
const forgetAfter = 10 * time.Minute

// facts are what a node knows of one record.
type facts struct {
	*intent.Record
	unchanged time.Duration
	stopped   int  // workloads that a node may start
	ending    bool // one of those still has a pod, beside which no second one may start
	split     bool // a member is out of reach, and the holder may be renewing there
}

type action int

const (
	wait action = iota
	start
	markSilent
	forget
)

func decide(f facts) action {
	switch {
	case f.unchanged < 0, f.Attended() && f.unchanged < intent.Patience:
		return wait
	case !f.ending && (f.stopped > 0 || f.Find(intent.Restart) != nil && !f.split):
		return start
	case f.split:
		return wait
	case f.Attended():
		return markSilent
	case len(f.Unfinished) == 0 && f.unchanged >= forgetAfter:
		return forget
	}
	return wait
}

// mayStart reports whether a node may start a workload that is stopped for some reason.
func mayStart(r *intent.Record, why power.Reason) bool {
	return !r.Switching && (why == power.ForRestart || why == power.ForMove && r.Find(intent.Move) != nil)
}
