package move

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"holon/crdt/state"
	"holon/node/core/internal/plan"
	"holon/node/core/internal/step"
	"holon/node/core/internal/storage"
	"holon/node/core/internal/workload"
)

// Begin starts to move the data of a claim that is on this node, with all claims that have to go with
// it. An empty target means the best one. Asking again for a move that is under way finds that move.
func (rl *Relocator) Begin(claim state.Key, to string, dryRun bool) (*Status, error) {
	if m := rl.moveOf(claim); m != nil && (to == "" || to == m.To) {
		return new(m.Status), nil
	}
	if rl.storage.Locate(claim).Claim == nil {
		return nil, step.ErrNotFound
	}
	claims, to, err := rl.prepare([]state.Key{claim}, to)
	if err != nil {
		return nil, err
	}
	m := &move{Status: Status{ID: rl.count + 1, To: to, Phase: Copying, Pass: 1}, claims: claims}
	for _, c := range claims {
		if other := rl.moveOf(c.Key); other != nil {
			return nil, fmt.Errorf("%w: %s is moving to %s already", step.ErrStays, c.Key, other.To)
		}
		m.Claims = append(m.Claims, c.Key)
	}
	if active := rl.active(); active >= activeMax {
		return nil, fmt.Errorf("%w: %s is already making %d moves; try again when one has ended", step.ErrStays, rl.env.Node, active)
	}
	if !dryRun {
		rl.add(m)
	}
	return new(m.Status), nil
}

func (rl *Relocator) add(m *move) {
	if len(rl.moves) >= activeMax+endedMax {
		oldest := slices.IndexFunc(rl.moves, func(m *move) bool { return m.Phase.Over() })
		rl.moves = slices.Delete(rl.moves, oldest, oldest+1)
	}
	rl.count, rl.moves = m.ID, append(rl.moves, m)
	for _, key := range m.Claims {
		rl.env.Info(key, "VolumeMoving", "copying its data from %s to %s", rl.env.Node, m.To)
	}
}

// prepare finds the claims that move with some and the node that they go to, or says why they cannot move.
func (rl *Relocator) prepare(first []state.Key, wish string) (claims []*state.Claim, to string, err error) {
	stays := func(format string, args ...any) ([]*state.Claim, string, error) {
		return nil, "", fmt.Errorf("%w: %s", step.ErrStays, fmt.Sprintf(format, args...))
	}
	switch old := rl.roster.Levels.TooOld(state.DataLevel); {
	case len(old) > 0:
		return stays("moving volumes is not supported by the version of holon on %s; update it there first", strings.Join(old, ", "))
	case !rl.plan.Settled() || !rl.run.Observed():
		return stays("%s has just started; try again in a moment", rl.env.Node)
	case wish == rl.env.Node:
		return stays("the data is on %s already", wish)
	case wish != "" && !rl.roster.Belongs(wish):
		return stays("there is no member named %s", wish)
	case wish != "" && !rl.roster.Live(wish):
		return stays("%s is unreachable", wish)
	}
	keys, users := rl.plan.Group(first)
	for _, key := range keys {
		switch at := rl.storage.Locate(key); {
		case key != first[0] && at.Node != "" && at.Node == wish: // the others are joining it
		case key != first[0] && at.Claim != nil && at.Claim.Replicated() && at.Node != rl.env.Node: // its own primary brings it along
		case at.Volume != nil || at.Claim != nil && at.Claim.Written():
			return stays("%s has a PersistentVolume that you defined, and holon does not move those", key)
		case at.Node == "" && key != first[0]: // it is bound where its pod starts next
		case at.Node == "":
			return stays("%s has no data yet; it is created where its first pod starts", key)
		case at.Node != rl.env.Node:
			return stays("the data of %s is on %s, not on %s", key, at.Node, rl.env.Node)
		case !slices.Contains(rl.storage.Local(), at.Claim.Volume):
			return stays("the data of %s is missing on %s", key, at.Node)
		case rl.storage.HeldFor(key, storage.ForConversion):
			return stays("%s is being converted; try again after that", key)
		case rl.plan.Borrower(at.Claim.Volume) != "": // it would go on writing into the old copy
			return stays("%s mounts the directory of %s as a hostPath", rl.plan.Borrower(at.Claim.Volume), key)
		case rl.run.FinishedPod(at.Claim.Volume) != "":
			return stays("%s has finished, and would run again on the other node; delete it first", rl.run.FinishedPod(at.Claim.Volume))
		default:
			claims = append(claims, at.Claim)
		}
	}
	for _, u := range users {
		if workload.TraitsOf(u.Workload).PerNode {
			return stays("%s uses it, and the pods of a DaemonSet do not move", u.Workload.Key)
		}
	}
	to, why := rl.plan.Together(users, cmp.Or(wish, rl.nearest(claims, users)))
	if wish != "" && rl.custody.Strands(claims, wish) { // more of its pods can run there than here, if not all
		to = wish
	}
	if to == "" {
		return stays("its pods cannot run on %s: %s", cmp.Or(wish, "any other node"), why)
	}
	for _, c := range claims {
		if c.Replicated() && rl.custody.Unmovable(c, to) != "" {
			return stays("%s", rl.custody.Unmovable(c, to))
		}
	}
	return claims, to, nil
}

// nearest is a node that has a copy of one of some claims already, and can run their pods; empty if there is none.
func (rl *Relocator) nearest(claims []*state.Claim, users []plan.User) string {
	for _, c := range claims {
		for _, node := range rl.custody.InStep(c) {
			if to, _ := rl.plan.Together(users, node); to != "" {
				return to
			}
		}
	}
	return ""
}
