package roster

import (
	"fmt"
	"maps"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/p2p"
	"holon/p2p/cert"
)

// Token is a join token as the cluster stores it: never its secret.
type Token struct {
	ID         string
	SecretHash [32]byte
	UsesLeft   int
	TTL        time.Duration // on the issuer's clock; only the issuer can tell that it is over
	Issuer     string
	Revoked    bool
	Expired    bool
}

// TokensMax bounds the join tokens that a cluster keeps.
const TokensMax = 1000

// The registers of a token record.
const (
	tokenHash    = "/secretHash"
	tokenUses    = "/usesLeft"
	tokenTTL     = "/ttlNanoseconds"
	tokenIssuer  = "/issuer"
	tokenRevoked = "/revoked"
	tokenExpired = "/expired"
)

func tokenKey(id string) state.Key { return state.MakeKey(state.Tokens, "", id) }

func tokenUID(id string) crdt.UID { return state.DerivedUID("token", id) }

// DecodeToken reads the record of a token; ok is false if it is deleted.
func DecodeToken(key state.Key, rec *crdt.Record) (t Token, ok bool, err error) {
	live := rec.Live()
	if live == nil {
		return Token{}, false, nil
	}
	_, _, t.ID = key.Split()
	err = state.DecodeRegisters(key, live, map[string]any{
		tokenHash: &t.SecretHash, tokenUses: &t.UsesLeft, tokenTTL: &t.TTL,
		tokenIssuer: &t.Issuer, tokenRevoked: &t.Revoked, tokenExpired: &t.Expired,
	})
	if err != nil {
		return Token{}, false, err
	}
	return t, true, nil
}

func (ro *Roster) tokens() []state.Key {
	var keys []state.Key
	for _, key := range ro.env.Records.Keys() {
		if key.Resource() == state.Tokens {
			keys = append(keys, key)
		}
	}
	return keys
}

// PutToken stores a join token.
func (ro *Roster) PutToken(t Token) error {
	if len(ro.tokens()) >= TokensMax {
		return fmt.Errorf("there are already %d join tokens: revoke some with 'holon token revoke'", TokensMax)
	}
	values := map[string][]byte{
		tokenHash: state.EncodeRegister(t.SecretHash), tokenUses: state.EncodeRegister(t.UsesLeft), tokenTTL: state.EncodeRegister(t.TTL), tokenIssuer: state.EncodeRegister(t.Issuer),
	}
	if ro.rotated {
		values[tokenKeyID] = state.EncodeRegister(cert.KeyID(ro.cfg.ClusterKey))
	}
	return ro.env.Set(tokenKey(t.ID), tokenUID(t.ID), values)
}

// RevokeToken ends a join token for good, at a user's request or because it has expired.
func (ro *Roster) RevokeToken(id string, expired bool) error {
	if ro.env.Records.Record(tokenKey(id)).Live() == nil {
		return step.ErrNotFound
	}
	register := tokenRevoked
	if expired {
		register = tokenExpired
	}
	return ro.env.Set(tokenKey(id), tokenUID(id), map[string][]byte{register: []byte("true")})
}

// Admission is core.Admit.
type Admission struct {
	Token      string
	SecretHash [32]byte
	Peer       p2p.PeerID
	Name       string
	Chain      []byte
	Addrs      []string
}

// Admit checks a token and makes its holder a member. The token is used up
// in the same batch, so a crash cannot give it away twice.
func (ro *Roster) Admit(op Admission) error {
	t, ok, err := DecodeToken(tokenKey(op.Token), ro.env.Records.Record(tokenKey(op.Token)))
	switch {
	case err != nil:
		return err
	case !ok:
		return cert.Refuse(cert.TokenUnknown, "")
	case t.SecretHash != op.SecretHash:
		return cert.Refuse(cert.TokenUnknown, "its secret does not match")
	case t.Revoked:
		return cert.Refuse(cert.TokenRevoked, "")
	case ro.predates(op.Token):
		return cert.Refuse(cert.TokenRevoked, "the cluster's keys were rotated since it was made")
	case t.Expired:
		return cert.Refuse(cert.TokenExpired, "")
	}
	key := state.MakeKey(state.Members, "", string(op.Peer))
	if b := ro.byPeer[op.Peer]; b != nil && !b.Left && !b.shutOut() && b.Name == op.Name {
		return nil // it was admitted before and lost the answer
	}
	if t.UsesLeft <= 0 {
		return cert.Refuse(cert.TokenUsedUp, "")
	}
	if b := ro.byName[op.Name]; op.Name == ro.env.Node || b != nil && !b.Left && ro.Live(op.Name) {
		return cert.Refuse(cert.NameTaken, fmt.Sprintf("%s is a live member; choose another --name", op.Name))
	}
	if err := ro.env.Set(tokenKey(op.Token), tokenUID(op.Token), map[string][]byte{tokenUses: state.EncodeRegister(t.UsesLeft - 1)}); err != nil {
		return err
	}
	ro.env.Info(state.MakeKey(state.Nodes, "", op.Name), "Admitted", "%s joins with token %s", op.Name, op.Token)
	if ro.env.Records.Record(key).Live() != nil {
		return ro.putMember(key, op, nil) // under another name or a new cluster key; it counts as it did
	}
	return ro.putMember(key, op, map[string][]byte{state.MemberAwaited: []byte("true")})
}

func (ro *Roster) putMember(key state.Key, op Admission, more map[string][]byte) error {
	values := map[string][]byte{
		state.MemberName: state.EncodeRegister(op.Name), state.MemberChain: state.EncodeRegister(op.Chain), state.MemberAddrs: state.EncodeRegister(op.Addrs),
	}
	maps.Copy(values, more)
	return ro.env.Set(key, state.MemberUID(string(op.Peer)), values)
}

// Found makes the first member of a cluster, which needs no token.
func (ro *Roster) Found(op Admission) error {
	return ro.putMember(state.MakeKey(state.Members, "", string(op.Peer)), op, nil)
}
