package roster

import (
	"crypto/ed25519"
	"fmt"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/p2p"
	"holon/p2p/cert"
)

// A node believes one cluster key, that of its identity. When the key is rotated, every member's record first gets a
// voucher from the new key beside its certificate. So nodes of both keys talk to each other while they change over one
// by one, and a node that has changed over takes nobody's word for a member but the new key's.

// voucherPath is the register of a member record with the voucher of a key.
func voucherPath(key ed25519.PublicKey) string { return "/vouchers/" + cert.KeyID(key) }

// standingBy is what a key says of a member; empty: nothing that can be believed.
func (ro *Roster) standingBy(key ed25519.PublicKey, peer p2p.PeerID, name string) cert.Standing {
	record := state.MakeKey(state.Members, "", string(peer))
	live := ro.env.Records.Record(record).Live()
	var v cert.Voucher
	if live == nil || state.DecodeRegisters(record, live, map[string]any{voucherPath(key): &v}) != nil || !v.Holds(key, ro.cfg.Cluster, peer, name) {
		return ""
	}
	return v.Standing
}

// believe says on what a member record is believed: its certificate, with an empty standing, or else its voucher.
func (ro *Roster) believe(m state.Member) (cert.Standing, error) {
	err := ro.verifyMember(m)
	if err == nil {
		return "", nil
	}
	standing := ro.standingBy(ro.cfg.ClusterKey, p2p.PeerID(m.Peer), m.Name)
	if standing == "" {
		return "", err
	}
	ro.rotated = true
	return standing, nil
}

// shutOut: it may have been in the thief's hands, so it stays a member but is not listened to.
func (b *member) shutOut() bool { return b.standing == cert.ShutOut && !b.Left }

// Vouching is core.Vouch.
type Vouching struct {
	Key      ed25519.PrivateKey // the new cluster key
	Standing cert.Standing      // of Peers
	Peers    []p2p.PeerID
	// ShutOutOthers does so with all other peers that have ever been members.
	ShutOutOthers bool
}

// Vouch writes vouchers. They mean nothing to a node until it has the key.
func (ro *Roster) Vouch(op Vouching) error {
	standings := map[p2p.PeerID]cert.Standing{}
	if op.ShutOutOthers {
		for peer := range ro.byPeer {
			standings[peer] = cert.ShutOut
		}
	}
	for _, peer := range op.Peers {
		switch b := ro.byPeer[peer]; {
		case b == nil:
			return fmt.Errorf("%w: peer %s is not a member; see 'holon status'", step.ErrInvalid, peer)
		case op.Standing != cert.ShutOut && (b.Left || b.shutOut()):
			return fmt.Errorf("%w: %s has left or is shut out, so it cannot get the new keys; run the command again", step.ErrInvalid, b.Name)
		}
		standings[peer] = op.Standing
	}
	path := voucherPath(op.Key.Public().(ed25519.PublicKey))
	for _, peer := range step.SortedKeys(standings) {
		v := cert.Vouch(op.Key, ro.cfg.Cluster, peer, ro.byPeer[peer].Name, standings[peer])
		key := state.MakeKey(state.Members, "", string(peer))
		if err := ro.env.Set(key, state.MemberUID(string(peer)), map[string][]byte{path: state.EncodeRegister(v)}); err != nil {
			return err
		}
	}
	return nil
}

// CheckVouchers says why this node cannot change over to a key yet: it would not know some of the peers that go with it.
func (ro *Roster) CheckVouchers(key ed25519.PublicKey, peers []p2p.PeerID) error {
	for _, peer := range append([]p2p.PeerID{ro.cfg.Peer}, peers...) {
		if b := ro.byPeer[peer]; b == nil || ro.standingBy(key, peer, b.Name) == "" {
			return fmt.Errorf("%w: it has not heard yet what the new key says of peer %s", step.ErrBehind, peer)
		}
	}
	return nil
}

// tokenKeyID is the register of a join token that names the cluster key under which it was made, from the first rotation
// on. Revoking would miss the tokens that are made during a rotation, or on a node that has not changed over.
const tokenKeyID = "/clusterKey"

// predates reports whether a stored token is from before the present cluster key.
func (ro *Roster) predates(token string) bool {
	var id string
	err := state.DecodeRegisters(tokenKey(token), ro.env.Records.Record(tokenKey(token)).Live(), map[string]any{tokenKeyID: &id})
	return ro.rotated && (err != nil || id != cert.KeyID(ro.cfg.ClusterKey))
}
