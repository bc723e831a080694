package referee

import (
	"fmt"
	"testing"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/parttest"
	"holon/p2p"
	"holon/testnet/golden"
)

// newReferee is n0 beside n1, which can be a referee too and never answers.
func newReferee(t testing.TB) (*parttest.Node, *Referee) {
	n := parttest.New(t, 2)
	n.Roster.Statuses.Put("p1", &state.NodeStatus{Node: "n1", Seq: 1, Level: state.Level})
	rf := New(n.Env, n.Roster, Config{Peer: "p0", Epoch: 1, Join: func(p2p.PeerID, state.Key, []byte) {}})
	rf.Step()
	n.Env.Now += pullFor
	return n, rf
}

func keyOf(rf *Referee, referee p2p.PeerID) state.Key {
	for i := 0; ; i++ {
		if key := state.MakeKey(state.ConfigMaps, "default", fmt.Sprint("c", i)); rf.of(key) == referee {
			return key
		}
	}
}

func TestASilentRefereeIsNotWaitedForForEver(t *testing.T) {
	n, rf := newReferee(t)
	began, wrote := n.Env.Now, time.Duration(0)
	rf.Turn(keyOf(rf, "p1"), func(refereed bool) {
		if wrote = n.Env.Now - began; refereed {
			t.Error("it is said to be refereed")
		}
	})
	for range 100 {
		n.Env.Now += resendPause
		rf.Step()
	}
	if wrote != rf.patience() {
		t.Errorf("it was written after %v", wrote)
	}
}

func TestATurnWaitsUntilTheOneBeforeHasEnded(t *testing.T) {
	_, rf := newReferee(t)
	key, wrote := keyOf(rf, "p0"), false
	if err := rf.Receive("p1", encodeNotes([]note{{Kind: asking, Key: key, ID: 7}})); err != nil {
		t.Fatal(err)
	}
	rf.Turn(key, func(bool) { wrote = true })
	for _, id := range []uint64{6, 7} {
		if wrote {
			t.Fatalf("it was written before turn %d ended", id)
		}
		rf.Receive("p1", encodeNotes([]note{{Kind: done, Key: key, ID: id}}))
	}
	if !wrote || len(rf.lines)+len(rf.asks)+len(rf.queued) > 0 {
		t.Errorf("written: %v; left: %v %v %v", wrote, rf.lines, rf.asks, rf.queued)
	}
}

func sample() []byte {
	var notes []note
	for k := asking; k <= done; k++ {
		notes = append(notes, note{k, "configmaps/default/c", 1<<40 | 2, crdt.Fingerprint{High: 3, Low: 4}, []byte("record"), true})
	}
	return encodeNotes(notes)
}

func TestGolden(t *testing.T) {
	golden.Check(t, golden.Format{Name: "turns.v1", Make: func(*testing.T) []byte { return sample() }, Read: func(data []byte) (text string, err error) {
		notes, err := decodeNotes(data)
		for _, n := range notes {
			text += fmt.Sprintf("%+v\n", n)
		}
		return text, err
	}})
}

func FuzzReceive(f *testing.F) {
	f.Add(sample()[1:])
	f.Fuzz(func(t *testing.T, data []byte) {
		n, rf := newReferee(t)
		rf.Receive("p1", append([]byte{0}, data...))
		n.Env.Now += time.Minute
		rf.Step()
		rf.Spread()
	})
}
