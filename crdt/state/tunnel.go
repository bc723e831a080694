package state

import (
	"crypto/ed25519"
	"encoding/binary"
	"net/netip"
	"slices"
)

// PodRange is where pods have their addresses unless a cluster says otherwise. It has room for 1,024 nodes.
var PodRange = netip.MustParsePrefix("10.244.0.0/14")

// Tunnel is how others reach the pods of a member. Any member can write any record, so the one that it is about signs it.
type Tunnel struct {
	Port      uint16 `json:"port"`      // UDP for WireGuard, TCP for connections to Services
	WireGuard []byte `json:"wireguard"` // its public key, X25519
	TLS       []byte `json:"tls"`       // its public key, Ed25519
	Signature []byte `json:"signature"`
}

const tunnelKeyBytes = 32

func (t *Tunnel) signed() []byte {
	return slices.Concat(binary.BigEndian.AppendUint16([]byte("holon tunnel 1\x00"), t.Port), t.WireGuard, t.TLS)
}

// Sign makes it the word of a member.
func (t *Tunnel) Sign(member ed25519.PrivateKey) { t.Signature = ed25519.Sign(member, t.signed()) }

// SignedBy reports whether it is well-formed and the word of a member.
func (t *Tunnel) SignedBy(member ed25519.PublicKey) bool {
	return len(t.WireGuard) == tunnelKeyBytes && len(t.TLS) == tunnelKeyBytes && len(member) == ed25519.PublicKeySize &&
		ed25519.Verify(member, t.signed(), t.Signature)
}
