package core

import (
	"fmt"
	"maps"
	"time"

	"holon/crdt/state"
	"holon/node/core/clock"
	"holon/node/core/edits"
	"holon/node/core/internal/agreement/fences"
	"holon/node/core/internal/agreement/leases"
	"holon/node/core/internal/agreement/referee"
	"holon/node/core/internal/agreement/votes"
	"holon/node/core/internal/backup"
	"holon/node/core/internal/catalog"
	"holon/node/core/internal/definitions"
	"holon/node/core/internal/evict"
	"holon/node/core/internal/gc"
	"holon/node/core/internal/plan"
	"holon/node/core/internal/report"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/run"
	"holon/node/core/internal/scale"
	"holon/node/core/internal/show"
	"holon/node/core/internal/snapshot"
	"holon/node/core/internal/step"
	"holon/node/core/internal/storage"
	"holon/node/core/internal/traffic/floats"
	"holon/node/core/internal/traffic/services"
	"holon/node/core/internal/volume/move"
	"holon/node/core/internal/volume/replicated"
	"holon/node/core/internal/volume/trash"
	"holon/node/core/internal/workload"
	"holon/node/core/replica"
	"holon/p2p"
)

// Core is the state of one node. It is not safe for concurrent use.
type Core struct {
	env     *step.Env
	replica *replica.Replica
	readers map[string]reader // by resource
	cluster *workload.Cluster
	mover   *evict.Mover

	roster      *roster.Roster
	definitions *definitions.Table
	catalog     *catalog.Catalog
	votes       *votes.Votes
	gc          *gc.Collector
	referee     *referee.Referee
	leases      *leases.Leases
	storage     *storage.Storage
	plan        *plan.Planner
	fences      *fences.Fences
	run         *run.Runner
	custody     *replicated.Keeper
	relocate    *move.Relocator
	trash       *trash.Trash
	show        *show.Presenter
	services    *services.Controller
	floats      *floats.Adviser
	scale       *scale.Controller
	snapshots   *snapshot.Controller
	backups     *backup.Controller
	report      *report.Reporter

	// The core's own share of the next Ready.
	changed []Change
	acks    []Ack

	behind []catchingUp
}

// New makes a core from what its disk holds. load calls f for every stored pair
// whose key starts with prefix.
func New(cfg Config, now Instant, load func(prefix string, f func(key string, value []byte) error) error) (*Core, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	c := &Core{env: &step.Env{Node: cfg.Node, Passive: cfg.Passive, Ablate: cfg.Ablate, Now: now, Booted: now, Clocks: clock.New(cfg.Node)}}
	c.env.Edits = edits.Edits{Book: book{c}}
	if err := c.assemble(&cfg, load); err != nil {
		return nil, fmt.Errorf("core: %w", err)
	}
	if err := c.loadRecords(&cfg, load); err != nil {
		return nil, fmt.Errorf("core: %w", err)
	}
	c.run.Resume(cfg.Carried, c.services.Service)
	c.follow()
	return c, nil
}

// assemble makes the parts, each from those before it. Only the runner also asks a later one, see run.Services.
func (c *Core) assemble(cfg *Config, load replica.Load) (err error) {
	c.roster, err = roster.New(c.env, roster.Config{
		Peer: cfg.Peer, Cluster: cfg.Cluster, ClusterKey: cfg.ClusterKey, Known: cfg.Known, Epoch: cfg.Epoch, Seed: cfg.Seed, Swim: cfg.Swim,
		Level: cfg.Level, PodRange: cfg.PodRange, Tunnel: cfg.Tunnel,
		RankDelay: cfg.RankDelay, LostAfter: cfg.LostAfter, BootGrace: cfg.BootGrace, BrakeCalm: cfg.BrakeCalm,
	}, load)
	if err != nil {
		return err
	}
	c.definitions = definitions.New(c.env)
	c.catalog = catalog.New(c.env, c.roster)
	voting := votes.Config{Peer: cfg.Peer, Replica: cfg.Replica, MovedFrom: cfg.MovedFrom, Seed: cfg.Seed, Votes: cfg.Votes && cfg.Level >= state.QuorumLevel}
	if c.votes, err = votes.New(c.env, c.roster, c.catalog, voting, load); err != nil {
		return err
	}
	c.cluster = &workload.Cluster{Env: c.env, Roster: c.roster, Statuses: c.roster.Statuses, Catalog: c.catalog, Votes: c.votes}
	c.gc = gc.New(c.env, c.roster, c.catalog)
	c.referee = referee.New(c.env, c.roster, referee.Config{Peer: cfg.Peer, Epoch: cfg.Epoch, Join: c.join})
	c.leases = leases.New(c.env, c.roster, c.catalog, c.votes, c.referee, cfg.Seed)
	c.fences = fences.New(c.env, c.roster, c.votes, cfg.Guarded)
	c.storage = storage.New(c.env, c.roster, c.catalog, cfg.FormerNames)
	c.plan = plan.New(c.cluster, c.gc, c.storage, plan.Config{RankDelay: cfg.RankDelay, LostAfter: cfg.LostAfter})
	c.mover = evict.New(c.cluster, c.plan)
	c.show = show.New(c.cluster, c.gc, c.storage, c.plan)
	c.services = services.New(c.cluster, c.plan, c.show, services.Config{ServiceRange: cfg.ServiceRange, RankDelay: cfg.RankDelay})
	c.run = run.New(c.cluster, c.storage, c.plan, c.fences, c.services, run.Config{RootCA: cfg.RootCA, OrphanGrace: cfg.OrphanGrace})
	if c.custody, err = replicated.New(c.cluster, c.storage, c.plan, c.run, cfg.Seed, load); err != nil {
		return err
	}
	c.relocate = move.New(c.cluster, c.storage, c.plan, c.run, c.custody)
	if c.trash, err = trash.New(c.env, c.roster, c.catalog, c.storage, c.run, load); err != nil {
		return err
	}
	c.floats = floats.New(c.cluster, c.plan, c.services, c.show.Board())
	c.scale = scale.New(c.cluster, c.plan, c.show.Board())
	c.snapshots = snapshot.New(c.env, c.roster, c.show.Board())
	if c.backups, err = backup.New(c.env, c.roster, c.catalog, c.storage, c.run, c.relocate.Moving, c.show.Board(), load); err != nil {
		return err
	}
	c.report = report.New(c.cluster, c.storage, c.plan, c.run, c.custody, c.scale, c.snapshots, report.Config{
		Epoch: cfg.Epoch, Profile: cfg.Swim.Name, Level: cfg.Level, ServiceRange: cfg.ServiceRange,
	})
	c.readers = c.makeReaders()
	return nil
}

// Step applies ev at now. It does no IO, starts nothing and reads no clock.
func (c *Core) Step(now Instant, ev Event) Ready {
	before := c.env.Now
	c.env.Now = max(now, before)
	c.roster.NoticeSleep(before)
	c.handle(ev)
	c.settle()
	return c.ready()
}

// settle does all that is due after an event.
func (c *Core) settle() {
	c.roster.Step()
	c.apply(c.replica.Tick(c.env.Now))
	c.catchUp()
	c.votes.Step()
	c.referee.Step()
	c.leases.Step()
	c.storage.Step()
	c.plan.Step()
	c.fences.Step()
	c.run.Step()
	c.custody.Step()
	c.relocate.Step()
	c.trash.Step()
	c.storage.Step() // a run may have bound a claim
	c.show.Step()
	c.gc.LookAtDerived(c.show.Board().UID)
	c.services.Step()
	c.floats.Step()
	c.scale.Step()
	c.snapshots.Step()
	c.backups.Step()
	c.report.Step()
	c.apply(c.replica.Save(c.env.Now))
	if c.follow(); c.storage.Pending() || c.plan.Pending() || c.fences.Pending() {
		c.env.Wake(c.env.Now) // what this Step wrote is planned with in the next one
	}
}

// follow has every part read the rest of the journal, and empties it.
func (c *Core) follow() {
	for read := 0; read < c.env.Journal.Len(); { // a part may note more while it reads
		read = c.env.Journal.Len()
		for _, p := range [...]interface{ Follow() }{
			c.roster, c.votes, c.referee, c.leases, c.storage, c.plan, c.run, c.custody, c.relocate, c.trash, c.show, c.services, c.floats, c.scale, c.snapshots, c.backups, c.report,
		} {
			p.Follow()
		}
	}
	c.env.Journal.Clear()
}

// ready collects the output of all parts.
func (c *Core) ready() Ready {
	shared, ordered := c.env.Out, c.run.Take()
	r := Ready{
		Persist: shared.Persist, Members: c.roster.TakeSpeakers(), Send: shared.Send, Changed: c.changed,
		Services: c.floats.Take(c.services.Take()), View: c.report.Take(), Acks: c.acks,
		Run: ordered.Orders, Probe: ordered.Probes, Measure: ordered.Measure, Hook: ordered.Hooks, Suspend: ordered.Suspend,
		Copies: c.snapshots.Take(), Relocate: c.relocate.Take(), Backups: c.backups.Take(), Facts: shared.Facts, Wake: shared.Wake,
	}
	if r.Derived, r.Explained = c.show.Take(); c.scale.TakeSurvey() {
		r.Survey = &Survey{}
	}
	r.Disks, r.Unadmitted = c.custody.Take(), c.plan.TakeUnadmitted()
	r.Guards, r.Expendable, r.Spreads = c.fences.Take(), c.trash.Take(), c.referee.Sending() || c.votes.Machine().Sending()
	c.env.Out, c.changed, c.acks = step.Output{}, nil, nil
	return r
}

// AuditPlan has each part compare what it keeps from Step to Step with what it would have if it
// began from nothing, and returns the findings of the first that has some: those of later parts would
// only follow from them. Nothing is promised between a change and the Step that plans with it.
func (c *Core) AuditPlan() (bad []string) {
	if c.env.Passive || c.roster.Evicted() || c.plan.Pending() || c.plan.View() == nil {
		return nil
	}
	say := func(format string, args ...any) { bad = append(bad, fmt.Sprintf(format, args...)) }
	for _, p := range [...]interface{ Audit(step.Say) }{
		c.roster, c.definitions, c.catalog, c.gc, c.storage, c.plan, c.run, c.custody, c.relocate, c.trash, c.show, c.services, c.floats, c.scale, c.snapshots, c.backups, c.report,
	} {
		if p.Audit(say); len(bad) > 0 {
			break
		}
	}
	return bad
}

// View is what this node believes now, as Ready.View says when it changes.
func (c *Core) View() *View { return c.report.View() }

// Speakers lists who may speak when the node starts; Ready.Members follows.
func (c *Core) Speakers() []p2p.Member { return c.roster.Speakers() }

// Belonging are the peers that count, or will, by the records.
func (c *Core) Belonging() map[p2p.PeerID]bool { return c.roster.Belonging() }

// Counted are the peers of whom more than half make a majority here.
func (c *Core) Counted() map[p2p.PeerID]bool { return maps.Clone(c.roster.Counted()) }

// ClusterTime is the time of day in this node's view; ok is false as long as no clock
// is known.
func (c *Core) ClusterTime(now Instant) (t time.Time, ok bool) {
	return c.env.Clocks.Now(now, c.roster.Statuses.Believed)
}
