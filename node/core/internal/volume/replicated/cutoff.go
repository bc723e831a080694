package replicated

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core/internal/run"
	"holon/node/core/internal/step"
	"holon/node/disk"
	"holon/node/disk/mirror"
)

// A primary that reaches neither a pinned copy nor the voters cannot tell a dead switch from a takeover. Its writes wait either way
// (P1), but its pods could answer with old data. So it freezes them a little before a copy may take over:
//
//	F1 Frozen pods go on only when writes do, and the voters or all pinned copies have said since then that the term is still its own.
//	F2 If the term ends first, they are killed without running again.
//	F3 A copy that has lost the voters too leaves the primary time to return once they answer again.

const (
	// endPatience is how long a node that goes down lets writes wait before it fails them.
	endPatience = 2 * time.Second
	// streamPatience is how long a primary waits for the stream to copies whose daemons it reaches, before it asks for their waivers.
	streamPatience = 20 * time.Second
	// Connections take longer to come back the longer they were away, so the first chance is twice the outage, within these bounds.
	firstChanceLeast = time.Second
	firstChanceMost  = 15 * time.Second
)

// hold tracks how long a primary's writes have been blocked, and whether its pods are frozen.
type hold struct {
	since    step.Instant
	metSince step.Instant // the pinned copies have been in reach without the voters
	frozen   bool
}

// givesUp freezes and thaws the pods, and reports whether their writes are to fail instead, which ends them.
func (k *Keeper) givesUp(v *volume, claim *state.Claim, policy valid.ReplicaPolicy) bool {
	s, h := &v.state, &v.lead.hold
	h.frozen = h.frozen || k.run.FoundSuspended(claim)
	stuck := s.Leads && s.Held && v.pinnedIn(disk.Away, disk.Behind, disk.Comparing, disk.Mending)
	if h.frozen {
		k.thaw(v, claim.Key)
	}
	switch {
	case stuck || h.frozen:
		v.waits = k.consent(v)
	case s.Leads && s.Held:
		v.waits = fmt.Sprintf("%s asks for %d copies of each write, and fewer are in step", valid.MinCopiesAnnotation, policy.MinCopies)
	default:
		*h = hold{}
		if s.Mount != disk.Mounted {
			v.waits = cmp.Or(s.Problem, "it is being mounted on "+k.env.Node)
		}
		return false
	}
	h.since = cmp.Or(h.since, k.env.Now)
	if k.run.Ending() && k.reached(h.since+endPatience) {
		return true
	}
	cutOff := stuck && !k.votes.View().InReach && k.informed() && k.reached(h.since+policy.Delay*4/5-mirror.Silence)
	switch {
	case k.needsWaivers(v, cutOff):
		return true
	case !cutOff || policy.Failover == valid.FailoverManual:
	case !k.env.Host.Runtime.Suspends || !slices.ContainsFunc(k.run.Writers(claim), func(w run.Writer) bool { return w.Stays }):
		return k.env.Host.Runtime.Name != "" // or it is not known yet whether pods can be frozen
	case !h.frozen:
		h.frozen, v.lead.agreed = true, nil
		k.env.Warn(claim.Key, "VolumeFrozen", "%s has frozen its pods: %s", k.env.Node, v.waits)
	}
	return false
}

// pinnedIn reports whether a pinned copy is in one of some phases.
func (v *volume) pinnedIn(phases ...disk.Phase) bool {
	return slices.ContainsFunc(v.note.Pinned, func(node string) bool { return slices.Contains(phases, v.copyOn(node).Phase) })
}

// needsWaivers reports whether a primary can only go on in a new term: it reaches its copies but no voters, and the stream does not resume.
func (k *Keeper) needsWaivers(v *volume, cutOff bool) bool {
	h := &v.lead.hold
	if !cutOff || !k.pinnedInReach(v) {
		h.metSince = 0
		return false
	}
	h.metSince = cmp.Or(h.metSince, k.env.Now)
	return v.pinnedIn(disk.Behind) || k.reached(h.metSince+streamPatience)
}

// thaw keeps F1. pin writes the register whenever its content is not known, which is how the voters are asked.
func (k *Keeper) thaw(v *volume, claim state.Key) {
	l := &v.lead
	follow := !v.pinnedIn(disk.Away, disk.Behind, disk.Comparing, disk.Mending, disk.Connecting)
	confirmed := l.agreed != nil || (len(v.note.Pinned) == 0 || !k.votes.View().InReach) && k.vouched(v)
	if v.state.Leads && follow && confirmed || k.env.Ablate == step.FreezeRule && k.votes.View().InReach {
		l.hold.frozen = false
		k.env.Info(claim, "VolumeThawed", "no other node has taken over, so its pods go on on %s", k.env.Node)
	}
}

// firstChance is until when a copy waits for its primary because of an outage of its own (F3); 0: it need not.
func (k *Keeper) firstChance(v *volume, primaryWell bool) step.Instant {
	w, now := &v.watch, k.env.Now
	switch {
	case k.env.Ablate == step.FirstChanceRule:
	case k.env.Health.Volumes != "" || len(k.votes.View().Voters) >= votersLeast && !k.votes.Answering():
		w.aloneSince = cmp.Or(w.aloneSince, now)
		// A lossy volume needs no voters, and must not wait for lost ones for ever.
		if !k.roster.Majority() || now < w.aloneSince+firstChanceMost {
			w.chanceEnds = max(w.chanceEnds, now+firstChanceLeast)
		}
	case w.aloneSince != 0:
		length := min(firstChanceLeast+2*(now-w.aloneSince), max(firstChanceMost, k.roster.BootGrace()))
		w.aloneSince, w.chanceEnds = 0, max(w.chanceEnds, now+length)
	case primaryWell:
		w.chanceEnds = 0
	}
	return w.chanceEnds
}
