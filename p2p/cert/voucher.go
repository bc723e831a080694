package cert

import (
	"crypto/ed25519"
	"encoding/hex"

	"holon/p2p"
)

// Standing is what a rotation of the cluster key has made of a member.
type Standing string

// The standings. A member that was admitted under the present key has none.
const (
	Pending Standing = "pending" // it may speak, and has not confirmed yet that it has the new keys
	Kept    Standing = "kept"    // it has them
	ShutOut Standing = "out"     // it did not get them, and may not speak until it is admitted again
)

// Voucher carries a member over to a new cluster key, to which its certificate does not lead. Nothing that the former
// key has signed counts without one.
type Voucher struct {
	Standing  Standing `json:"standing"`
	Signature []byte   `json:"signature"`
}

// KeyID is a short name for a cluster key.
func KeyID(clusterKey ed25519.PublicKey) string {
	sum := KeyHash(clusterKey)
	return hex.EncodeToString(sum[:8])
}

// Vouch signs a member's standing with a new cluster key.
func Vouch(clusterKey ed25519.PrivateKey, cluster string, peer p2p.PeerID, name string, s Standing) Voucher {
	return Voucher{Standing: s, Signature: ed25519.Sign(clusterKey, vouched(cluster, peer, name, s))}
}

// Holds reports whether a cluster key has signed the voucher for this member.
func (v Voucher) Holds(clusterKey ed25519.PublicKey, cluster string, peer p2p.PeerID, name string) bool {
	known := v.Standing == Pending || v.Standing == Kept || v.Standing == ShutOut
	return known && len(clusterKey) == ed25519.PublicKeySize && ed25519.Verify(clusterKey, vouched(cluster, peer, name, v.Standing), v.Signature)
}

func vouched(cluster string, peer p2p.PeerID, name string, s Standing) []byte {
	return append([]byte("holon member voucher\x00"), mustEncode([]string{cluster, string(peer), name, string(s)})...)
}
