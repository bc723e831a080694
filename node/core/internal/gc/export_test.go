package gc

import (
	"holon/crdt"
	"holon/crdt/state"
)

// ListUnder corrupts the index of keys. The tests are outside this package, because parttest imports it.
func ListUnder(c *Collector, uid crdt.UID, key state.Key) { c.keys[uid] = key }
