package replica

import (
	"maps"
	"slices"
	"time"

	"holon/crdt/state"
)

// renewalsEvery is how long a node leaves the renewals of locks off its disk, if it has nothing else to write.
const renewalsEvery = 10 * time.Minute

// renewals are the one exception to the rule that nothing is shown or sent before it is on disk. A Lease is renewed every few
// seconds for ever, and a sync for each would wear out the SD card of every node. The voters have stored each renewal, and so has the
// node that wrote it into the record. Any other node that forgets some in a crash is merely behind, and catches up as usual.
type renewals struct {
	unsaved map[state.Key]bool
	due     Instant
}

// saveLater notes a record that differs from the one on disk only by the renewals of other nodes.
func (r *Replica) saveLater(key state.Key) {
	rs := &r.store.renewals
	if len(rs.unsaved) == 0 {
		rs.unsaved, rs.due = map[state.Key]bool{}, r.now+renewalsEvery
	}
	rs.unsaved[key] = true
}

func (r *Replica) saveRenewals() {
	for _, key := range slices.Sorted(maps.Keys(r.store.renewals.unsaved)) {
		r.saveRecord(key)
	}
}

// tickRenewals needs no timer of its own, since digests keep a node with peers awake.
func (r *Replica) tickRenewals() {
	if rs := &r.store.renewals; len(rs.unsaved) > 0 && r.now >= rs.due {
		r.saveRenewals()
	}
}
