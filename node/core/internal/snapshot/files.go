package snapshot

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// filesChanged has the next order looked for, and this node's files reported again.
func (c *Controller) filesChanged() {
	c.orderDue = true
	c.env.Journal.Note(step.ReportChanged)
}

// Found takes the files that are there when the node starts. Nothing is written before.
func (c *Controller) Found(files []state.SnapshotCopy) {
	c.found = true
	c.filesChanged()
	for _, file := range files {
		c.kept[file.UID] = file
	}
}

// Ended takes the outcome of an order: the file that is durable now, or in its state and message
// why there is none, or why it could not be removed.
func (c *Controller) Ended(o Order, file state.SnapshotCopy) {
	uid := o.UID
	c.order = nil
	c.filesChanged()
	about := cmp.Or(c.uids.Key(uid), state.MakeKey(state.Snapshots, "", o.Name))
	switch gone := o.Remove; {
	case gone && file.State == state.CopyKept, !gone && file.State != state.CopyKept:
		c.retryAt = c.env.Now + copyRetry
		c.env.Failing("", "CopyFailed", copyRetry, o.Name+": "+file.Message)
		if c.failed[uid].Message != file.Message {
			c.env.Warn(about, "CopyFailed", "%s: %s", c.env.Node, file.Message)
		}
		c.failed[uid] = file
	case gone:
		delete(c.kept, uid)
		delete(c.failed, uid)
	default:
		c.kept[uid] = file
		delete(c.failed, uid)
		c.env.Info(about, "CopyKept", "%s saved a copy of its state: %d objects, %d bytes", c.env.Node, file.Objects, file.Bytes)
	}
}

// orderNext orders what is to be done next: what is dead goes first, since it makes room.
func (c *Controller) orderNext() {
	if c.retryAt != 0 && c.env.Now >= c.retryAt {
		c.retryAt = 0
		c.orderDue = true
	}
	if c.retryAt != 0 {
		c.env.Wake(c.retryAt)
	}
	if !c.orderDue || !c.found || c.order != nil || c.env.Passive {
		return
	}
	c.orderDue = false
	for _, uid := range step.SortedUIDs(c.kept) {
		switch {
		case !c.goes(uid) || c.waitsAgain(uid):
		case c.tells(uid): // until the next status, which says it no more
			c.filesChanged()
		default:
			c.orderCopy(Order{UID: uid, Name: c.nameOfSnapshot(uid), Remove: true})
			return
		}
	}
	for _, s := range c.copiesDue() {
		if c.waitsAgain(s.UID) {
			continue
		}
		if c.copyMustWait() {
			c.orderDue = true
			c.env.Wake(c.env.Now + time.Second)
			return
		}
		c.orderCopy(Order{UID: s.UID, Name: c.nameOfSnapshot(s.UID)})
		return
	}
	maps.DeleteFunc(c.failed, func(uid crdt.UID, _ state.SnapshotCopy) bool {
		_, there := c.kept[uid]
		return !there && c.goes(uid)
	})
}

// goes reports whether the file of a Snapshot is not wanted by anybody any more.
func (c *Controller) goes(uid crdt.UID) bool {
	if c.env.Ablate == step.CopyRule {
		s := c.byKey[c.uids.Key(uid)]
		return s == nil || s.UID != uid
	}
	return c.uids.Buried(uid, c.env.Records.Purged)
}

// tells reports whether the own status, as it was sent last, has a copy.
func (c *Controller) tells(uid crdt.UID) bool {
	return slices.ContainsFunc(c.statuses.Own().Copies, func(file state.SnapshotCopy) bool { return file.UID == uid })
}

// waitsAgain reports whether the last attempt has failed and the next one is not due.
func (c *Controller) waitsAgain(uid crdt.UID) bool {
	_, failed := c.failed[uid]
	return failed && c.retryAt != 0
}

// copiesDue are the Snapshots that this node is to write a copy for, as far as it may keep so
// many.
func (c *Controller) copiesDue() (due []*state.Snapshot) {
	for _, s := range c.snapshotsInOrder() {
		if _, kept := c.kept[s.UID]; s.Asks(c.env.Node) && !kept {
			due = append(due, s)
		}
	}
	return due[:min(len(due), max(state.SnapshotsMax-len(c.kept), 0))]
}

// copyMustWait holds a copy back while this node is being told what it lacks, for some time:
// that of a node which has just joined would have little in it.
func (c *Controller) copyMustWait() bool {
	alone := c.roster.Alone()
	if !c.env.Records.Pulling() && (alone || c.env.Records.Met()) {
		c.waits = 0
		return false
	}
	if c.waits == 0 {
		c.waits = c.env.Now
	}
	if c.env.Now < c.waits+copyPatience {
		return true
	}
	c.waits = 0
	return false
}

func (c *Controller) orderCopy(o Order) {
	c.order = &o
	c.env.Journal.Note(step.ReportChanged)
	c.out = append(c.out, o)
	if c.env.Ablate == step.DurableRule && !o.Remove {
		c.kept[o.UID] = state.SnapshotCopy{UID: o.UID, State: state.CopyKept}
	}
}
