package testnet

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core"
)

// rivals are clients that take objects from each other with preconditions. Each write has a value of its own, so the value that
// it replaced says whether two have won.
type rivals struct {
	part
	tokens map[*Node]map[state.Key]uint64 // of what readers there are shown
	values int
	// replaced are the values over which a write was acknowledged, and made the objects that nobody has tried to delete.
	replaced map[string]bool
	made     map[state.Key]crdt.UID
	doomed   map[crdt.UID]bool
	won      int
	// recoveries is counted because a read that spans one may get an older value (seed 1131).
	recoveries int
}

// holderPath is the register that rivals write.
const holderPath = "/metadata/labels/holder"

// renewPath is the register with the time of a Lease's renewal. The whole spec is one.
const renewPath = "/spec"

func newRivals(p part) *rivals {
	r := &rivals{part: p, tokens: map[*Node]map[state.Key]uint64{}}
	r.forget()
	return r
}

// forget is for a recovery, after which the voters know only what some record says.
func (r *rivals) forget() {
	r.recoveries++
	r.replaced, r.made, r.doomed = map[string]bool{}, map[state.Key]crdt.UID{}, map[crdt.UID]bool{}
}

func (r *rivals) shown(n *Node, change *core.Change) {
	if r == nil {
		return
	}
	if r.tokens[n] == nil {
		r.tokens[n] = map[state.Key]uint64{}
	}
	r.tokens[n][change.Key] = change.Token
}

// elect reads a Lease by the voters, and then takes it, makes it or deletes it.
func (r *rivals) elect(n *Node, key state.Key) {
	if ns := n.seen[state.MakeKey(state.Namespaces, "", "default")].Live(); ns == nil || len(ns.Registers) == 0 {
		return // it does not know yet that Leases are locks there
	}
	gone, recoveries := maps.Clone(r.replaced), r.recoveries
	n.ask(core.ReadLease{Key: key}, func(ack core.Ack) {
		if ack.Err != nil {
			return
		}
		if ack.Lease != nil && r.recoveries == recoveries && gone[string(ack.Lease.Fields[holderPath])] {
			r.w.violate("anytime: %s has two holders: %s reads %s, which had been replaced", key, n.name, ack.Lease.Fields[holderPath])
		}
		r.take(n, key, r.rng.IntN(8) == 0, func(bool) {})
	})
}

// renew writes a Lease that a node shows as its holder does: with a later time, and nothing else.
func (r *rivals) renew(n *Node, key state.Key) {
	if live := n.seen[key].Live(); live != nil {
		now := map[string][]byte{renewPath: fmt.Appendf(nil, `{"renewTime":%q}`, time.Unix(0, int64(r.w.now)).UTC().Format(time.RFC3339Nano))}
		n.ask(core.Contend{Key: key, UID: live.UID, Token: r.tokens[n][key], New: now}, func(core.Ack) {})
	}
}

// take writes over what a node shows, on the condition that it is still there.
func (r *rivals) take(n *Node, key state.Key, deletes bool, then func(won bool)) {
	r.values++
	op, before := core.Mutate{Key: key, New: map[string][]byte{holderPath: fmt.Appendf(nil, `"%s-%d"`, n.name, r.values)}}, ""
	if live := n.seen[key].Live(); live == nil {
		op.Create, op.NewUID = true, state.DerivedUID("rival", fmt.Sprint(r.values))
	} else {
		before = string(live.Registers[holderPath].Value)
		op.UID, op.Token, op.Delete, op.Old = live.UID, r.tokens[n][key], deletes, map[string][]byte{holderPath: []byte(before)}
		r.doomed[live.UID] = r.doomed[live.UID] || deletes
	}
	var request core.Op = core.Contend(op)
	if r.w.cfg.Bug == NoReferee {
		request = op
	}
	n.ask(request, func(ack core.Ack) {
		if ack.Err == nil {
			r.acknowledged(n, &op, before)
		} else if errors.Is(ack.Err, core.ErrConflict) || errors.Is(ack.Err, core.ErrExists) {
			r.w.Counts.RacesLost++
		}
		then(ack.Err == nil)
	})
}

func (r *rivals) acknowledged(n *Node, op *core.Mutate, before string) {
	r.w.Counts.RacesWon++
	other, exists := r.made[op.Key]
	switch {
	case !op.Create && r.replaced[before]:
		r.w.violate("anytime: %s has two holders: %s replaces %s, as another has", op.Key, n.name, before)
	case !op.Create:
		r.replaced[before] = true
	case exists && !r.doomed[other] && !r.doomed[op.NewUID]:
		r.w.violate("anytime: %s has two holders: %s makes it, as another has", op.Key, n.name)
	case !r.doomed[op.NewUID]:
		r.made[op.Key] = op.NewUID
	}
}

// race has a client on every node write one ConfigMap until it has won some times.
func (r *rivals) race(name string, wins int) {
	key := state.MakeKey(state.ConfigMaps, "default", name)
	for _, n := range r.w.nodes {
		left := wins
		var again func(won bool)
		again = func(won bool) {
			if won {
				left, r.won = left-1, r.won+1
			}
			if left > 0 {
				r.take(n, key, false, again)
			}
		}
		again(false)
	}
}

// judgeMirrors compares what lists show of the Leases with what the voters say.
func (r *rivals) judgeMirrors(n *Node) {
	for key, rec := range n.seen {
		if live := rec.Live(); key.Resource() == state.Leases && live != nil && r.replaced[string(live.Registers[holderPath].Value)] {
			r.w.violate("eventually: %s lists %s with the former holder %s", n.name, key, strings.Trim(string(live.Registers[holderPath].Value), `"`))
		}
	}
}
