// Package gitops makes the cluster follow its GitSources. Package plan decides, git fetches, and a confined child process applies.
package gitops

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/runtime"

	"holon/crdt/state"
	"holon/node/api/access"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/rbac"
	"holon/node/core"
	"holon/node/internal/gitops/plan"
	"holon/node/internal/shell/host"
	"holon/node/internal/shell/object"
)

const (
	gitLevel = 7 // the first state.Level that follows repositories

	tasksMax          = 8 // looks and runs at a time
	namespaceTasksMax = 4
	stepsMax          = 4 // of one source in one round

	tickEvery = 2 * time.Second // while there is a source
	restFor   = 250 * time.Millisecond
	textMax   = 1000 // bytes of a message in the status
)

// Config is what a Controller needs of its node.
type Config struct {
	Node, DataDir string
	Socket        string // of the node's API
	Log           *slog.Logger
	Now           func() core.Instant
	View          func() *core.View
	Cache         *cache.Cache
	Open          func(cache.Object) (cache.Object, error)
	Mutate        func(context.Context, holonv1.Mutation) (cache.Object, error)
	Conflicts     func(state.Key) []state.Conflict
	Settle        func(ctx context.Context, k cache.Key, field string, loser int) error
	Record        func(core.Fact)
	Allows        func(access.User, rbac.Request) error
	Gather        func(context.Context, []holonv1.GitWorkload) error
}

// Controller follows all GitSources. Only Run's goroutine touches its fields.
type Controller struct {
	cfg     Config
	mark    cache.Mark
	sources map[string]*source // by UID
	ended   chan func()        // what a task has to tell
	tasks   sync.WaitGroup
}

// source is one GitSource.
type source struct {
	plan.Follower
	object *state.GitSource // nil: it was deleted
	values *values
	shelf  shelf
	cancel context.CancelFunc // nil: no task is under way
	space  string
}

// New returns a Controller that does nothing until it runs.
func New(cfg Config) *Controller {
	return &Controller{cfg: cfg, sources: map[string]*source{}, ended: make(chan func(), tasksMax)}
}

func (c *Controller) dir() string { return filepath.Join(c.cfg.DataDir, checkoutsDir) }

// Run follows the sources until ctx ends.
func (c *Controller) Run(ctx context.Context) {
	defer c.tasks.Wait()
	c.remove(c.dir()) // checkouts are not synced, so after a power cut their files may be empty
	for {
		changed := c.cfg.Cache.Changed()
		c.round(ctx)
		var tick <-chan time.Time
		if len(c.sources) > 0 {
			tick = time.After(tickEvery)
		}
		select {
		case tell := <-c.ended:
			tell()
		case <-tick:
		case <-changed:
			host.Sleep(ctx, restFor)
		case <-ctx.Done():
		}
		if ctx.Err() != nil {
			return
		}
	}
}

func (c *Controller) remove(dir string) {
	if c.cfg.DataDir == "" {
		return
	}
	if err := os.RemoveAll(dir); err != nil {
		c.cfg.Log.Warn("cannot remove a checkout", "error", err)
	}
}

// read brings the sources up to date with the cache.
func (c *Controller) read() {
	now := c.cfg.Cache.Now()
	if now.Mark(state.GitSources) == c.mark {
		return
	}
	c.mark = now.Mark(state.GitSources)
	for _, s := range c.sources {
		s.object = nil
	}
	for _, o := range now.List(state.GitSources, "") {
		typed, err := object.Typed[state.GitSource]([]cache.Object{o})
		if err != nil {
			c.cfg.Log.Warn("cannot read a GitSource", "namespace", o.Namespace, "name", o.Name, "error", err)
			continue
		}
		uid := cache.UIDOf(o.Value())
		if c.sources[uid] == nil {
			c.sources[uid] = &source{space: o.Namespace}
		}
		c.sources[uid].object = typed[0].DeepCopyObject().(*state.GitSource)
	}
}

func (c *Controller) round(ctx context.Context) {
	c.read()
	for uid, s := range c.sources { // in a random order, so that none is always last when tasks are short
		for i := 0; i < stepsMax && s.object != nil && c.step(ctx, s); i++ {
			c.read()
		}
		switch {
		case s.object != nil:
		case s.cancel != nil:
			s.cancel()
		default:
			delete(c.sources, uid)
			c.remove(filepath.Join(c.dir(), uid))
		}
	}
}

func (c *Controller) moment(s *source) *plan.Moment {
	view := c.cfg.View()
	m := &plan.Moment{
		Now: c.cfg.Now(), Time: time.Now().UTC().Format(time.RFC3339), Self: c.cfg.Node, Reached: []string{c.cfg.Node},
		Whole: true, Majority: view.Majority, Source: s.object, Values: s.values.digest, Held: slices.Collect(maps.Keys(s.shelf)),
	}
	for i := range view.Members {
		switch member := &view.Members[i]; {
		case member.Name == c.cfg.Node || member.State == "left":
		case !member.InReach() || member.Status == nil:
			m.Whole = false
		case member.Status.Level >= gitLevel:
			m.Reached = append(m.Reached, member.Name)
		}
	}
	slices.Sort(m.Reached)
	all, near := 0, 0
	for _, other := range c.sources {
		if other.cancel == nil {
			continue
		}
		if all++; other.space == s.space {
			near++
		}
	}
	m.Busy = all >= tasksMax || near >= namespaceTasksMax
	return m
}

// step reports whether there may be more to do at once.
func (c *Controller) step(ctx context.Context, s *source) bool {
	s.values = s.values.refreshed(c.cfg.Cache.Now(), s.object)
	g, step := s.object, s.Next(c.moment(s))
	if step.Report != nil {
		if err := c.store(ctx, g, step.Report); err != nil {
			if step.Apply != nil {
				s.Applied(plan.Outcome{Error: err.Error()})
			}
			c.cfg.Log.Warn("cannot store the status of a GitSource", "namespace", g.Namespace, "name", g.Name, "error", err)
			return false
		}
		c.announce(g, step.Report)
	}
	t := &task{cfg: &c.cfg, source: g, values: s.values, dir: filepath.Join(c.dir(), string(g.UID)), shelf: maps.Clone(s.shelf)}
	switch {
	case step.Cancel:
		s.cancel()
	case step.Look != nil:
		c.start(ctx, s, func(ctx context.Context) func() {
			sight := t.look(ctx, step.Look)
			sight.Message = abridged(sight.Message)
			return func() { s.shelf = t.shelf; s.Looked(c.cfg.Now(), sight) }
		})
	case step.Apply != nil:
		c.start(ctx, s, func(ctx context.Context) func() {
			outcome := t.apply(ctx, step.Apply)
			return func() { s.Applied(outcome) }
		})
	}
	return step.Report != nil
}

func (c *Controller) start(ctx context.Context, s *source, work func(context.Context) (tell func())) {
	ctx, cancel := context.WithCancel(ctx)
	s.cancel = cancel
	c.tasks.Go(func() {
		defer cancel()
		tell := work(ctx)
		c.ended <- func() { s.cancel = nil; tell() }
	})
}

// store writes this node's report, and drops those of nodes that are members no more and whose runs have been followed by another.
func (c *Controller) store(ctx context.Context, g *state.GitSource, r *state.GitReport) error {
	before, after := map[string]state.GitReport{}, map[string]state.GitReport{c.cfg.Node: *r}
	for node, report := range g.Status.Nodes {
		member := slices.ContainsFunc(c.cfg.View().Members, func(m core.MemberView) bool { return m.Name == node && m.State != "left" })
		if node == c.cfg.Node || !member && r.Run.Covers[node] >= report.Run.Clock() {
			before[node] = report
		}
	}
	value := func(reports map[string]state.GitReport) (map[string]any, error) {
		return runtime.DefaultUnstructuredConverter.ToUnstructured(&state.GitSource{Status: state.GitSourceStatus{Nodes: reports}})
	}
	old, errOld := value(before)
	next, errNext := value(after)
	if err := errors.Join(errOld, errNext); err != nil {
		return err
	}
	_, err := c.cfg.Mutate(ctx, holonv1.Mutation{
		Key: cache.Key{Resource: state.GitSources, Namespace: g.Namespace, Name: g.Name}, UID: string(g.UID), Old: old, New: next, Status: true,
	})
	return err
}

// announce makes an Event of what is new in a report.
func (c *Controller) announce(g *state.GitSource, r *state.GitReport) {
	before, fact := g.Status.Nodes[c.cfg.Node], core.Fact{About: keyOf(g), Warning: true}
	switch ended, commit := r.Run.Ended && !before.Run.Ended, r.Run.Commit.Short(); {
	case ended && r.Run.Complete:
		fact.Warning, fact.Reason = false, state.GitApplied
		fact.Message = fmt.Sprintf("%s applied commit %s (%s)", c.cfg.Node, commit, r.Run.Commit.Subject)
	case ended && r.Run.Error != "":
		fact.Reason, fact.Message = state.GitApplyFailed, fmt.Sprintf("%s cannot apply commit %s: %s", c.cfg.Node, commit, r.Run.Error)
	case r.Reason != "" && r.Message != before.Message:
		fact.Reason, fact.Message = r.Reason, c.cfg.Node+": "+r.Message
	default:
		return
	}
	c.cfg.Record(fact)
}

func keyOf(g *state.GitSource) state.Key { return state.MakeKey(state.GitSources, g.Namespace, g.Name) }

func abridged(text string) string {
	if len(text) > textMax {
		text = text[:textMax] + "..."
	}
	return strings.ToValidUTF8(text, "?")
}
