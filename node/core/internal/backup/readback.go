package backup

import (
	"cmp"
	"slices"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/crdt/state/valid"
	"holon/node/core/internal/step"
)

// After each good backup its node looks at the repository again: to read a part back, and to see whether recorded damage
// is mended. It does so in short jobs, and only while no backup waits. The node that has saved the objects also looks at
// the repositories that get no backups any more.

// Reading is what ReadBack is to do.
type Reading struct {
	Data    bool                  // read the packs whose turn it is; otherwise look only at what is Damaged
	Damaged []state.BackupFinding // what is recorded for the target
	Tended  []string              // the UIDs of the claims whose own nodes read them back
	From    string                // the Next of the last answer; empty at first
}

// beginReading begins to read back one of the repositories that wait for it.
func (c *Controller) beginReading(tasks []task) {
	adopted := c.catalog.Follows(defaults.ReadBackups)
	for _, t := range tasks {
		from, waits := c.unread[t.subject()]
		if !waits || c.queued(&t) {
			continue
		}
		delete(c.unread, t.subject())
		if damaged := t.target.finding(t.claimUID()).Message != "" || t.claim == nil && len(t.target.findings) > 0; !adopted && !damaged {
			continue
		}
		r := &Reading{Data: adopted, Damaged: t.target.findings, From: from}
		for _, key := range step.SortedKeys(c.claims) {
			if cl := c.claims[key]; t.claim == nil && cl.policy.Mode != valid.BackupNone {
				r.Tended = append(r.Tended, cl.UID.String())
			}
		}
		c.order(c.newJob(task{target: t.target, claim: t.claim}, readingBack), Order{Kind: ReadBack, Reading: r})
		return
	}
	if len(c.jobs) == 0 { // the rest are no longer this node's
		clear(c.unread)
	}
}

// readBack takes the outcome of ReadBack. A failure is no damage but a lock or a connection, and what it has left
// unread is made up for after the next backup.
func (c *Controller) readBack(j *job, a Answer) {
	if about := j.subject(); a.Failure != "" && a.Found == nil && !j.interrupted {
		c.env.Info(cmp.Or(about.claim, about.target), "BackupsNotRead", "%s has put off reading back from %s: %s", c.env.Node, j.target.Name(), short(a.Failure))
	}
	if a.Next != "" && !j.interrupted {
		c.unread[j.subject()] = a.Next
	}
	c.end(j)
}

// had lists the good backups that a target is known to have had: the last of the objects and of each claim.
func (c *Controller) had(j *job) (list []state.BackupOutcome) {
	list = append(list, j.target.own(j.target.Outcome))
	for _, key := range step.SortedKeys(c.claims) {
		list = append(list, c.claims[key].outcomes[j.target.Key])
	}
	return slices.DeleteFunc(list, func(o state.BackupOutcome) bool { return o.Good == nil })
}
