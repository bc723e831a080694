package replicated

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core/internal/run"
	"holon/node/core/internal/step"
	"holon/node/disk"
)

const (
	// votersLeast is how many voters it takes to pin copies. With fewer, the loss of the copy could be that of the majority.
	votersLeast = 3
	// beatEvery is how often a primary writes its Custody again, so that the others can tell when its whole disk was put back.
	beatEvery = 10 * time.Minute
)

// lead is what a primary remembers until its daemon ends.
type lead struct {
	agreed   map[string]string // the seats in the register, by node; nil: not known
	doubted  bool              // the voters were recovered, and a pinned copy may have taken over before that
	hold     hold
	beaten   step.Instant
	away     map[string]step.Instant // since when each copy is
	going    map[string]step.Instant // since when each copy says that it goes down
	searched step.Instant            // for further copies, in vain
	told     map[string]bool         // the copies whose differences have been reported

	wish     wish         // a better place for it or for a copy
	wishedAt step.Instant // since when
	strayed  step.Instant // when it last asked to be moved there

	heir      string // the target of a move
	releasing bool   // its pods have stopped
}

// leads reports whether this node is the primary. It takes the right if it was given it, and gives up one that another has got.
func (k *Keeper) leads(v *volume, claim *state.Claim) bool {
	n, s, c := v.note, &v.state, &claim.Custody
	switch {
	case n.Term != 0 && (s.Deposed || max(s.Term, c.Term) > n.Term):
		k.resign(v, claim.Key)
	case n.Term != 0 && n.Seat == k.seat(v):
		return s.Usable() && s.Term >= n.Floor && (c.Term < n.Term || c.Beat <= n.Beat)
	}
	founds := c.Term == 0 && s.Term == 0
	inherits := c.Heir == k.seat(v) && s.Term+1 == c.Term
	if c.Primary != k.env.Node || !s.Usable() || !founds && !inherits {
		return false
	}
	k.keep(v, note{Term: s.Term + 1, Seat: k.seat(v), Floor: s.Term})
	return true
}

func (k *Keeper) resign(v *volume, claim state.Key) {
	k.env.Info(claim, "VolumeDemoted", "another node has taken over its volume from %s", k.env.Node)
	k.keep(v, note{})
}

// lead does what is due on the primary.
func (k *Keeper) lead(v *volume, claim *state.Claim) {
	v.primary, v.watch = true, watch{}
	k.examine(v, claim)
	if s := &v.state; !s.Leads && s.Term >= v.note.Term && !k.beginTerm(v, claim) {
		k.order(v, disk.Order{})
		return
	}
	g := k.recentGroup(v, claim)
	policy, copies := k.policy(claim), k.chooseCopies(v, claim, g)
	// A copy that the pods cannot use would never take over, so writes need not wait for the voters to drop it.
	k.pin(v, claim.Key, slices.DeleteFunc(slices.Clone(copies), g.bars), policy)
	k.publish(v, claim, copies)
	k.tellDifferences(v, claim.Key)
	if k.givesUp(v, claim, policy) {
		if v.order.Role == disk.Primary {
			k.env.Warn(claim.Key, "VolumeStopped", "%s has stopped using its volume: %s", k.env.Node, v.waits)
		}
		k.order(v, disk.Order{})
		return
	}
	if v.mending.repairing {
		v.waits = "it is being repaired on " + k.env.Node
	}
	o := disk.Order{
		Role: disk.Primary, Term: v.note.Term, Async: policy.Async, MinCopies: policy.MinCopies,
		Scrub: claim.Annotations()[valid.ScrubAnnotation], Mount: !v.lead.releasing && !k.rests(v, claim) && (!k.run.Ending() || k.written(claim)),
		Peers: k.peers(slices.Compact(slices.Sorted(slices.Values(slices.Concat(copies, v.note.Pinned))))),
	}
	o.Size, v.cramped = k.size(v, claim, copies)
	for i := range o.Peers {
		p := &o.Peers[i]
		p.Pinned = slices.Contains(v.note.Pinned, p.Node)
		if k.env.Ablate == step.DropRule && v.copyOn(p.Node).Phase < disk.Connecting || k.env.Ablate == step.PinRule && v.lead.agreed[p.Node] == "" {
			p.Pinned = false
		}
	}
	k.order(v, o)
}

// written reports whether a pod may still write to a claim's volume.
func (k *Keeper) written(claim *state.Claim) bool {
	return slices.ContainsFunc(k.run.Writers(claim), func(w run.Writer) bool { return w.Alive && !w.Borrows })
}

// beginTerm replaces a term whose stream has ended, as at a reboot. The copies may be ahead of this image by writes that were never
// acknowledged, so they first leave the register, or waive the term.
func (k *Keeper) beginTerm(v *volume, claim *state.Claim) bool {
	switch {
	case k.run.Ending():
		v.waits = k.env.Node + " is going down"
	case !k.informed():
		v.waits = k.env.Node + " has just started, and asks the others what has happened meanwhile"
	case v.state.Mount != disk.Unmounted || k.written(claim):
		v.waits = "its last mount has failed, and the pods that have it are being stopped"
	case len(v.note.Pinned) > 0 && !k.allWaived(v, claim):
		k.agree(v, claim.Key, map[string]string{})
		v.waits, v.asksWaivers = k.consent(v), !k.votes.View().InReach
	case !v.asking:
		n := v.note
		n.Term, n.Floor, n.Pinned = v.state.Term+1, v.state.Term, nil
		k.keep(v, n)
		v.lead.agreed, v.lead.hold = nil, hold{}
		return true
	}
	return false
}

// consent says why the primary cannot go on without its pinned copies yet.
func (k *Keeper) consent(v *volume) string {
	pinned := strings.Join(v.note.Pinned, " or ")
	if v.lead.doubted {
		return fmt.Sprintf("the voters were recovered, so nobody knows whether %s has taken over; if it is gone, 'holon volume promote --force' goes on here", pinned)
	}
	return fmt.Sprintf("to be sure that %s does not take over, %s needs %s", pinned, k.env.Node, k.votes.View().Lacks())
}

// copyOn is what the engine says of a copy; Away if nothing.
func (v *volume) copyOn(node string) disk.CopyState {
	if at := slices.IndexFunc(v.state.Copies, func(c disk.CopyState) bool { return c.Node == node }); at >= 0 {
		return v.state.Copies[at]
	}
	return disk.CopyState{}
}

// pin keeps the register in step with the copies that are current.
func (k *Keeper) pin(v *volume, claim state.Key, copies []string, policy valid.ReplicaPolicy) {
	n, l := v.note, &v.lead
	if v.state.Leads && v.state.Term > n.Floor {
		n.Floor = v.state.Term
		k.keep(v, n)
	}
	if !v.state.Leads || !v.obeyed() || v.order.Role != disk.Primary || !k.mayAsk(v) {
		return
	}
	current := map[string]string{}
	if !policy.Async && !l.releasing {
		for _, node := range k.pinnable(v, copies) {
			if c := v.copyOn(node); c.Current {
				current[node] = c.Seat
			} else if c.Phase >= disk.Connecting && l.agreed[node] != "" { // its engine restarts, say
				current[node] = l.agreed[node]
			}
		}
	}
	fresh := slices.DeleteFunc(step.SortedKeys(current), func(node string) bool { return slices.Contains(n.Pinned, node) })
	switch {
	case len(fresh) > 0 && len(n.Pinned) == 0:
		n.Origin = k.origin()
		fallthrough
	case len(fresh) > 0: // the engine has to hear of them first (P3)
		n.Pinned = slices.Concat(n.Pinned, fresh)
		k.keep(v, n)
		k.lookAgain()
	case len(n.Pinned) > len(current), len(n.Pinned) > 0 && (n.Origin != k.origin() || !maps.Equal(current, l.agreed)):
		k.agree(v, claim, current)
	}
}

// agree has the voters list some copies, and then stops waiting for the others (P2).
func (k *Keeper) agree(v *volume, claim state.Key, current map[string]string) {
	if !k.mayAsk(v) {
		return
	}
	n, origin, written := v.note, uint64(0), false
	v.lead.agreed = nil // if the voters do not answer, they may have either list
	k.ask(v, func(r register) register {
		origin = k.origin()
		trusted := origin == n.Origin || r.Term == n.Term || k.vouched(v)
		if written = trusted && (r.Term <= n.Term || k.env.Ablate == step.TermRule); written {
			return register{Term: n.Term, Current: slices.Sorted(maps.Values(current)), Taken: r.Taken}
		}
		return r
	}, func(r register) {
		switch now := v.note; {
		case now.Term != n.Term:
		case r.Term > n.Term:
			k.resign(v, claim)
		case !written:
			v.lead.doubted, v.retryAt = true, k.env.Now+refusedPause
		default:
			now.Pinned, now.Origin = step.SortedKeys(current), origin
			k.keep(v, now)
			v.lead.agreed, v.lead.doubted = current, false
		}
	})
}

// vouched reports whether all pinned copies say that they have not taken over. After a recovery, the voters no longer know.
// Nor does a node that has lost its image since (seed 13265 of the kind replicated).
func (k *Keeper) vouched(v *volume) bool {
	return !slices.ContainsFunc(v.note.Pinned, func(node string) bool {
		image := k.statuses.Of(node).Image(v.name)
		return !k.statuses.Believed(node) || image == nil || image.Primary || !image.Usable || image.Term != v.note.Term
	})
}

// publish writes the Custody, if it says something else.
func (k *Keeper) publish(v *volume, claim *state.Claim, copies []string) {
	n, l := v.note, &v.lead
	if l.beaten = cmp.Or(l.beaten, k.env.Now); len(copies) > 0 && k.reached(l.beaten+beatEvery) {
		n.Beat, l.beaten = n.Beat+1, k.env.Now
		k.keep(v, n)
	}
	c := state.Custody{Term: n.Term, Primary: k.env.Node, Copies: copies, Beat: n.Beat, Size: v.state.Size, Fitted: v.state.Fitted}
	for _, node := range n.Pinned {
		if l.agreed[node] != "" || l.agreed == nil && slices.Contains(claim.Custody.Current, node) {
			c.Current = append(c.Current, node)
		}
	}
	if err := k.write(claim, c); err != nil {
		v.waits = fmt.Sprintf("its claim cannot be written: %v", err)
	}
}

func (k *Keeper) write(claim *state.Claim, c state.Custody) error {
	if c.Size = cmp.Or(c.Size, claim.Custody.Size); reflect.DeepEqual(c, claim.Custody) {
		return nil
	}
	err := k.env.SetRanked(claim.Key, claim.UID, state.CustodyPath(claim.Volume), c.Term, state.EncodeRegister(c))
	if err == nil {
		k.lookAgain()
	}
	return err
}

func (k *Keeper) tellDifferences(v *volume, claim state.Key) {
	told := map[string]bool{}
	for _, c := range v.state.Copies {
		if told[c.Node] = len(c.Differs) > 0; told[c.Node] && !v.lead.told[c.Node] {
			k.env.Warn(claim, "VolumeDiffers", "the images on %s and %s differ in the MiB at byte %d, so one of the two disks has changed data",
				k.env.Node, c.Node, c.Differs[0])
		}
	}
	v.lead.told = told
}
