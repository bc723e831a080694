package snapshot

import (
	"fmt"
	"slices"
	"strings"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// Report is what this node says of its copies, by UID: what it keeps, and what it is about
// to, at most SnapshotsMax.
func (c *Controller) Report() (list []state.SnapshotCopy) {
	if !c.found {
		return nil
	}
	under := Order{}
	if c.order != nil {
		under = *c.order
	}
	for _, uid := range step.SortedUIDs(c.kept) {
		if !c.goes(uid) && (under.UID != uid || !under.Remove) {
			file := c.kept[uid]
			file.Message = short(file.Message)
			list = append(list, file)
		}
	}
	for _, s := range c.copiesDue() {
		file, failed := c.failed[s.UID]
		if !failed || under.UID == s.UID {
			file = state.SnapshotCopy{UID: s.UID, State: state.CopyWriting}
		}
		file.Message = short(file.Message)
		list = append(list, file)
	}
	slices.SortFunc(list, func(a, b state.SnapshotCopy) int { return a.UID.Compare(b.UID) })
	return list[:min(len(list), state.SnapshotsMax)]
}

// short is as much of a message as goes into a status, which has to be UTF-8.
func short(text string) string {
	if len(text) > state.CopyMessageMax {
		text = text[:state.CopyMessageMax-3] + "..."
	}
	return strings.ToValidUTF8(text, "?")
}

// show shows all Snapshots with what the nodes say of them: there are few.
func (c *Controller) show() {
	for _, key := range c.deleted {
		if c.byKey[key] == nil {
			c.board.RetractIfShown(key)
		}
	}
	c.showDue, c.deleted = false, nil
	for _, s := range c.snapshotsInOrder() {
		if files, token := c.Copies(s.Key), c.env.Token(s.Key); c.board.Outdated(s.Key, fmt.Sprint(token, files)) {
			c.board.Publish(s.Key, state.SnapshotFace(s, files), token)
		}
	}
}

// Copies is what each node that a Snapshot asks says of its copy, by name.
func (c *Controller) Copies(key state.Key) (list []state.NodeCopy) {
	s := c.byKey[key]
	asked := s.Nodes
	if len(asked) == 0 {
		asked = c.roster.Nodes()
	}
	for _, node := range slices.Compact(slices.Sorted(slices.Values(asked))) {
		list = append(list, c.copyOn(node, s))
	}
	return list
}

// copyOn is what a node says of its copy of a Snapshot.
func (c *Controller) copyOn(node string, s *state.Snapshot) state.NodeCopy {
	out := state.NodeCopy{Node: node, InReach: node == c.env.Node || c.roster.Live(node), SnapshotCopy: state.SnapshotCopy{UID: s.UID, State: state.CopyWaiting}}
	told := false
	said := c.statuses.Of(node)
	if said == nil {
		said = &state.NodeStatus{}
	}
	for _, file := range said.Copies {
		if file.UID == s.UID {
			out.SnapshotCopy, told = file, true
		}
		if s.Losers[file.UID] {
			out.Also = append(out.Also, file.UID)
		}
	}
	full := len(said.Copies) >= state.SnapshotsMax
	switch {
	case told && !out.InReach:
		out.Message = "the node is unreachable; this is its last report"
	case told:
	case !c.roster.Belongs(node):
		out.State, out.Message = state.CopyFailed, fmt.Sprintf("there is no member named %s", node)
	case !out.InReach:
		out.Message = "the node is unreachable and has not reported a copy"
	case full:
		out.State, out.Message = state.CopyRefused, fmt.Sprintf("%s already keeps %d copies, which is the limit: delete a "+
			"Snapshot", node, state.SnapshotsMax)
	}
	return out
}

// StrayCopy is a copy of which nobody here knows whether its Snapshot was deleted. It stays, and
// counts against those that its node may keep.
type StrayCopy struct {
	Node string
	UID  crdt.UID
}

// Strays lists the stray copies in one node's status.
func (c *Controller) Strays(s *state.NodeStatus, node string) (strays []StrayCopy) {
	for _, file := range s.Copies {
		if c.uids.Key(file.UID) == "" && !c.env.Records.Purged(file.UID) {
			strays = append(strays, StrayCopy{node, file.UID})
		}
	}
	return strays
}
