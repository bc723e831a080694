package roster

import (
	"crypto/ed25519"
	"fmt"
	"testing"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/clock"
	"holon/node/core/internal/step"
	"holon/node/core/replica"
	"holon/node/core/steady"
	"holon/p2p/cert"
	"holon/p2p/swim"
)

// newRoster makes node n1 among n members that count, all of them alive.
func newRoster(t *testing.T, n int) *Roster {
	env := &step.Env{Node: "n1", Now: time.Second, Clocks: clock.New("n1")}
	empty := func(string, func(string, []byte) error) error { return nil }
	ro, err := New(env, Config{Peer: "p1", Epoch: 1, Swim: swim.LAN(), BrakeCalm: steady.Calm}, empty)
	if err != nil {
		t.Fatal(err)
	}
	env.Records, _, err = replica.New(replica.Config{ID: crdt.ReplicaID{1}, Epoch: 1}, env.Now, ro.Neighbours(), empty, func(state.Key, *crdt.Record) {})
	if err != nil {
		t.Fatal(err)
	}
	for i := range n {
		ro.Assume(state.Member{Name: fmt.Sprint("n", 1+i), Peer: fmt.Sprint("p", 1+i)}, env.Now)
	}
	ro.Step()
	return ro
}

// stepAt steps the roster at an instant, and returns when it wants to be woken.
func (ro *Roster) stepAt(now step.Instant) (wake step.Instant) {
	ro.env.Now, ro.env.Out = now, step.Output{}
	ro.Step()
	return ro.env.Out.Wake
}

// A node that takes itself for slow believes for long in members that are gone, so only
// a fresh word of theirs counts (seed 5877 of the histories).
func TestASlowNodeCountsFreshWordsOnly(t *testing.T) {
	ro := newRoster(t, 2)
	for ro.env.Now < 10*time.Second { // without sleep
		ro.stepAt(ro.env.Now + time.Second)
	}
	ro.swimOutput(ro.swim.Join(ro.env.Now, "p2"))
	ro.stepAt(ro.env.Now + time.Second) // later than it wanted to be woken
	if !ro.Slow() {
		t.Fatal("a late Step made no slow node")
	}
	b := ro.byPeer["p2"]
	b.live, b.state = true, swim.Alive
	for _, test := range []struct {
		age    time.Duration
		counts bool
	}{{0, true}, {freshProbes * ro.cfg.Swim.ProbeInterval, true}, {freshProbes*ro.cfg.Swim.ProbeInterval + 1, false}} {
		if b.word = ro.env.Now - test.age; ro.Majority() != test.counts {
			t.Errorf("of a slow node and a word of %v ago: majority %v", test.age, !test.counts)
		}
	}
}

func TestOnlyAMemberSaysItsKeys(t *testing.T) {
	public, key, _ := ed25519.GenerateKey(nil)
	_, other, _ := ed25519.GenerateKey(nil)
	for name, spoil := range map[string]func(*state.Tunnel){
		"":                  func(*state.Tunnel) {},
		"another key":       func(x *state.Tunnel) { x.WireGuard[0]++ },
		"another port":      func(x *state.Tunnel) { x.Port++ },
		"another signer":    func(x *state.Tunnel) { x.Sign(other) },
		"a key that is cut": func(x *state.Tunnel) { x.TLS = nil; x.Sign(key) },
	} {
		x := &state.Tunnel{WireGuard: make([]byte, 32), TLS: make([]byte, 32)}
		x.Sign(key)
		if spoil(x); SignedBy(x, cert.PeerIDOf(public)) != (name == "") {
			t.Errorf("a tunnel with %q is believed: %v", name, name != "")
		}
	}
}
