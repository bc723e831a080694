// Package scale runs the HorizontalPodAutoscalers.
//
// The scheduler of a workload looks at what its pods use, again and again, and writes its replicas as a user
// would. So each side of a split scales by what it sees. What it has found is in its status, and is lost with it:
// the next node begins with what there is, as Kubernetes does.
package scale

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/autoscale"
	"holon/node/core/internal/catalog"
	"holon/node/core/internal/plan"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/show"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
	"holon/scheduler"
)

// Pace of autoscalers, with Kubernetes' figure.
const (
	scaleEvery = 15 * time.Second
	surveyMax  = 30 * time.Second // after which an answer is not waited for any more
	scaleLevel = 2                // of workloads, at which a holon knows autoscalers
)

// Used is what one container uses.
type Used struct {
	Container string
	CPU       int64 // billionths of a core
	Memory    int64 // bytes
}

// Controller holds the autoscalers of this view.
type Controller struct {
	env      *step.Env
	roster   *roster.Roster
	statuses *roster.Statuses
	catalog  *catalog.Catalog
	plan     *plan.Planner
	board    *show.Board
	changes  step.Cursor

	byKey   map[state.Key]*state.Autoscaler
	acts    map[crdt.UID]*acting // those that this node acts for
	next    step.Instant         // the next look
	asked   step.Instant         // since when an answer is awaited; 0: none is
	survey  bool                 // this Step asks for one
	showDue bool
	deleted []state.Key // since they were last shown
}

// acting is what a node remembers of an autoscaler that it acts for.
type acting struct {
	past   autoscale.Past
	said   state.Scaled
	served map[state.RunID]bool // what served at the last look; nil: there was none
}

// New makes a controller without autoscalers.
func New(c *workload.Cluster, pl *plan.Planner, board *show.Board) *Controller {
	return &Controller{
		env: c.Env, roster: c.Roster, statuses: c.Statuses, catalog: c.Catalog, plan: pl, board: board,
		byKey: map[state.Key]*state.Autoscaler{}, acts: map[crdt.UID]*acting{},
	}
}

// ReadAutoscaler takes a changed autoscaler.
func (c *Controller) ReadAutoscaler(key state.Key, rec *crdt.Record) error {
	a, err := state.DecodeAutoscaler(key, rec)
	if err != nil {
		return err
	}
	if delete(c.byKey, key); a != nil {
		c.byKey[key] = a
	} else {
		c.deleted = append(c.deleted, key)
	}
	c.next = step.Sooner(c.next, c.env.Now+time.Second)
	c.showDue = true
	return nil
}

// Follow reads the journal.
func (c *Controller) Follow() {
	for ch := range c.env.Journal.Read(&c.changes) {
		c.showDue = c.showDue || ch.Is(step.ScalingReported|step.AllPlanned)
	}
}

// Step asks for a survey when one is due, and shows the autoscalers.
func (c *Controller) Step() {
	c.Follow()
	if c.askSurvey(); c.showDue {
		c.show()
	}
}

// TakeSurvey reports whether the usage of all pods is asked for since the last call. Surveyed takes the answer.
func (c *Controller) TakeSurvey() (asked bool) {
	asked, c.survey = c.survey, false
	return asked
}

// Audit looks for an autoscaler that is shown otherwise than the nodes say.
func (c *Controller) Audit(say step.Say) {
	if c.showDue {
		return
	}
	said := c.said()
	for key, a := range c.byKey {
		if !c.board.Shows(key, c.inputs(a, said)) {
			say("%s is %+v, and not shown so", key, said[a.UID])
		}
	}
}

// scales lists the autoscalers of a workload, by name.
func (c *Controller) scales(target state.Key) (list []*state.Autoscaler) {
	for _, a := range c.byKey {
		if a.Target == target && !a.Deleting {
			list = append(list, a)
		}
	}
	slices.SortFunc(list, func(a, b *state.Autoscaler) int { return cmp.Compare(a.Key, b.Key) })
	return list
}

// actsFor reports whether this node is the one in sight that decides for an autoscaler: the
// scheduler of its workload, or the first standby if that is too old or cannot write.
func (c *Controller) actsFor(a *state.Autoscaler) bool {
	if a.Deleting {
		return false
	}
	able := slices.DeleteFunc(c.roster.LiveNodes(), func(node string) bool {
		return c.roster.Levels.Of(node) < scaleLevel || c.catalog.Health(node) == scheduler.Unfit
	})
	return scheduler.Rank(cmp.Or(c.catalog.UID(a.Target), a.UID), able, c.env.Node) == 0
}

// askSurvey asks for a look when one is due.
func (c *Controller) askSurvey() {
	if len(c.byKey)+len(c.acts) == 0 || c.env.Passive || c.roster.Evicted() || !c.roster.Settled() {
		return
	}
	due := c.next
	if c.asked != 0 {
		due = c.asked + surveyMax
	}
	if c.env.Now < due {
		c.env.Wake(due)
		return
	}
	c.next, c.asked = c.env.Now+scaleEvery, 0
	c.env.Wake(c.next)
	here := map[crdt.UID]bool{}
	for _, a := range c.byKey {
		if c.actsFor(a) {
			here[a.UID] = true
		}
	}
	before := len(c.acts)
	maps.DeleteFunc(c.acts, func(uid crdt.UID, _ *acting) bool { return !here[uid] })
	if len(c.acts) != before {
		c.env.Journal.Note(step.ReportChanged)
	}
	if len(here) > 0 {
		c.asked, c.survey = c.env.Now, true
	}
}
