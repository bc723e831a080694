package core

import (
	"net/netip"
	"slices"
	"testing"

	"holon/crdt"
	"holon/crdt/state"
)

// A node with another range leaves the addresses of Services alone until the others have it, too.
func TestAddressesMoveWhenAllHaveAnotherRange(t *testing.T) {
	x, key, other := placed(t, 3, ""), state.MakeKey(state.Services, "default", "web"), netip.MustParsePrefix("172.30.0.0/16")
	x.put(key, crdt.UID{9}, object{"spec": object{"ports": []any{object{"port": int64(80)}}}})
	x.rest()
	first := x.services.Service(key).Given.Address
	x.cfg.ServiceRange = other
	// address is the one after a boot, when the others have said these ranges; one that is missing is not heard.
	address := func(ranges ...string) netip.Addr {
		x.restart()
		for i, r := range ranges {
			x.roster.Statuses.Put(peerOf(x.nodes[1+i]), &state.NodeStatus{Node: x.nodes[1+i], Epoch: 1, Seq: 1, Range: r})
		}
		x.rest()
		x.rest()
		return x.services.Service(key).Given.Address
	}
	for _, ranges := range [][]string{{}, {""}, {"", ""}, {other.String()}, {other.String(), ""}} {
		if now := address(ranges...); now != first {
			t.Fatalf("it has moved to %s when the others say %q", now, ranges)
		}
	}
	if now := address(other.String(), other.String()); !other.Contains(now) {
		t.Errorf("it stays at %s", now)
	}
}

// The first release wrote no address down, and showed one of another range.
func TestAServiceOfTheFirstReleaseMovesWithAnEvent(t *testing.T) {
	x, key := placed(t, 1, ""), state.MakeKey(state.Services, "default", "web")
	x.put(key, crdt.UID{9}, object{"spec": object{"ports": []any{object{"port": int64(80)}}}})
	if err := x.env.Set(key, crdt.UID{9}, map[string][]byte{state.ServiceAllocation: nil}); err != nil {
		t.Fatal(err)
	}
	facts := x.Step(x.now, Woke{}).Facts
	if !slices.ContainsFunc(facts, func(f Fact) bool { return f.Reason == "ClusterIPAllocated" && f.About == key }) {
		t.Errorf("the Events are %v", facts)
	}
}
