// Package fences holds the leases of the runs on this node that must not run anywhere else at the same time, and tells the
// guards until when they last. A lease is named after a slot by the name of its workload, so it also covers one that was
// deleted and made again.
package fences

import (
	"fmt"
	"iter"
	"maps"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core/internal/agreement/votes"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
	"holon/p2p"
	"holon/p2p/quorum"
	"holon/runtime"
)

// Guard is the content of a run's lease file. The guard process reads it, and kills the run at Until.
type Guard struct {
	Run   runtime.RunID
	Name  string // of the lease
	Fence uint64
	Term  time.Duration
	Until step.Instant // 0: the lease is over, and nothing is to be kept of it
	// Sooner says that Until is earlier than before. The guard has to know that before anything else is stored or sent.
	Sooner bool
}

// Fences are the leases of this node's runs.
type Fences struct {
	env    *step.Env
	roster *roster.Roster
	votes  *votes.Votes

	claims     map[state.RunID]*claim
	owners     map[string]state.RunID // by name
	restarting bool                   // this daemon is about to end
	long       bool                   // all leases are asked for with the longest term
	changed    []state.RunID
	out        []Guard
}

// claim is the lease of one run, held or not.
type claim struct {
	name string
	term time.Duration // that its workload asks for
	told Guard
}

// New takes over the leases that the guards know from the daemon before.
func New(env *step.Env, ro *roster.Roster, v *votes.Votes, guarded []Guard) *Fences {
	f := &Fences{env: env, roster: ro, votes: v, claims: map[state.RunID]*claim{}, owners: map[string]state.RunID{}}
	for _, g := range guarded {
		run := state.RunID(g.Run)
		if _, taken := f.owners[g.Name]; taken || f.claims[run] != nil || g.Until <= env.Now {
			g.Until = 0
			f.out = append(f.out, g)
			continue
		}
		f.claims[run], f.owners[g.Name] = &claim{g.Name, g.Term, g}, run
		v.Machine().Resume(g.Name, quorum.Lease{Fence: g.Fence, Until: g.Until, Term: g.Term})
	}
	return f
}

// Standing is how the lease of a run stands. The zero value is none.
type Standing struct {
	Fence uint64 // not 0: the run may go on
	Over  bool   // it will not be granted again; Release or Forget it, and ask anew
	Spent bool   // the run is of a CronJob, and was started before
}

// Of says how the lease of a run stands.
func (f *Fences) Of(run state.RunID) Standing {
	c := f.claims[run]
	if c == nil {
		return Standing{}
	}
	l := f.votes.Machine().Lease(c.name)
	if !l.Held() {
		return Standing{Over: l.Over, Spent: l.Obstacle.Refused}
	}
	return Standing{Fence: l.Fence}
}

// Runs yields the runs that have asked for a lease, in no particular order.
func (f *Fences) Runs() iter.Seq[state.RunID] { return maps.Keys(f.claims) }

func nameOf(w *state.Workload, index state.SlotIndex) string {
	key := w.Key
	if scheduled(w) {
		key = w.Job.Owner.Key
	}
	return fmt.Sprintf("%s/%d", key, index)
}

// Ask asks for the lease of a run of which nothing is here yet. Unless it is granted, why says what the run waits for.
func (f *Fences) Ask(run state.RunID, w *state.Workload, s *state.Slot) (why string) {
	name := nameOf(w, s.ID.Index)
	if other, taken := f.owners[name]; taken && other != run {
		return "the pod before it on this node has to end first"
	}
	if f.claims[run] == nil {
		f.claims[run], f.owners[name] = &claim{name: name, term: w.Term}, run
		f.hold(f.claims[run], f.admit(w, s))
	}
	switch l := f.votes.Machine().Lease(name); {
	case l.Held():
		return ""
	case !f.votes.View().InReach:
		return "its lease needs " + f.votes.View().Lacks()
	case l.Obstacle.Holder != "":
		return fmt.Sprintf("%s has the lease, and has to give it back or let it run out", f.roster.NameOf(p2p.PeerID(l.Obstacle.Holder)))
	case l.Obstacle.Calm:
		return fmt.Sprintf("no lease is granted for %v after a recovery of the voters, since earlier ones may still run", valid.TermMax)
	case l.Obstacle.Full:
		return fmt.Sprintf("the voters keep %d names, %d of them for one namespace, and have no room for another", quorum.NamesMax, quorum.ShareMax)
	}
	return "the voters have been asked for its lease"
}

// SetTerm changes the term of a lease that was asked for.
func (f *Fences) SetTerm(run state.RunID, term time.Duration) {
	if c := f.claims[run]; c != nil && term > 0 && c.term != term {
		c.term = term
		f.hold(c, nil)
	}
}

func (f *Fences) hold(c *claim, admit quorum.Admit) {
	term := c.term
	if f.long {
		term = valid.TermMax
	}
	f.votes.Machine().Hold(f.env.Now, c.name, term, admit)
	f.collect()
}

// Release gives back the lease of a run whose containers are known to have ended.
func (f *Fences) Release(run state.RunID) {
	if c := f.end(run); c != nil {
		f.votes.Machine().Release(f.env.Now, c.name)
		f.collect()
	}
}

// Forget lets the lease of a run come to its end by itself, since a container may be on its way that nobody has seen yet.
func (f *Fences) Forget(run state.RunID) {
	if c := f.claims[run]; c != nil && c.told.Fence == 0 {
		f.Release(run)
	} else if f.end(run) != nil {
		f.votes.Machine().Abandon(c.name)
		f.collect()
	}
}

func (f *Fences) end(run state.RunID) *claim {
	c := f.claims[run]
	if c != nil {
		f.tell(run, c, quorum.Lease{})
		delete(f.claims, run)
		delete(f.owners, c.name)
	}
	return c
}

// AnnounceRestart lengthens all leases, so that the runs outlast this daemon. It reports whether that is done, or cannot be.
func (f *Fences) AnnounceRestart() (done bool) {
	f.restarting, done = true, true
	for _, c := range f.claims {
		l := f.votes.Machine().Lease(c.name)
		done = done && (!l.Held() || l.Term == valid.TermMax)
	}
	return done || !f.votes.View().InReach
}

// Step follows the leases.
func (f *Fences) Step() {
	if long := f.restarting || f.votes.Restarting(); long != f.long {
		f.long = long
		for _, run := range step.SortedKeys(f.claims) {
			f.hold(f.claims[run], nil)
		}
	}
	f.collect()
}

func (f *Fences) collect() {
	f.votes.Collect()
	for _, name := range f.votes.TakeLeases() {
		run, known := f.owners[name]
		if !known {
			continue
		}
		c, l := f.claims[run], f.votes.Machine().Lease(name)
		if !l.Held() || l.Fence != c.told.Fence { // else it is only a renewal
			f.changed = append(f.changed, run)
		}
		f.tell(run, c, l)
	}
}

// tell has the guard of a run told what has changed.
func (f *Fences) tell(run state.RunID, c *claim, l quorum.Lease) {
	g := Guard{Run: runtime.RunID(run), Name: c.name, Fence: c.told.Fence}
	if l.Held() {
		g.Fence, g.Term, g.Until = l.Fence, l.Term, l.Until
	}
	if g.Sooner = g.Until < c.told.Until; g.Until != c.told.Until {
		c.told, f.out = g, append(f.out, g)
	}
}

// TakeChanged returns the runs whose leases stand differently since the last call.
func (f *Fences) TakeChanged() (runs []state.RunID) {
	runs, f.changed = f.changed, nil
	return runs
}

// Pending reports whether TakeChanged has something.
func (f *Fences) Pending() bool { return len(f.changed) > 0 }

// Take returns what the guards are to be told, in order.
func (f *Fences) Take() (out []Guard) {
	out, f.out = f.out, nil
	return out
}
