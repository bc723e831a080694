package plan

import (
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/catalog"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
)

// How long a node that refused a run of a slot is not asked again. If the runs
// that it reports were in the way, it is asked as soon as they are gone, after a
// pause where it has refused before; else after the hold, since nobody can see
// what was in the way (another program's port). Both double with each refusal, so
// that a slot does not go to and fro.
const (
	refusalHold     = 30 * time.Second
	refusalHoldMax  = 5 * time.Minute
	refusalPause    = 2 * time.Second
	refusalPauseMax = 30 * time.Second
	refusalForget   = 10 * time.Minute // without another one
)

type refusal struct {
	slot state.SlotID
	node string
}

// refused is what is remembered of the refusals of one slot by one node.
//
//	in force -> lifted (asked again) -> in force, once more -> ...
type refused struct {
	reason    string
	revision  string
	times     int          // of this revision, lately
	seen      step.Instant // in the node's status, last
	explained bool         // by the runs that the node reported with it
	lifted    bool
}

func (r *refused) hold() time.Duration { return min(refusalHold<<min(r.times-1, 8), refusalHoldMax) }

func (r *refused) pause() time.Duration {
	if r.times == 1 {
		return 0
	}
	return min(refusalPause<<min(r.times-2, 8), refusalPauseMax)
}

// refusals remembers which nodes refuse which slots, so that they are left alone also after they
// have dropped the refused run.
type refusals struct {
	env      *step.Env
	roster   *roster.Roster
	statuses *roster.Statuses
	catalog  *catalog.Catalog
	cluster  *workload.Cluster

	byKey  map[refusal]*refused
	unread map[string]bool // nodes whose status has changed since the last update
}

func newRefusals(c *workload.Cluster) *refusals {
	return &refusals{c.Env, c.Roster, c.Statuses, c.Catalog, c, map[refusal]*refused{}, map[string]bool{}}
}

// update reads the statuses that are new, or all, and those of nodes with a refusal on record. It lifts
// the refusals that are over, and returns when the next one will be; 0 if none is in force.
func (rf *refusals) update(all bool) (next step.Instant) {
	due, rooms := rf.unread, rooms{}
	rf.unread = map[string]bool{}
	for key := range rf.byKey {
		due[key.node] = true
	}
	if all { // a node may be trusted again
		for node := range rf.statuses.All() {
			due[node] = true
		}
	}
	for node := range due { // each has refusals of its own
		if status := rf.statuses.Of(node); status != nil && rf.roster.Live(node) {
			for i := range status.Runs {
				rf.noteRun(status, &status.Runs[i], rooms)
			}
		}
	}
	for key, r := range rf.byKey {
		if r.lifted {
			if rf.env.Now >= r.seen+refusalForget {
				delete(rf.byKey, key)
			}
			continue
		}
		ends := r.seen + r.hold()
		if r.explained && rf.roomFor(rf.statuses.Of(key.node), key.slot, r.revision, rooms) {
			ends = r.seen + r.pause()
		}
		if rf.env.Now < ends {
			next = step.Sooner(next, ends)
			continue
		}
		r.lifted = true
		rf.env.Journal.NoteSlot(step.SlotChanged, key.slot)
	}
	return next
}

// noteRun takes what a node says of one run. One that it admits is refused no
// more; what went before is forgotten only when the run serves. A run of another
// revision says nothing of it: the former one runs beside the one that is refused.
func (rf *refusals) noteRun(s *state.NodeStatus, run *state.RunStatus, rooms rooms) {
	key := refusal{run.Slot, s.Node}
	r := rf.byKey[key]
	if run.Refused == "" && (r == nil || r.revision != run.Revision) || workload.Ended(rf.catalog.Workload(run.Slot.Workload), run.Run) {
		return
	}
	if slot := rf.catalog.Slots(run.Slot.Workload)[run.Slot.Index]; run.Refused != "" && run.Revision == slot.Run.Prev {
		return // a new home is offered both revisions, and this refusal would hide that of the present one
	}
	_, before := rf.by(run.Slot, s.Node)
	defer func() {
		if _, now := rf.by(run.Slot, s.Node); now != before {
			rf.env.Journal.NoteSlot(step.SlotChanged, run.Slot)
		}
	}()
	switch {
	case run.Refused == "" && run.Ready:
		delete(rf.byKey, key)
	case run.Refused == "":
		r.lifted = true
	default:
		if r == nil || r.revision != run.Revision {
			r = &refused{revision: run.Revision, lifted: true}
			rf.byKey[key] = r
		}
		if r.lifted {
			r.times, r.lifted, r.explained = r.times+1, false, false
		}
		r.reason, r.seen = run.Refused, rf.env.Now
		r.explained = r.explained || !rf.roomFor(s, run.Slot, run.Revision, rooms)
	}
}

// roomFor reports whether a node, by its own word, has room and ports for a
// revision of a slot beside all that it has not refused, and can enforce its policies. What cannot be judged
// here counts as in the way.
func (rf *refusals) roomFor(s *state.NodeStatus, slot state.SlotID, revision string, rooms rooms) bool {
	template := rf.catalog.Template(slot.Workload, revision)
	if s == nil || template == nil || !s.Enforcement.Able && rf.cluster.Isolated(rf.catalog.Workload(slot.Workload), slot, revision) {
		return false
	}
	in, summed := rooms[s]
	if !summed {
		in = rf.takenBy(s)
		rooms[s] = in
	}
	if in == nil {
		return false
	}
	n := NeedsOf(template, s.HostPortsOnly)
	return in.Refusal(&n, s.Allocatable) == "" && in.seats(&n, s.Devices)
}

// rooms remembers takenBy during one pass, because a full node refuses many runs at once.
type rooms map[*state.NodeStatus]*Taken

// takenBy sums up the runs that a node has not refused; nil if the template of one is not here.
func (rf *refusals) takenBy(s *state.NodeStatus) *Taken {
	var in Taken
	for i := range s.Runs {
		if s.Runs[i].Refused != "" {
			continue
		}
		template := rf.catalog.Template(s.Runs[i].Slot.Workload, s.Runs[i].Revision)
		if template == nil {
			return nil
		}
		n := NeedsOf(template, s.HostPortsOnly)
		in.Book(&n)
	}
	return &in
}

// by says whether a node refuses a slot now, and why.
func (rf *refusals) by(slot state.SlotID, node string) (string, bool) {
	r, ok := rf.byKey[refusal{slot, node}]
	if !ok || r.lifted {
		return "", false
	}
	if s, exists := rf.catalog.Slots(slot.Workload)[slot.Index]; exists && s.Run.Revision != r.revision {
		return "", false // it refused another revision
	}
	return r.reason, true
}
