package core

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"holon/crdt"
	"holon/crdt/state"
)

// A node with another range leaves the addresses of Services alone until the others have it, too.
func TestAddressesMoveWhenAllHaveAnotherRange(t *testing.T) {
	x, key, other := placed(t, 3, ""), state.MakeKey(state.Services, "default", "web"), netip.MustParsePrefix("172.30.0.0/16")
	x.put(key, crdt.UID{9}, object{"spec": object{"ports": []any{object{"port": int64(80)}}}})
	address := func() netip.Addr {
		x.index.services.Due[key] = 0 // as after a boot
		x.now += time.Millisecond
		x.rest()
		return x.index.services.of(key).Given.Address
	}
	first := address()
	x.cfg.ServiceRange = other
	for _, name := range x.nodes[1:] {
		said := *x.statusOf(name)
		for _, heard := range []bool{true, false} {
			if !heard {
				x.status.forget(name)
			}
			if now := address(); now != first {
				t.Fatalf("it has moved to %s before %s, which was heard: %v", now, name, heard)
			}
		}
		said.Seq, said.Range = said.Seq+1, other.String()
		x.receiveStatus(x.members.byName[name].peer, &said)
	}
	if now := address(); !other.Contains(now) {
		t.Errorf("it stays at %s", now)
	}
}

// The first release wrote no address down, and showed one of another range.
func TestAServiceOfTheFirstReleaseMovesWithAnEvent(t *testing.T) {
	x, key := placed(t, 1, ""), state.MakeKey(state.Services, "default", "web")
	x.put(key, crdt.UID{9}, object{"spec": object{"ports": []any{object{"port": int64(80)}}}})
	if err := x.set(key, crdt.UID{9}, map[string][]byte{state.ServiceAllocation: nil}); err != nil {
		t.Fatal(err)
	}
	facts := x.Step(x.now, Woke{}).Facts
	if !slices.ContainsFunc(facts, func(f Fact) bool { return f.Reason == "ClusterIPAllocated" && f.About == key }) {
		t.Errorf("the Events are %v", facts)
	}
}
