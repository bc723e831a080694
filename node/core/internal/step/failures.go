package step

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"holon/crdt/state"
)

const (
	// failurePatience is how long something must fail before the node's status tells of it.
	failurePatience = time.Minute
	failuresMax     = 64
)

// UntilMended is the pause of a failure that is not tried again until something changes.
const UntilMended time.Duration = 0

type failed struct {
	about  state.Key
	reason string
}

type failure struct {
	text  string
	since Instant
	last  Instant // its newest attempt; 0: it is not tried again
	until Instant // when it is forgotten unless it fails again; 0: never
	wall  int64   // of since, in seconds
}

// Failing notes that something has failed which only this node knows of, and is tried again after a pause. If it keeps failing,
// it becomes a trouble in the node's status, and so a problem on every node. That ends with Mended, or once it has stopped failing.
func (e *Env) Failing(about state.Key, reason string, pause time.Duration, text string) {
	e.forgetFailures()
	f, known := e.failures[failed{about, reason}]
	if !known && len(e.failures) >= failuresMax {
		return
	}
	if !known {
		f.since, f.wall = e.Now, e.Clocks.Own(e.Now)/1000
	}
	if f.text, f.last, f.until = text, 0, 0; pause != UntilMended {
		f.last, f.until = e.Now, e.Now+pause+failurePatience // the next attempt takes a while, too
	}
	if e.failures == nil {
		e.failures = map[failed]failure{}
	}
	e.failures[failed{about, reason}] = f
}

// Mended ends a failure, if there is one.
func (e *Env) Mended(about state.Key, reason string) {
	if f, known := e.failures[failed{about, reason}]; known {
		if delete(e.failures, failed{about, reason}); e.Now >= f.since+failurePatience {
			e.Journal.Note(ReportChanged)
		}
	}
}

func (e *Env) forgetFailures() {
	maps.DeleteFunc(e.failures, func(_ failed, f failure) bool { return f.until != 0 && e.Now >= f.until })
}

// Troubles are the failures that have lasted, the oldest first. They need no timer, since a status is made again at each heartbeat.
func (e *Env) Troubles() (list []state.Trouble) {
	e.forgetFailures()
	for what, f := range e.failures {
		// What is tried again counts up to its last failure, because it may have succeeded since.
		if at := cmp.Or(f.last, e.Now); at >= f.since+failurePatience {
			list = append(list, state.Trouble{Reason: what.reason, About: what.about, Text: f.text, Since: f.wall}.Abridged())
		}
	}
	slices.SortFunc(list, func(a, b state.Trouble) int {
		return cmp.Or(cmp.Compare(a.Since, b.Since), cmp.Compare(a.Reason, b.Reason), cmp.Compare(a.About, b.About))
	})
	return list
}
