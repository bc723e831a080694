package backup

import (
	"cmp"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core/internal/step"
	"holon/scheduler"
)

const (
	// targetSettles is how long a new target waits, for its Secret and for the requests that are often made with it.
	targetSettles = 5 * time.Second
	// claimSettles is how long new data is left alone. A database that is stopped while it sets itself up may not recover.
	claimSettles = 5 * time.Minute
	// syncPatience is how long a node that has just started waits to hear from another what it has missed.
	syncPatience = 30 * time.Second
	pollEvery    = time.Second // for what no entry of the journal announces
	// spacing keeps two backups of one subject out of the same second. The API's times are no finer, and
	// lists, retention and restores tell by them which backup is the newest.
	spacing = time.Second

	retryFirst = time.Minute // doubled after each failure
	retryMax   = time.Hour
	// disturbancesMax is how many failed attempts in a row may stop or freeze pods, or run hooks. Later ones wait for the schedule.
	disturbancesMax = 3

	// A clock that is off by more than jumpLeast was wrong before, or is now. The schedule rests for jumpRest after that,
	// or a clock that keeps jumping would fill all the days that retention keeps within minutes.
	jumpLeast = 10 * time.Minute
	jumpRest  = 10 * time.Minute
)

// attempts is what this node remembers of its backups of one subject since it booted.
type attempts struct {
	last     step.Instant // when the last one ended
	failures int          // in a row
	retryAt  step.Instant
}

// clockWatch follows cluster time.
type clockWatch struct {
	now      time.Time
	known    bool
	at       step.Instant // of now
	restEnds step.Instant
}

func (w *clockWatch) watch(env *step.Env) {
	now, known := env.Clocks.Kept().At(env.Now)
	if known && w.known && now.Sub(w.now.Add(env.Now-w.at)).Abs() > jumpLeast {
		w.restEnds = env.Now + jumpRest
	}
	w.now, w.known, w.at = now, known, env.Now
}

// A task is a backup that this node could make.
type task struct {
	target   *target
	claim    *claim      // nil: the cluster's objects
	requests []*snapshot // that it answers
	request  string      // the value of state.BackupRequest that it answers
	due      bool        // it is wanted without any request
}

func (t *task) subject() subject {
	if t.claim == nil {
		return subject{target: t.target.Key}
	}
	return subject{t.target.Key, t.claim.Key}
}

func (t *task) outcome() state.BackupOutcome {
	if t.claim == nil {
		return t.target.own(t.target.Outcome)
	}
	return t.claim.outcomes[t.target.Key]
}

func (t *task) requested() bool { return len(t.requests) > 0 || t.request != t.outcome().Request }

// beginNext begins the backup that has waited longest, so that nobody's requests keep the others from their turn.
func (c *Controller) beginNext() {
	if c.busy() || len(c.targets) == 0 {
		return
	}
	if !c.able() {
		c.lookIn(pollEvery)
		return
	}
	var next *task
	var since step.Instant
	tasks, waiting := c.tasks(), false
	for _, t := range tasks {
		switch last := c.attemptsAt(t.subject()).last; {
		case !t.due && !t.requested(), c.queued(&t):
		case last != 0 && c.env.Now < last+spacing:
			waiting = true
			c.lookIn(last + spacing - c.env.Now)
		case next == nil || last < since:
			next, since = &t, last
		}
	}
	if next != nil {
		c.begin(next)
	} else if !waiting && len(c.unread) > 0 {
		c.beginReading(tasks)
	}
}

// able reports whether this node knows enough to make backups, and is going to stay.
func (c *Controller) able() bool {
	records := c.env.Records
	informed := records.Met() || c.roster.Alone() || c.env.Now >= c.env.Booted+syncPatience && !records.Pulling()
	return c.clock.known && informed && c.roster.Settled() && c.pods.Observed() && !c.pods.Ending()
}

func (c *Controller) attemptsAt(s subject) attempts {
	if a := c.attempts[s]; a != nil {
		return *a
	}
	return attempts{}
}

// tasks lists the backups that are this node's to make, and asks for a look when the next one falls due.
func (c *Controller) tasks() (list []task) {
	requests := map[subject][]*snapshot{}
	for _, key := range step.SortedKeys(c.requests) {
		if s := c.snapshots[key]; c.targetOf(s) != nil {
			of := subject{c.targetOf(s).Key, claimOf(s)}
			requests[of] = append(requests[of], s)
		}
	}
	claims := step.SortedKeys(c.claims)
	for _, key := range step.SortedKeys(c.targets) {
		target := c.targets[key]
		if wait := target.appeared + targetSettles - c.env.Now; wait > 0 && c.env.Records.Record(target.secret()).Live() == nil {
			c.lookIn(min(wait, pollEvery))
			continue
		}
		if c.leads(target) {
			t := task{target: target}
			t.request, t.due = cmp.Or(target.Typed.Annotations[state.BackupRequest], t.outcome().Request), c.isDue(&t)
			list = append(list, t)
		}
		for _, key := range claims {
			switch cl := c.claims[key]; {
			case cl.Node != c.env.Node || c.storage.Lost(cl.Claim) || c.storage.Arrived(cl.Claim):
			case c.moving(key), c.unmounted(cl.Claim):
				c.lookIn(pollEvery)
			default:
				t := task{target: target, claim: cl, requests: requests[subject{target.Key, key}]}
				t.due = cl.policy.Mode != valid.BackupNone && c.isDue(&t)
				list = append(list, t)
			}
		}
	}
	return list
}

// leads reports whether this node does for a target what one node on each side of a split has to do.
func (c *Controller) leads(t *target) bool {
	return scheduler.Rank(t.Object.UID, c.roster.LiveNodes(), c.env.Node) == 0
}

// targetOf is the target that a VolumeSnapshot asks for; nil if there is none.
func (c *Controller) targetOf(s *snapshot) *target {
	if class := s.Typed.Spec.Class; class != "" || len(c.targets) == 0 {
		return c.targets[state.MakeKey(state.BackupTargets, "", class)]
	}
	return c.targets[step.SortedKeys(c.targets)[0]]
}

func claimOf(s *snapshot) state.Key {
	_, namespace, _ := s.Key.Split()
	return state.MakeKey(state.Claims, namespace, s.Typed.Spec.Source.Claim)
}

// isDue reports whether a backup is wanted now without a request. If it will be later, it asks for a look then.
func (c *Controller) isDue(t *task) bool {
	if t.target.Typed.Spec.Suspend {
		return false
	}
	last, now := t.outcome(), c.clock.now
	from := max(t.target.appeared+targetSettles, c.attemptsAt(t.subject()).retryAt)
	switch {
	case last.Error != "":
	case last.Good == nil && t.claim != nil && t.claim.appeared != 0:
		from = max(from, t.claim.appeared+claimSettles)
	case last.Good == nil, t.claim == nil && c.objectsLackClaim(t.target, last.Good):
	case last.Good.Time.Sub(now) > jumpLeast: // by a wrong clock, so that nobody knows how old it is
		from = max(from, c.clock.restEnds)
	default:
		next, ok := t.target.times.Next(last.Good.Time.Time)
		if ok && next.After(now) {
			c.lookIn(next.Sub(now))
		}
		if !ok || next.After(now) {
			return false
		}
		from = max(from, c.clock.restEnds)
	}
	if from > c.env.Now {
		c.lookIn(from - c.env.Now)
	}
	return from <= c.env.Now
}

// objectsLackClaim reports whether a claim has been backed up that is newer than the last backup of the
// objects. After a disaster its data would be there, but not the workload that uses it.
func (c *Controller) objectsLackClaim(t *target, objects *state.Backup) (lacks bool) {
	for _, cl := range c.claims {
		switch good := cl.outcomes[t.Key].Good; {
		case good == nil || cl.created.Before(objects.Time.Time) || !good.Time.After(objects.Time.Time):
		case good.Time.After(c.clock.now): // its node's clock was ahead, so a backup from now would still look older
			c.lookIn(good.Time.Sub(c.clock.now))
		default:
			lacks = true
		}
	}
	return lacks
}

// noteAttempt remembers how a backup has ended, and so when it is tried again.
func (c *Controller) noteAttempt(j *job) {
	a := c.attemptsAt(j.subject())
	switch a.last = c.env.Now; {
	case j.interrupted:
		a.retryAt = c.env.Now + pollEvery
	case j.failure == "":
		a.failures, a.retryAt, c.unread[j.subject()] = 0, 0, ""
	default:
		const doublingsMax = 16
		wait := min(retryFirst<<min(a.failures, doublingsMax), retryMax)
		a.failures++
		if next, ok := j.target.times.Next(c.clock.now); ok && (next.Sub(c.clock.now) < wait || j.disturbed && a.failures >= disturbancesMax) {
			wait = next.Sub(c.clock.now)
		}
		a.retryAt = c.env.Now + wait
	}
	c.attempts[j.subject()] = &a
}
