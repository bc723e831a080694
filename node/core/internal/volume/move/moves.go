package move

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/internal/storage"
)

// Bounds of moves.
const (
	activeMax = 2  // at once from one node
	endedMax  = 32 // that are remembered for clients to ask about
	// Passes go on while pods run until one is quick, since the last one will take about as long.
	passesMax = 5
	quickPass = time.Second
	// A pass that fails while the pods run is tried again, so that a move outlives a restart of its target.
	retriesMax = 6
	retryPause = 3 * time.Second
	// stopMax is how long pods may take to stop before the move is given up.
	stopMax = 15 * time.Minute
	// releaseMax is how long they then wait for replicated volumes to be unmounted and synced.
	releaseMax = 2 * time.Minute
)

// Phase is how far a move is.
type Phase string

const (
	Copying   Phase = "Copying"
	Stopping  Phase = "Stopping"
	Finishing Phase = "Finishing"
	Done      Phase = "Done"
	Failed    Phase = "Failed"
)

// Over reports whether the move has ended.
func (p Phase) Over() bool { return p == Done || p == Failed }

// Status is a move as users see it.
type Status struct {
	ID      uint64
	Claims  []state.Key // all that move together, sorted
	To      string
	Phase   Phase
	Pass    int    // the one under way, from 1
	Message string // why it has failed, or why the last pass did
}

type move struct {
	Status
	claims  []*state.Claim // as they were bound when it began
	sending bool           // a pass is under way
	since   step.Instant   // of that pass, or of Stopping
	retries int            // passes that have failed in a row
	retryAt step.Instant

	released step.Instant // when its pods had stopped, if it has replicated volumes
}

func (rl *Relocator) find(id uint64) *move {
	if at := slices.IndexFunc(rl.moves, func(m *move) bool { return m.ID == id }); at >= 0 {
		return rl.moves[at]
	}
	return nil
}

// moveOf is the move under way that a claim is part of; nil if there is none.
func (rl *Relocator) moveOf(claim state.Key) *move {
	if m := rl.latest(claim); m != nil && !m.Phase.Over() {
		return m
	}
	return nil
}

// Moving reports whether the data of a claim is being moved from here.
func (rl *Relocator) Moving(claim state.Key) bool { return rl.moveOf(claim) != nil }

func (rl *Relocator) latest(claim state.Key) *move {
	for _, m := range slices.Backward(rl.moves) {
		if slices.Contains(m.Claims, claim) {
			return m
		}
	}
	return nil
}

// Look finds the latest move of a claim from this node.
func (rl *Relocator) Look(claim state.Key) (*Status, error) {
	m := rl.latest(claim)
	if m == nil {
		return nil, step.ErrNotFound
	}
	return new(m.Status), nil
}

// Cancel ends the move of a claim, unless it is over.
func (rl *Relocator) Cancel(claim state.Key) (*Status, error) {
	if m := rl.moveOf(claim); m != nil {
		rl.fail(m, "it was cancelled")
	}
	return rl.Look(claim)
}

// advance does what is due for one move.
func (rl *Relocator) advance(m *move) {
	if m.Phase.Over() {
		return
	}
	if why := rl.obstacle(m); why != "" {
		rl.fail(m, why)
		return
	}
	switch now := rl.env.Now; {
	case m.sending:
	case m.Phase == Copying && now < m.retryAt:
		rl.env.Wake(m.retryAt)
	case m.Phase == Copying && !rl.mirrored(m, false):
	case m.Phase == Copying:
		rl.send(m)
	case rl.stopped(m) && !rl.mirrored(m, true):
		if m.released = cmp.Or(m.released, now); now >= m.released+releaseMax {
			rl.fail(m, fmt.Sprintf("%s has not got the last writes after %v", m.To, releaseMax))
		} else {
			rl.env.Wake(m.released + releaseMax)
		}
	case rl.stopped(m) || rl.env.Ablate == step.StopRule:
		m.Phase = Finishing
		rl.send(m)
	case now >= m.since+stopMax:
		rl.fail(m, fmt.Sprintf("its pods have not stopped after %v", stopMax))
	}
}

// obstacle says why a move cannot go on; empty if it can.
func (rl *Relocator) obstacle(m *move) string {
	for _, was := range m.claims {
		if now := rl.storage.Locate(was.Key).Claim; now == nil || now.UID != was.UID || now.Binding != was.Binding {
			return fmt.Sprintf("%s was deleted, or has other data now", was.Key)
		}
		if was.Replicated() && rl.custody.Unmovable(was, m.To) != "" {
			return rl.custody.Unmovable(was, m.To)
		}
	}
	switch {
	case rl.roster.Evicted():
		return rl.env.Node + " is no longer a member"
	case !rl.roster.Belongs(m.To):
		return m.To + " is no longer a member"
	case rl.ceded != nil && rl.custody.GoesDown(m.To):
		return m.To + " is going down too"
	case m.Phase != Copying && !rl.roster.Live(m.To): // pods must not wait for it
		return m.To + " is unreachable"
	}
	return ""
}

// stopped reports whether no pod here has the volumes of a move. A machine that shuts down keeps the pods that have ended, which
// does not stop a replicated volume from being unmounted.
func (rl *Relocator) stopped(m *move) bool {
	return !slices.ContainsFunc(m.claims, func(c *state.Claim) bool {
		if rl.ceded != nil && c.Replicated() {
			return !slices.ContainsFunc(rl.custody.Unwritten(), func(other *state.Claim) bool { return other.Key == c.Key })
		}
		return rl.run.InUse(c.Volume)
	})
}

// mirrored reports whether the replicated volumes of a move are ready for its next phase.
func (rl *Relocator) mirrored(m *move, stopped bool) bool {
	ready := true
	for _, c := range m.claims {
		ready = (!c.Replicated() || rl.custody.Move(c, m.To, stopped)) && ready
	}
	return ready
}

// send makes a pass over the other volumes.
func (rl *Relocator) send(m *move) {
	o := Order{Kind: Send, Move: m.ID, To: m.To, Last: m.Phase == Finishing}
	for _, c := range m.claims {
		if !c.Replicated() {
			o.Volumes = append(o.Volumes, Volume{Name: c.Volume, Staged: new(c.MovedTo(m.To)).Staged()})
		}
	}
	if m.sending, m.since = true, rl.env.Now; len(o.Volumes) > 0 {
		rl.out = append(rl.out, o)
		return
	}
	rl.passEnded(m, "", false)
	rl.env.Wake(rl.env.Now)
}

func (rl *Relocator) passEnded(m *move, failure string, hopeless bool) {
	m.sending, m.Message = false, failure
	switch {
	case failure != "" && (hopeless || m.Phase == Finishing || m.retries == retriesMax):
		rl.fail(m, failure)
	case failure != "":
		m.retries, m.retryAt = m.retries+1, rl.env.Now+retryPause
	case m.Phase == Finishing:
		rl.handOver(m)
	case m.Pass < passesMax && rl.env.Now-m.since > quickPass:
		m.Pass, m.retries = m.Pass+1, 0
	default:
		rl.stopPods(m)
	}
}

// stopPods begins the part of a move in which its pods are down. The copying may have taken hours, so
// it first checks again that they can run at the target.
func (rl *Relocator) stopPods(m *move) {
	if claims, _, err := rl.prepare(m.Claims, m.To); err != nil {
		rl.fail(m, strings.TrimPrefix(err.Error(), step.ErrStays.Error()+": "))
		return
	} else if len(claims) > len(m.Claims) {
		rl.fail(m, "one of its pods has got another claim meanwhile")
		return
	}
	m.Phase, m.Pass, m.since = Stopping, m.Pass+1, rl.env.Now
	rl.hold(m, rl.env.Ablate != step.StopRule)
}

func (rl *Relocator) hold(m *move, on bool) {
	for _, key := range m.Claims {
		rl.storage.Hold(key, storage.ForMove, on)
	}
}

// handOver writes the new bindings. They are in one batch, so a crash keeps all of them or none.
func (rl *Relocator) handOver(m *move) {
	if why := rl.obstacle(m); why != "" {
		rl.fail(m, why)
		return
	}
	if !rl.mirrored(m, true) {
		rl.fail(m, "the copy on "+m.To+" is no longer in step")
		return
	}
	for i, c := range m.claims {
		handOver := rl.storage.HandOver
		if c.Replicated() {
			handOver = rl.custody.HandOver
		}
		if err := handOver(c, m.To); err != nil {
			rl.fail(m, fmt.Sprintf("the new binding of %s cannot be stored, after %d of %d: %v", c.Key, i, len(m.claims), err))
			return
		}
		rl.env.Info(c.Key, "VolumeMoved", "its data has moved from %s to %s", rl.env.Node, m.To)
	}
	rl.end(m, Done)
}

func (rl *Relocator) fail(m *move, why string) {
	m.Message = why
	for _, key := range m.Claims {
		rl.env.Warn(key, "VolumeMoveFailed", "the move from %s to %s has ended: %s", rl.env.Node, m.To, why)
	}
	rl.end(m, Failed)
}

func (rl *Relocator) end(m *move, as Phase) {
	for _, c := range m.claims {
		if c.Replicated() {
			rl.custody.Move(c, "", false)
		}
	}
	m.Phase, m.claims = as, nil
	rl.hold(m, false)
	rl.out = append(rl.out, Order{Kind: Forget, Move: m.ID})
}
