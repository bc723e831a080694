package replicated

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core/internal/step"
	"holon/node/disk"
	"holon/node/disk/mirror"
)

const (
	// unfitAfter is how long a primary in reach has to say that it is none. Its status may lag behind its Custody.
	unfitAfter = 2 * time.Second
	// deafAfter is the longest that a copy waits for the daemon of a primary whose stream goes on, see daemonPatience.
	deafAfter = 5 * time.Minute
	// turnPause is how long each copy leaves the takeover to the one before it.
	turnPause = 2 * time.Second
	// refusedPause is how long a node does not ask the voters again for what they have refused.
	refusedPause = 10 * time.Second
)

// watch is what a node that is not the primary remembers until its daemon ends.
type watch struct {
	quietSince step.Instant // the stream has been; 0: it is not
	unfitSince step.Instant // the primary has said that it is none
	aloneSince step.Instant // the voters have not answered, see firstChance
	chanceEnds step.Instant
	refused    bool // by the voters, since the primary was last well
	asked      bool // a user wants this copy promoted, if the voters allow it
	forced     bool // or whatever they say
}

// follow does what is due on a node that is not the primary.
func (k *Keeper) follow(v *volume, claim *state.Claim) {
	c, s := &claim.Custody, &v.state
	listed := slices.Contains(c.Copies, k.env.Node) || c.Primary == k.env.Node && s.ID != ""
	if listed && s.Failed == "" {
		k.order(v, disk.Order{Role: disk.Copy, Size: claim.ImageSize(), Peers: k.peers(without(c.Nodes(), k.env.Node))})
	} else {
		k.order(v, disk.Order{})
	}
	if c.Primary == k.env.Node {
		v.waits = "the image or the database on " + k.env.Node + " is not the one with which it became the primary"
		if s.Failed != "" {
			v.waits = fmt.Sprintf("its image on %s has failed (%s)", k.env.Node, s.Failed)
		}
	}
	k.waive(v, claim)
	since := k.orphanedSince(v, claim)
	if since == 0 {
		v.watch.asked, v.watch.refused = false, false
	}
	switch {
	case v.note.Attempt != 0:
		k.takeOver(v, claim)
	case !listed:
		k.discard(v, claim)
	case since == 0 || !s.Usable() || k.env.Health.Volumes != "" || k.run.Ending() || !k.informed():
	case v.watch.asked:
		k.takeOver(v, claim)
	default:
		k.succeed(v, claim, since)
	}
}

// orphanedSince is from when on a copy may replace the primary; 0: the primary is well.
func (k *Keeper) orphanedSince(v *volume, claim *state.Claim) step.Instant {
	since := k.primaryLostAt(v, claim)
	chanceEnds := k.firstChance(v, since == 0 && v.state.Follows)
	if since == 0 {
		return 0
	}
	return max(since, chanceEnds)
}

func (k *Keeper) primaryLostAt(v *volume, claim *state.Claim) step.Instant {
	w, now, primary := &v.watch, k.env.Now, claim.Custody.Primary
	if v.state.Follows {
		w.quietSince = 0
	} else if w.quietSince == 0 {
		w.quietSince = max(now-mirror.FollowsFor, 1)
	}
	if !k.unfit(claim) && !k.yielded(v, claim) {
		w.unfitSince = 0
	} else {
		w.unfitSince = cmp.Or(w.unfitSince, now)
		return w.unfitSince + unfitAfter
	}
	switch m, _ := k.roster.Member(primary); {
	case k.roster.Live(primary):
		return 0
	case w.quietSince == 0:
		return m.Since + max(k.daemonPatience(primary), k.policy(claim).Delay)
	}
	return w.quietSince + k.policy(claim).Delay
}

// daemonPatience is how long a copy waits for the daemon of a primary whose stream goes on. Other nodes lead no clients to its pods
// meanwhile. A floating address on that machine still does, but would have to follow the volume and leave its other pods behind.
func (k *Keeper) daemonPatience(primary string) time.Duration {
	if s := k.statuses.Of(primary); s != nil && len(s.Floating.Held) > 0 && k.plan.ServesAlone(s) {
		return deafAfter
	}
	return step.SilentDaemonPatience
}

// unfit reports whether the node that a Custody names as the primary says that it is not.
func (k *Keeper) unfit(claim *state.Claim) bool {
	primary := claim.Custody.Primary
	if !k.statuses.Believed(primary) {
		return false
	}
	s := k.statuses.Of(primary)
	image := s.Image(claim.Volume)
	return (s.Disks.Able || s.Disks.Reason != "") && (image == nil || !image.Primary)
}

// succeed takes over when it is this node's turn. The Custody may lag, so a copy that it does not call current asks the voters last.
func (k *Keeper) succeed(v *volume, claim *state.Claim, since step.Instant) {
	policy := claim.Policy()
	if policy.Failover == valid.FailoverManual || !k.reached(since) {
		return
	}
	g := k.recentGroup(v, claim)
	s, group := k.succession(claim, g, nil), g.others(claim)
	line, turn := s.line, slices.Index(s.line, k.env.Node)
	switch {
	case s.useless != "":
	case turn >= 0 && k.reached(since+time.Duration(turn)*turnPause):
		k.takeOver(v, claim)
	case turn >= 0 || !k.reached(since+time.Duration(len(line))*turnPause):
	case len(group) == 0 && policy.Failover == valid.FailoverSafe && len(k.votes.View().Voters) >= votersLeast:
		k.takeOver(v, claim)
	case v.state.Follows && !k.unfit(claim) && !k.reached(since+deafAfter): // a daemon that is merely away is not worth lost writes
	case len(line) == 0 && policy.Failover == valid.FailoverLossy && k.roster.Majority() && k.newest(claim, group) == k.env.Node:
		k.beginForce(v, claim)
	}
}

// current lists the copies that the voters are expected to allow to take over, sorted. A primary that has died may have left
// too many in its Custody (seed 29 of the kind replicated).
func (k *Keeper) current(claim *state.Claim) []string {
	return slices.DeleteFunc(slices.Sorted(slices.Values(claim.Custody.Current)), func(node string) bool {
		image := k.imageOn(node, claim)
		return image != nil && (image.Refused || !image.Usable)
	})
}

// newest is the node in reach whose image has come farthest, and that has images of the whole group; empty if there is none.
func (k *Keeper) newest(claim *state.Claim, group []*state.Claim) (node string) {
	var best *state.Image
	for _, name := range slices.Sorted(slices.Values(claim.Custody.Nodes())) {
		s := k.statuses.Of(name)
		lacks := func(c *state.Claim) bool {
			return c.Node != name && (s.Image(c.Volume) == nil || !s.Image(c.Volume).Usable)
		}
		image := s.Image(claim.Volume)
		if !k.statuses.Believed(name) || image == nil || !image.Usable || slices.ContainsFunc(group, lacks) {
			continue
		}
		if best == nil || cmp.Or(cmp.Compare(image.Term, best.Term), cmp.Compare(image.Position, best.Position)) > 0 {
			node, best = name, image
		}
	}
	return node
}

// takeOver asks the voters for the next term (P4). An attempt is stored first, and repeated until they have answered it: if it was chosen,
// nobody else can go on.
func (k *Keeper) takeOver(v *volume, claim *state.Claim) {
	if !k.mayAsk(v) || v.note.Attempt == 0 && k.hasWaived(v) {
		return
	}
	seat, term := k.seat(v), v.state.Term
	if v.note.Attempt == 0 || v.note.Seat != seat {
		k.serial++
		k.keep(v, note{Seat: seat, Floor: term, Attempt: k.serial})
	}
	attempt, listed := v.note.Attempt, false
	k.ask(v, func(r register) register {
		listed = slices.Contains(r.Current, seat) && r.Term == term || k.env.Ablate == step.CurrentRule
		if r.Attempt != attempt && listed && k.stillOrphaned(v) {
			return register{Term: r.Term + 1, Attempt: attempt, Taken: true}
		}
		return r
	}, func(r register) {
		switch v.watch.asked = false; {
		case v.note.Attempt != attempt:
		case r.Attempt == attempt:
			k.keep(v, note{Term: r.Term, Seat: seat, Floor: v.note.Floor, Origin: k.origin()})
			k.env.Warn(claim.Key, "VolumeFailedOver", "%s has taken over its volume from %s, with every write that was acknowledged", k.env.Node, claim.Node)
		case listed: // it has withdrawn
			k.keep(v, note{})
		default:
			k.keep(v, note{})
			v.watch.refused, v.retryAt = true, k.env.Now+refusedPause
		}
	})
}

// stillOrphaned is asked when the voters answer, which may be after an outage that the primary has survived.
func (k *Keeper) stillOrphaned(v *volume) bool {
	claim := k.storage.ClaimOf(v.name)
	if claim == nil {
		return false
	}
	since := k.orphanedSince(v, claim)
	return since != 0 && (v.watch.asked || k.env.Now >= since)
}

// discard removes an image that is no longer needed as a copy, once the volume has all its copies elsewhere.
func (k *Keeper) discard(v *volume, claim *state.Claim) {
	if v.state.ID == "" || !v.obeyed() || v.state.Mount != disk.Unmounted || !k.storage.MayChange(v.name) || !slices.Contains(k.storage.Local(), v.name) {
		return
	}
	image := k.statuses.Of(claim.Node).Image(v.name)
	spare := k.judge(claim).Health == Healthy && image.Term >= v.state.Term && image.Term == claim.Custody.Term
	if !spare && k.env.Ablate != step.SpareRule {
		return
	}
	if err := k.run.RemoveVolume(v.name); err != nil { // a pod that has ended still has it
		k.reached(k.env.Now + refusedPause)
	}
}

// Promotion is what promoting an image does.
type Promotion struct {
	// Safe says that the voters are expected to allow it, so that nothing is lost. Otherwise Why says what stands against that.
	Safe bool
	Why  string
	// Written is when the image was last written, by this node's clock.
	Written time.Time
	// With are the other claims that its pods need on the same node, and that are not there.
	With []state.Key
}

// Promote makes this node the primary of a claim's volume. That has begun when it returns.
func (k *Keeper) Promote(key state.Key, force, dryRun bool) (*Promotion, error) {
	claim := k.storage.Locate(key).Claim
	if claim == nil {
		return nil, step.ErrNotFound
	}
	v, me := k.volumes[claim.Volume], k.env.Node
	switch health := k.judge(claim).Health; {
	case !claim.Replicated():
		return nil, fmt.Errorf("%w: %s has no replicated volume", step.ErrInvalid, key)
	case v == nil || v.state.ID == "":
		return nil, fmt.Errorf("%w: %s has no copy of %s; 'holon volume ls' shows which nodes have", step.ErrStays, me, key)
	case !v.state.Usable():
		return nil, fmt.Errorf("%w: the copy on %s is %s, so it holds no state that the volume ever had, and cannot be promoted even by force",
			step.ErrStays, me, cmp.Or(v.state.Failed, "not complete"))
	case health == Healthy || health == Degraded:
		return nil, fmt.Errorf("%w: %s is the primary, and works; 'holon volume move' takes the volume elsewhere without a loss", step.ErrStays, claim.Node)
	}
	p := &Promotion{Written: v.state.Written}
	for _, other := range k.members(claim).others(claim) {
		if other.Node != me {
			p.With = append(p.With, other.Key)
		}
	}
	p.Why = k.unsafe(claim, me)
	switch p.Safe = p.Why == ""; {
	case dryRun:
	case force:
		k.beginForce(v, claim)
	case p.Safe:
		v.watch.asked, v.retryAt = true, 0
	default:
		return nil, fmt.Errorf("%w: %s; --force promotes it anyway", step.ErrStays, p.Why)
	}
	k.lookAgain()
	return p, nil
}

// unsafe says why the voters would not promote a copy; empty if they are expected to.
func (k *Keeper) unsafe(claim *state.Claim, node string) string {
	switch view := k.votes.View(); {
	case node == claim.Node || k.roster.Live(claim.Node) && !k.unfit(claim):
		return "a node that " + claim.Node + " cannot reach may have taken over, and have newer data"
	case len(view.Voters) < votersLeast:
		return fmt.Sprintf("without a third machine, %s cannot know whether %s went on without it", node, claim.Node)
	case !slices.Contains(k.current(claim), node):
		return fmt.Sprintf("the copy on %s is not known to have every acknowledged write", node)
	case !view.InReach:
		return "a safe promotion needs " + view.Lacks()
	}
	return ""
}

func (k *Keeper) beginForce(v *volume, claim *state.Claim) {
	if v.watch.forced {
		return
	}
	written := "an unknown time"
	if t := v.state.Written; !t.IsZero() {
		written = t.UTC().Format(time.RFC3339)
	}
	v.watch.forced = true
	k.env.Warn(claim.Key, "VolumeForced", "%s goes on from its image of %s; whatever was written elsewhere since stays there, unused", k.env.Node, written)
	k.lookAgain()
}

// force renames the image for a later round. The storage binds the claim to such a volume, also after a crash. The next round is
// left out, as in storage.BeginRebind.
func (k *Keeper) force(v *volume, claim *state.Claim) {
	k.order(v, disk.Order{})
	v.waits = "it is being promoted by force on " + k.env.Node
	switch {
	case !v.obeyed() || v.state.ID == "" || v.state.Mount != disk.Unmounted:
	case !v.state.Usable():
		v.watch.forced = false
		k.env.Warn(claim.Key, "VolumeForced", "the image on %s has begun to catch up meanwhile, and is not promoted", k.env.Node)
	case k.env.Ablate == step.ForkRule:
		v.watch.forced = false
		k.keep(v, note{Term: claim.Custody.Term + 2, Seat: k.seat(v)})
	case k.storage.MayChange(v.name) && slices.Contains(k.storage.Local(), v.name) && !k.run.InUse(v.name):
		k.run.RenameVolume(v.name, k.storage.Founded(claim.VolumeOfRound(claim.Round+2)))
		k.lookAgain()
	}
}
