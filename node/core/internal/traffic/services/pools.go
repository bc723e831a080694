package services

import (
	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// ReadPool takes a changed AddressPool.
func (c *Controller) ReadPool(key state.Key, rec *crdt.Record) error {
	pool, err := state.DecodePool(key, rec)
	if err != nil {
		return err
	}
	if c.pools[key] = pool; pool == nil {
		delete(c.pools, key)
	}
	c.env.Journal.NoteKey(step.PoolChanged, key)
	return nil
}

// Pools lists the AddressPools by name. After a split, two of them may have the same address.
func (c *Controller) Pools() (all []*state.Pool) {
	for _, key := range step.SortedKeys(c.pools) {
		all = append(all, c.pools[key])
	}
	return all
}

// Told reports whether the data path has heard of all Services since this node booted.
func (c *Controller) Told() bool { return c.told }
