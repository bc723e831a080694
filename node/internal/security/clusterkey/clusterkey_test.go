package clusterkey

import (
	"crypto/ed25519"
	"encoding/json"
	"fmt"
	"testing"

	"holon/node/core"
	"holon/node/internal/shell/datadir"
	"holon/node/internal/shell/peers"
	"holon/p2p"
	"holon/p2p/cert"
	"holon/testnet/golden"
)

func newKey(n byte) ed25519.PrivateKey {
	seed := make([]byte, ed25519.SeedSize)
	seed[0] = n
	return ed25519.NewKeyFromSeed(seed)
}

func peerOf(key ed25519.PrivateKey) p2p.PeerID {
	return cert.PeerIDOf(key.Public().(ed25519.PublicKey))
}

// founder has the key of a new cluster, and sees one other member.
func founder(t testing.TB, other core.MemberView) *Holder {
	id, err := datadir.Found("n1", newKey(1), true)
	if err != nil {
		t.Fatal(err)
	}
	return New(Config{Identity: id, Peers: peers.New(peers.Config{}), View: func() *core.View { return &core.View{Members: []core.MemberView{other}} }})
}

func TestWhoGetsTheKey(t *testing.T) {
	asker, somebody, formerKey := newKey(2), newKey(3), newKey(4)
	member := core.MemberView{Peer: peerOf(asker), State: "alive"}
	for name, c := range map[string]struct {
		seen           core.MemberView
		signer, holder ed25519.PrivateKey // of the certificate; nil: the cluster key, and the asker
		exposed, gets  bool
	}{
		"a member that may admit":           {seen: member, gets: true},
		"one with --no-introduce":           {seen: member, exposed: true},
		"one with another's certificate":    {seen: member, holder: somebody},
		"one from before a rotation":        {seen: member, signer: formerKey},
		"one that has left":                 {seen: core.MemberView{Peer: member.Peer, State: "left"}},
		"one that is shut out":              {seen: core.MemberView{Peer: member.Peer, State: "alive", ShutOut: true}},
		"one that is not known as a member": {seen: core.MemberView{Peer: peerOf(somebody), State: "alive"}},
	} {
		h := founder(t, c.seen)
		if c.signer == nil {
			c.signer = h.Key()
		}
		if c.holder == nil {
			c.holder = asker
		}
		chain, err := cert.Issue(c.signer, nil, cert.Request{
			Cluster: h.cfg.Identity.Cluster, Name: "n2", PublicKey: c.holder.Public().(ed25519.PublicKey), Introducer: !c.exposed,
		})
		if err != nil {
			t.Fatal(err)
		}
		encoded, err := chain.Encode()
		if err != nil {
			t.Fatal(err)
		}
		if a, err := h.answer(t.Context(), member.Peer, question{Chain: encoded}); (len(a.Seed) > 0) != c.gets {
			t.Errorf("%s gets %d bytes (%v)", name, len(a.Seed), err)
		}
	}
}

func TestOnlyTheClustersOwnKeyIsTaken(t *testing.T) {
	key := newKey(1)
	public := key.Public().(ed25519.PublicKey)
	if got := (answer{Seed: key.Seed()}).privateOf(public); !key.Equal(got) {
		t.Error("the right key is not taken")
	}
	for _, seed := range [][]byte{nil, {1}, key, newKey(2).Seed()} {
		if (answer{Seed: seed}).privateOf(public) != nil {
			t.Errorf("%x is taken", seed)
		}
	}
}

type exchange struct {
	Question question
	Answer   answer
}

func TestGolden(t *testing.T) {
	golden.Check(t, golden.Format{
		Name: "clusterkey.v1", Text: true,
		Make: func(t *testing.T) []byte {
			text, err := json.Marshal(exchange{question{Chain: []byte("chain")}, answer{Seed: []byte("seed")}})
			if err != nil {
				t.Fatal(err)
			}
			return text
		},
		Read: func(b []byte) (string, error) {
			var e exchange
			err := json.Unmarshal(b, &e)
			return fmt.Sprintln(string(e.Question.Chain), string(e.Answer.Seed)), err
		},
	})
}

// FuzzExchange: no key goes either way without the cluster's signature.
func FuzzExchange(f *testing.F) {
	f.Add([]byte(`{"Question":{"chain":"gA=="},"Answer":{"seed":"AA=="}}`))
	member := core.MemberView{Peer: peerOf(newKey(2)), State: "alive"}
	h := founder(f, member)
	f.Fuzz(func(t *testing.T, b []byte) {
		var e exchange
		if json.Unmarshal(b, &e) != nil {
			return
		}
		if a, err := h.answer(t.Context(), member.Peer, e.Question); err != nil || len(a.Seed) > 0 {
			t.Fatalf("it answers with %d bytes, %v", len(a.Seed), err)
		}
		if e.Answer.privateOf(h.cfg.Identity.ClusterKey) != nil {
			t.Fatal("the key is taken")
		}
	})
}
