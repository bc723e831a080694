package cert

import (
	"crypto/ed25519"
	"testing"
)

func TestAVoucherIsForOneMemberAndStanding(t *testing.T) {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	public, peer := key.Public().(ed25519.PublicKey), PeerIDOf(pub(1))
	v := Vouch(key, cluster, peer, "a", ShutOut)
	if !v.Holds(public, cluster, peer, "a") {
		t.Fatal("it does not hold")
	}
	for name, holds := range map[string]bool{
		"another key":         v.Holds(pub(7), cluster, peer, "a"),
		"no key":              v.Holds(nil, cluster, peer, "a"),
		"another cluster":     v.Holds(public, "other", peer, "a"),
		"another peer":        v.Holds(public, cluster, PeerIDOf(pub(2)), "a"),
		"another name":        v.Holds(public, cluster, peer, "b"),
		"another standing":    Voucher{Kept, v.Signature}.Holds(public, cluster, peer, "a"),
		"an unknown standing": Vouch(key, cluster, peer, "a", "later").Holds(public, cluster, peer, "a"),
	} {
		if holds {
			t.Errorf("it holds with %s", name)
		}
	}
}
