package core

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/edits"
	"holon/node/core/internal/gc"
	"holon/node/core/internal/handover"
)

func (c *Core) mutate(op Mutate) (crdt.UID, error) {
	if err := op.Key.Validate(); err != nil {
		return crdt.UID{}, err
	}
	if err := edits.CheckSealed(op.Key, op.New); err != nil {
		return crdt.UID{}, err
	}
	if err := c.floats.Check(op.Key, op.New); err != nil {
		return crdt.UID{}, err
	}
	rec := c.env.Records.Record(op.Key)
	live := rec.Live()
	if op.Token != 0 && rec != nil && c.env.Token(op.Key) != op.Token {
		return crdt.UID{}, ErrConflict
	}
	switch {
	case op.Key.Resource() == state.PodMeta && op.New[state.AmendedSpec] != nil && len(c.roster.Levels.TooOld(state.PodsLevel)) > 0:
		return crdt.UID{}, c.roster.Levels.Await(op.Key, live, op.New)
	case op.Upsert && live == nil:
		return op.NewUID, c.env.Set(op.Key, op.NewUID, state.Changes(nil, op.Old, op.New))
	case op.Upsert:
		return live.UID, c.env.Edits.Update(op.Key, live, op.Old, op.New)
	case op.Create && live != nil:
		return crdt.UID{}, ErrExists
	case op.Create:
		return op.NewUID, c.create(op)
	case live == nil || live.UID != op.UID && (op.Key.Resource() != state.Pods || !state.Succeeds(live, op.UID)): // a released pod keeps the UID that it showed
		return crdt.UID{}, ErrNotFound
	case op.Delete:
		return live.UID, c.delete(op, live)
	}
	if op.Unadmitted && live.Registers[state.AdmittedPath].Value == nil {
		if err := c.keepTemplate(op.Key, live); err != nil {
			return crdt.UID{}, err
		}
		live = c.env.Records.Record(op.Key).Live()
	}
	return live.UID, cmp.Or(c.env.Edits.Update(op.Key, live, op.Old, op.New), gc.Release(c.env, op.Key))
}

// keepTemplate records the present template of a workload as the admitted one, which changes nothing until the next is written.
func (c *Core) keepTemplate(key state.Key, live *crdt.Object) error {
	kept, err := state.Unadmitted(key, live)
	if err != nil {
		return err
	}
	return c.env.Set(key, live.UID, map[string][]byte{state.AdmittedPath: kept})
}

func (c *Core) delete(op Mutate, live *crdt.Object) error {
	if w := c.catalog.Workload(c.catalog.UID(op.Key)); w != nil && !w.Bare() && !w.Stops {
		life := state.LifeOf(live)
		orphan := slices.Contains(life.Finalized(op.Cascade), state.OrphanFinalizer)
		if err := (handover.Broker{Cluster: c.cluster, Collector: c.gc}).Deleting(w, c.plan.Slots(w), orphan); err != nil {
			return err
		}
	}
	return gc.Delete(c.env, op.Key, op.Cascade)
}

func (c *Core) create(op Mutate) error {
	values := state.Changes(nil, nil, op.New)
	if op.Unadmitted {
		values[state.AdmittedPath] = state.EncodeRegister(state.Admitted{})
	}
	if j := c.cluster.CronOf(op.Key, op.New); j != nil {
		values[state.JobOwner] = state.EncodeRegister(j.Owner())
	}
	if op.Key.Resource() == state.Claims && state.TakeRestore(values) {
		if err := c.storage.CheckRestores(); err != nil {
			return err
		}
	}
	return c.env.Edits.Create(op.Key, op.NewUID, values)
}

// createAll makes objects and leaves alone those that are there already.
func (c *Core) createAll(objects []Mutate) error {
	for _, m := range objects {
		if _, err := c.mutate(m); err != nil && !errors.Is(err, ErrExists) {
			return fmt.Errorf("%s: %w", m.Key, err)
		}
	}
	return nil
}
