// Package report sums up all other parts: in this node's status, which goes to its peers, and in the
// View, which goes to readers here.
package report

import (
	"net/netip"
	"reflect"

	"holon/crdt/state"
	"holon/node/core/internal/agreement/votes"
	"holon/node/core/internal/plan"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/run"
	"holon/node/core/internal/scale"
	"holon/node/core/internal/snapshot"
	"holon/node/core/internal/step"
	"holon/node/core/internal/storage"
	"holon/node/core/internal/volume/replicated"
	"holon/node/core/internal/workload"
)

// Config is what the status says of core.Config.
type Config struct {
	Epoch        uint64
	Profile      string
	Level        int
	ServiceRange netip.Prefix
}

// Reporter is the last part of the core.
type Reporter struct {
	env       *step.Env
	roster    *roster.Roster
	statuses  *roster.Statuses
	votes     *votes.Votes
	storage   *storage.Storage
	plan      *plan.Planner
	run       *run.Runner
	custody   *replicated.Keeper
	scale     *scale.Controller
	snapshots *snapshot.Controller
	cfg       Config
	changes   step.Cursor

	statusDue bool
	sent      step.Instant    // when the status went out last
	repeat    step.Instant    // when it goes out again although nothing has changed
	behind    []state.Trouble // one or none

	view       *View // published last
	viewDue    bool
	membersDue bool            // more of the members may have changed than their statuses
	heard      map[string]bool // the nodes whose statuses have
	out        *View
}

// New makes a reporter that has reported nothing.
func New(c *workload.Cluster, st *storage.Storage, pl *plan.Planner, rn *run.Runner, cu *replicated.Keeper, sc *scale.Controller, sn *snapshot.Controller, cfg Config) *Reporter {
	return &Reporter{
		env: c.Env, roster: c.Roster, statuses: c.Statuses, votes: c.Votes, storage: st, plan: pl, run: rn, custody: cu, scale: sc, snapshots: sn, cfg: cfg,
		viewDue: true, membersDue: true, heard: map[string]bool{},
	}
}

// Follow reads the journal.
func (rp *Reporter) Follow() {
	for ch := range rp.env.Journal.Read(&rp.changes) {
		switch ch.Kind {
		case step.HostChanged, step.ReportChanged:
			rp.statusDue = true
		case step.MemberChanged, step.ReachChanged, step.NameReassigned, step.Evicted, step.AllPlanned:
			rp.viewDue, rp.membersDue = true, true
		case step.StatusHeard:
			rp.viewDue, rp.heard[ch.Node] = true, true
		case step.ObjectChanged, step.PlainRecordChanged, step.ClockChanged, step.VotersChanged, step.PlanMade:
			rp.viewDue = true
		}
	}
}

// Step publishes the view and the status if they may have changed.
func (rp *Reporter) Step() {
	if rp.Follow(); rp.viewDue {
		rp.publishView()
	}
	rp.noteBehind()
	rp.publishStatus()
}

// Take returns the view if it is new since the last call, and else nil.
func (rp *Reporter) Take() (out *View) {
	out, rp.out = rp.out, nil
	return out
}

// Audit compares the members in the last view with the roster.
func (rp *Reporter) Audit(say step.Say) {
	if fresh := rp.View(); !rp.viewDue && !reflect.DeepEqual(fresh.Members, rp.view.Members) {
		say("the members are %+v, the view has %+v", fresh.Members, rp.view.Members)
	}
}
