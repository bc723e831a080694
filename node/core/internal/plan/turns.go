package plan

import (
	"fmt"
	"strings"
	"time"

	"holon/crdt"
	"holon/node/core/internal/step"
	"holon/scheduler"
)

// unwritten is a plan that the nodes before this one are to write first.
type unwritten struct {
	what  string // its actions, to notice progress
	since step.Instant
	turn  step.Instant // when this node writes it
}

// Many writes take longer to make and to arrive, so standbys wait one more rank delay for every actionsPerDelay of them. Otherwise
// each would create its own copy of every slot of a large workload, and all would then have to delete those rivals.
const (
	actionsPerDelay = 50
	DelaysMax       = 16
)

// perform applies the actions of a workload if it is this node's turn, and else remembers since when they are unwritten.
func (pl *Planner) perform(uid crdt.UID, actions []step.Action) {
	if len(actions) == 0 {
		delete(pl.unwritten, uid)
		return
	}
	var all strings.Builder
	for _, d := range actions {
		all.WriteString(d.String())
		all.WriteByte(';')
	}
	what := all.String()
	due, ok := pl.unwritten[uid]
	if !ok || due.what != what {
		due = unwritten{what: what, since: pl.env.Now}
	}
	rank := scheduler.Rank(uid, pl.booking.live, pl.env.Node)
	perRank := time.Duration(min(1+len(actions)/actionsPerDelay, DelaysMax)) * pl.cfg.RankDelay
	due.turn = due.since + time.Duration(rank)*max(perRank, pl.roster.Spaced(pl.cfg.RankDelay))
	if pl.env.Now < due.turn {
		pl.postpone(uid, due)
		return
	}
	delete(pl.unwritten, uid)
	for _, d := range actions {
		if err := d.Apply(pl.env); err != nil {
			pl.env.Warn("", "PlanNotWritten", "%s: %v", d, err)
			pl.env.Failing("", "PlanNotWritten", pl.cfg.RankDelay, fmt.Sprintf("%s: %v", d, err))
			pl.postpone(uid, unwritten{what: what, since: pl.env.Now, turn: pl.env.Now + pl.cfg.RankDelay})
		}
	}
}

func (pl *Planner) postpone(uid crdt.UID, u unwritten) {
	pl.unwritten[uid], pl.nextTurn = u, step.Sooner(pl.nextTurn, u.turn)
}

// Unwritten reports whether another node is expected to write a workload's plan in a moment.
func (pl *Planner) Unwritten(uid crdt.UID) bool {
	_, is := pl.unwritten[uid]
	return is
}
