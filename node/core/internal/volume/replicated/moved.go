package replicated

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// A data directory that was copied gets a database of another name, since the copy may be old or one of two. So its node is neither
// the primary nor the voter that it was. Mostly the others then take over. Where they cannot, a person says that the directory
// was only moved, and the node goes on unless something shows that this is wrong.

// writtenSlack is how much later than the primary's image a copy may seem to have been written, by the clock of another machine.
const writtenSlack = time.Minute

// leftBehind reports whether this node would be the primary if its database had kept its name.
func (k *Keeper) leftBehind(v *volume, claim *state.Claim) bool {
	n, s, c := v.note, &v.state, &claim.Custody
	database, image, _ := strings.Cut(n.Seat, "/")
	return n.Term != 0 && k.votes.MovedFrom(database) && image == s.ID && c.Primary == k.env.Node && s.Usable() && !v.watch.forced &&
		s.Term >= n.Floor && max(s.Term, c.Term) <= n.Term && (c.Term < n.Term || c.Beat <= n.Beat)
}

func (k *Keeper) allLeftBehind() []*state.Claim {
	return slices.DeleteFunc(slices.Clone(k.bound()), func(claim *state.Claim) bool {
		v := k.volumes[claim.Volume]
		return v == nil || !k.leftBehind(v, claim)
	})
}

func (k *Keeper) movedWords() string {
	return fmt.Sprintf("the data directory of %s is a copy, or is in another machine; if it was only moved, run 'holon node moved %[1]s'", k.env.Node)
}

// Conditions says that something waits for AcceptMove.
func (k *Keeper) Conditions() []state.Condition {
	if !k.votes.LostByMove() && len(k.allLeftBehind()) == 0 {
		return nil
	}
	return []state.Condition{{Type: state.DataMoved, True: true, Reason: state.DataMoved, Message: k.movedWords()}}
}

// Moved is what goes on once a move of the data directory is accepted.
type Moved struct {
	Claims []state.Key // of which this node is the primary again
	Voters []string    // the new ones, if the former ones had no majority without it
}

// AcceptMove takes a person's word that the data directory has the newest state of this node, and that the original is out of use.
func (k *Keeper) AcceptMove(dryRun bool) (*Moved, error) {
	claims, recovers := k.allLeftBehind(), k.votes.LostByMove()
	if why := k.againstMove(claims, recovers); why != "" {
		return nil, fmt.Errorf("%w: %s", step.ErrStays, why)
	}
	var m Moved
	if recovers {
		var err error
		if m.Voters, err = k.votes.Recover(dryRun); err != nil {
			return nil, err
		}
	}
	for _, claim := range claims {
		if m.Claims = append(m.Claims, claim.Key); !dryRun {
			v := k.volumes[claim.Volume]
			n := v.note
			n.Seat = k.seat(v)
			k.keep(v, n)
			k.env.Info(claim.Key, "VolumeResumed", "an administrator has confirmed that the data directory of %s was moved, so it goes on as the primary", k.env.Node)
		}
	}
	k.env.Journal.Note(step.ReportChanged)
	k.lookAgain()
	return &m, nil
}

// againstMove looks for signs of a clone or of a restored backup. Whoever could show one has to be in reach.
func (k *Keeper) againstMove(claims []*state.Claim, recovers bool) string {
	me := k.env.Node
	switch {
	case !k.reported || !k.informed():
		return me + " has just started; try again in a moment"
	case slices.ContainsFunc(k.roster.Conditions(), func(c state.Condition) bool { return c.Type == state.Cloned }):
		return me + " runs on two machines; stop the one with the old data directory, and try again when 'holon status' no longer says so"
	}
	for _, node := range without(k.roster.Nodes(), me) {
		hasCopy := slices.ContainsFunc(claims, func(c *state.Claim) bool { return slices.Contains(c.Custody.Copies, node) })
		if (recovers || hasCopy) && !k.statuses.Believed(node) {
			return fmt.Sprintf("%s is out of reach, and may have gone on without %s; start it, or run 'holon node forget %[1]s' if it is gone for good", node, me)
		}
		for _, claim := range claims {
			own, theirs := &k.volumes[claim.Volume].state, k.statuses.Of(node).Image(claim.Volume)
			if theirs == nil || !theirs.Usable {
				continue
			}
			if theirs.Primary || theirs.Term > own.Term || !own.Written.IsZero() && theirs.Written > own.Written.Add(writtenSlack).Unix() {
				return fmt.Sprintf("%s has newer data of %s, so the data directory of %s is an old copy; put the newest one in place, or see 'holon volume promote'",
					node, claim.Key, me)
			}
		}
	}
	return ""
}
