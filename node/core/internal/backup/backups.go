// Package backup decides which backup this node makes next, steps it through its phases, and shows how all
// backups stand.
//
// A claim is backed up by the node that has its data, and the cluster's objects by one node on each side of a
// split. A node makes one backup at a time, unless that waits for its pods. Outcomes are written to hidden registers, from which every node
// derives the same statuses.
package backup

import (
	"maps"
	"slices"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core/internal/catalog"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/run"
	"holon/node/core/internal/show"
	"holon/node/core/internal/step"
	"holon/node/core/internal/storage"
	"holon/node/core/replica"
)

// Pods is what backups need of the runner, which explains the methods.
type Pods interface {
	Observed() bool
	Ending() bool
	Writers(*state.Claim) []run.Writer
	Pause(*state.Claim)
	Unpause()
}

// Controller holds the BackupTargets and VolumeSnapshots of this view, and this node's backups.
type Controller struct {
	env     *step.Env
	roster  *roster.Roster
	catalog *catalog.Catalog
	storage *storage.Storage
	pods    Pods
	moving  func(claim state.Key) bool
	board   *show.Board
	changes step.Cursor

	targets   map[state.Key]*target
	claims    map[state.Key]*claim // those with data; nil while there is no target
	snapshots map[state.Key]*snapshot
	requests  map[state.Key]bool // the snapshots that have no outcome yet
	attempts  map[subject]*attempts
	unread    map[subject]string // the repositories that wait to be read back, and where to go on

	stale   bool               // the next Step looks for what is due, and shows the targets and requests
	lookAt  step.Instant       // when it does although nothing has changed; 0: never
	reread  map[state.Key]bool // claims whose records have changed
	reshow  map[state.Key]bool // targets and snapshots, likewise
	clock   clockWatch
	warned  map[subject]step.Instant // when each overdue backup was last in an Event
	thawed  bool                     // what an earlier daemon left frozen has been seen to
	leftOff map[string]state.Key     // by their marks, the claims whose pods that daemon had disturbed when it ended

	jobs  []*job
	count uint64 // of jobs since boot
	out   []Order
}

type snapshot = state.Backed[state.VolumeSnapshot]

type target struct {
	*state.Backed[state.BackupTarget]
	times    *valid.Schedule
	findings []state.BackupFinding
	appeared step.Instant
}

type claim struct {
	*state.Claim
	policy   valid.BackupPolicy
	created  time.Time
	appeared step.Instant                      // when it got its data; 0: before there was a target
	outcomes map[state.Key]state.BackupOutcome // by target
}

// A subject is what one repository holds: a claim, or without one the cluster's objects, at one target.
type subject struct{ target, claim state.Key }

// diskMark begins a key that is in the store from before a backup disturbs pods until it has undone that. It holds the claim's key.
const diskMark = "m/backup"

// New makes a controller without targets. moving reports whether a claim's data is being moved from here.
func New(env *step.Env, ro *roster.Roster, cat *catalog.Catalog, st *storage.Storage, pods Pods, moving func(state.Key) bool, board *show.Board, load replica.Load) (*Controller, error) {
	c := &Controller{
		env: env, roster: ro, catalog: cat, storage: st, pods: pods, moving: moving, board: board,
		targets: map[state.Key]*target{}, snapshots: map[state.Key]*snapshot{}, requests: map[state.Key]bool{}, attempts: map[subject]*attempts{},
		unread: map[subject]string{}, reread: map[state.Key]bool{}, reshow: map[state.Key]bool{}, leftOff: map[string]state.Key{},
	}
	return c, load(diskMark, func(key string, value []byte) error {
		if isMark(key) {
			c.leftOff[key] = state.Key(value)
		}
		return nil
	})
}

// ReadTarget takes a changed BackupTarget.
func (c *Controller) ReadTarget(key state.Key, rec *crdt.Record) error {
	stored, err := state.DecodeBacked[state.BackupTarget](key, rec)
	if err != nil {
		return err
	}
	before, now := c.targets[key], &target{Backed: stored, findings: state.BackupFindingsOf(rec.Live()), appeared: c.env.Now}
	if stored == nil {
		delete(c.targets, key)
	} else if now.times, err = stored.Typed.Spec.Times(); err != nil {
		return err
	} else {
		c.targets[key] = now
	}
	c.stale, c.reshow[key] = true, true
	if before != nil && stored != nil && before.Object.UID == stored.Object.UID {
		if now.appeared = before.appeared; before.Typed.Spec == stored.Typed.Spec {
			return nil
		}
	}
	c.forgive(func(s subject) bool { return s.target == key })
	for key := range c.claims {
		c.reread[key] = true
	}
	for key := range c.snapshots {
		c.reshow[key] = true
	}
	return nil
}

// ReadSnapshot takes a changed VolumeSnapshot.
func (c *Controller) ReadSnapshot(key state.Key, rec *crdt.Record) error {
	s, err := state.DecodeBacked[state.VolumeSnapshot](key, rec)
	if err != nil {
		return err
	}
	delete(c.requests, key)
	if delete(c.snapshots, key); s != nil {
		if c.snapshots[key] = s; s.Outcome.Good == nil && s.Outcome.Error == "" {
			c.requests[key] = true
		}
	}
	c.stale, c.reshow[key] = true, true
	return nil
}

// Follow reads the journal.
func (c *Controller) Follow() {
	const watched = step.MemberChanged | step.ReachChanged | step.ClockChanged | step.LacksChanged | step.StorageChanged | step.VolumesListed | step.AllPlanned
	for ch := range c.env.Journal.Read(&c.changes) {
		switch {
		case len(c.targets)+len(c.requests) == 0:
		case ch.Is(watched):
			c.stale = true
		case ch.Is(step.ObjectChanged) && ch.Key.Resource() == state.Claims:
			c.stale, c.reread[ch.Key] = true, true
		case ch.Is(step.PlainRecordChanged) && ch.Key.Resource() == state.Secrets:
			c.forgive(func(s subject) bool { return c.targets[s.target] != nil && c.targets[s.target].secret() == ch.Key })
		}
	}
}

func (t *target) secret() state.Key {
	return state.MakeKey(state.Secrets, t.Typed.Spec.SecretRef.Namespace, t.Typed.Spec.SecretRef.Name)
}

// Step advances the backups that are under way, begins the next one, and shows what has changed.
func (c *Controller) Step() {
	if c.Follow(); c.env.Passive {
		return
	}
	c.clock.watch(c.env)
	c.recover()
	for _, j := range slices.Clone(c.jobs) {
		c.advance(j)
	}
	if c.Follow(); c.stale || c.lookAt != 0 && c.env.Now >= c.lookAt {
		c.stale, c.lookAt = false, 0
		c.readClaims()
		c.beginNext()
		c.show()
	}
	if c.watchSlow(); c.lookAt != 0 {
		c.env.Wake(c.lookAt)
	}
}

// Take returns the orders since the last call.
func (c *Controller) Take() (out []Order) {
	out, c.out = c.out, nil
	return out
}

// lookIn asks for a look after some time at the latest.
func (c *Controller) lookIn(wait time.Duration) {
	const longest = 24 * time.Hour // so that a time of day that is centuries away cannot overflow an Instant
	c.lookAt = step.Sooner(c.lookAt, c.env.Now+min(wait, longest))
}

// readClaims brings the claims up to date. Nothing is kept of them in a cluster without backups.
func (c *Controller) readClaims() {
	changed, appeared := c.reread, c.env.Now
	c.reread = map[state.Key]bool{}
	switch {
	case len(c.targets) == 0:
		c.claims = nil
		return
	case c.claims == nil:
		c.claims, appeared = map[state.Key]*claim{}, 0
		for key := range c.storage.Claims() {
			changed[key] = true
		}
	}
	for key := range changed {
		before, now := c.claims[key], c.readClaim(key)
		if delete(c.claims, key); now != nil {
			c.claims[key], now.appeared = now, appeared
		}
		same := before != nil && now != nil && before.UID == now.UID
		if same {
			now.appeared = before.appeared
		}
		if !same || before.policy != now.policy {
			for target := range c.targets {
				delete(c.attempts, subject{target, key})
			}
		}
	}
}

// readClaim gives nil for a claim that is gone or has no data.
func (c *Controller) readClaim(key state.Key) *claim {
	stored := c.storage.Locate(key).Claim
	if stored == nil || stored.Node == "" {
		return nil
	}
	cl := &claim{Claim: stored, policy: stored.BackupPolicy(), created: stored.Created(), outcomes: map[state.Key]state.BackupOutcome{}}
	live := c.env.Records.Record(key).Live()
	for _, t := range c.targets {
		cl.outcomes[t.Key] = t.own(state.BackupOutcomeOf(live, state.ClaimBackupRegister(t.Name())))
	}
	return cl
}

// own drops an outcome that is of an earlier target of the same name.
func (t *target) own(o state.BackupOutcome) state.BackupOutcome {
	if o.Target != t.Object.UID.String() {
		return state.BackupOutcome{}
	}
	return o
}

// forgive has the failed backups of some subjects tried again at once, since their cause may have been removed.
func (c *Controller) forgive(which func(subject) bool) {
	before := len(c.attempts)
	maps.DeleteFunc(c.attempts, func(s subject, _ *attempts) bool { return which(s) })
	c.stale = c.stale || len(c.attempts) < before
}
