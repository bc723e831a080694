package move

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/plan"
	"holon/node/core/internal/step"
	"holon/node/core/internal/storage"
)

const (
	// provenAfter is how long the moved data has to be in service before the copy at the source is removed.
	provenAfter = time.Hour
	lookEvery   = time.Minute // whether it still is
	tidyRetry   = 10 * time.Second
)

// tidy orders what moves have left to do on this node, as their source or their target. All of it follows
// from the bindings and from what is on the disk, so it goes on after a crash.
func (rl *Relocator) tidy() {
	rl.tidyDue, rl.tidyAt = false, 0
	maps.DeleteFunc(rl.pausing, func(_ string, until step.Instant) bool { return until <= rl.env.Now })
	for _, volume := range rl.storage.Staged() {
		switch claim := rl.storage.ClaimOf(volume); {
		case rl.storage.Arrived(claim) && claim.Staged() == volume:
			rl.order(Commit, volume)
		case rl.storage.Deleted(volume): // if it was handed over, its source has the same data
			rl.order(Unstage, volume)
		case claim == nil:
		case rl.env.Ablate == step.AwaitRule && rl.roster.Settled(), superseded(claim, volume):
			rl.order(Unstage, volume)
		}
	}
	replaced := map[string]step.Instant{}
	for _, volume := range rl.storage.Local() {
		claim := rl.storage.ClaimOf(volume)
		switch {
		case claim == nil || !claim.Supersedes(rl.env.Node, volume) || rl.run.InUse(volume):
		case !strings.HasSuffix(volume, state.MovedSuffix):
			rl.order(Retire, volume)
		case !rl.serves(claim):
			rl.tidyAt = step.Sooner(rl.tidyAt, rl.env.Now+lookEvery)
		default:
			rl.tidyAt = step.Sooner(rl.tidyAt, rl.env.Now+lookEvery)
			if replaced[volume] = cmp.Or(rl.replaced[volume], rl.env.Now); rl.env.Now >= replaced[volume]+provenAfter {
				rl.order(Remove, volume)
			}
		}
	}
	rl.replaced = replaced
}

// superseded reports whether a staged volume can never be needed, because another confirmed move has reached
// or passed its round. One that lost to an abandonment in a split stays, like the data that was given up.
func superseded(claim *state.Claim, staged string) bool {
	return claim.Moved() && claim.LaterRound(state.Unstaged(staged)) == 0 && claim.Staged() != staged
}

// serves reports whether the node that has a claim's data says so, and has a ready pod on it if any pod wants it.
func (rl *Relocator) serves(claim *state.Claim) bool {
	if !rl.statuses.Believed(claim.Node) || rl.storage.Lost(claim) {
		return false
	}
	users := rl.plan.Users(claim.Key)
	return len(users) == 0 || slices.ContainsFunc(users, func(u plan.User) bool { return rl.statuses.EitherAvailableOn(&u.Slot, claim.Node) })
}

func (rl *Relocator) order(kind OrderKind, volume string) {
	if until := rl.pausing[volume]; until != 0 {
		rl.tidyAt = step.Sooner(rl.tidyAt, until)
	} else if !rl.ordered[volume] {
		rl.ordered[volume] = true
		rl.out = append(rl.out, Order{Kind: kind, Volume: volume})
	}
}

// tidied takes the outcome of an order of tidy. The shell has listed the volumes again before it answers.
func (rl *Relocator) tidied(o Order, failure string) {
	delete(rl.ordered, o.Volume)
	rl.tidyDue = true
	var about state.Key
	if claim := rl.storage.ClaimOf(o.Volume); claim != nil {
		about = claim.Key
	}
	switch {
	case failure != "":
		rl.pausing[o.Volume] = rl.env.Now + tidyRetry
		rl.env.Warn(about, "VolumeMoveFailed", "cannot tidy up after a move on %s, and will try again: %s", rl.env.Node, failure)
		rl.env.Failing("", "VolumeNotTidied", tidyRetry, o.Volume+": "+failure)
	case o.Kind == Remove:
		rl.env.Info(about, "VolumeDelete", "removed the copy that its move left on %s", rl.env.Node)
	}
}

// Incoming is the state of a volume that a move has staged here.
const Incoming = "incoming"

// List lists the volumes that moves have staged here, for users.
func (rl *Relocator) List() (list []storage.KeptVolume) {
	for _, volume := range rl.storage.Staged() {
		v := storage.KeptVolume{Node: rl.env.Node, Name: StagedPrefix + volume, State: Incoming}
		if claim := rl.storage.ClaimOf(volume); claim != nil {
			v.Claim = claim.Key
		}
		list = append(list, v)
	}
	return list
}

// Discard deletes one of them at a user's request. While its source is unreachable, it may have been handed over
// without this node knowing.
func (rl *Relocator) Discard(name string) error {
	volume := strings.TrimPrefix(name, StagedPrefix)
	switch claim := rl.storage.ClaimOf(volume); {
	case !slices.Contains(rl.storage.Staged(), volume):
		return fmt.Errorf("%w: %s has no volume %s", step.ErrNotFound, rl.env.Node, name)
	case rl.storage.Arrived(claim) && claim.Staged() == volume:
		return fmt.Errorf("%w: it contains the data of %s", step.ErrStays, claim.Key)
	case claim != nil && claim.LaterRound(state.Unstaged(volume)) != 0 && claim.Node != "" && !rl.statuses.Believed(claim.Node):
		return fmt.Errorf("%w: %s is unreachable, and may have handed over the data of %s to it", step.ErrStays, claim.Node, claim.Key)
	}
	rl.order(Unstage, volume)
	return nil
}
