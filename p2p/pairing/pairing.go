// Package pairing gets a join token to a new machine over a network that anybody may read and write, protected by a
// short code that a person has carried the other way. It only computes; p2p/libp2p moves the messages.
//
//	offer    joiner -> member   version (1 byte), session ID (16), share (32), node key (32), node name
//	answer   member -> joiner   share (32), the member's proof (32)
//	proof    joiner -> member   the joiner's proof (32)
//	token    member -> joiner   the token, sealed with ChaCha20-Poly1305
//
// The code is the password of a password-authenticated key exchange, not a hash of keys, so there is no collision to
// search for. A listener cannot test guesses at all, and an impostor on either side tests one per exchange; callers
// allow GuessesMax. The session key covers the joiner's key and name, and seals the token, which pins the cluster's key.
package pairing

import (
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha512"
	"errors"
	"slices"

	"golang.org/x/crypto/chacha20poly1305"

	"holon/p2p/cert"
)

// GuessesMax is how many exchanges either side may run with one code. It leaves room for members that are looking for
// other machines, and gives an impostor one chance in 10^10.
const GuessesMax = 100

const (
	version   = 1
	channel   = "holon pairing 1"
	sidSize   = 16
	shareSize = 32
	keySize   = 32
)

// What is derived from the session key.
const (
	memberProof = "member's proof"
	joinerProof = "joiner's proof"
	tokenKey    = "token"
)

var (
	// ErrWrongCode says that the other side has another code, or that a message was changed on the way.
	ErrWrongCode = errors.New("the codes do not match")
	ErrMalformed = errors.New("the message is malformed, or from another version of holon")
)

// Seed is the randomness of one side of one exchange. It must never be used twice.
type Seed [64 + sidSize]byte

// Applicant is who asks to join.
type Applicant struct {
	Key  ed25519.PublicKey
	Name string
}

type offer struct {
	sid, share []byte
	Applicant
}

func (o offer) identity() []byte { return slices.Concat([]byte(o.Key), []byte(o.Name)) }
func (o offer) encode() []byte   { return slices.Concat([]byte{version}, o.sid, o.share, o.identity()) }

func (o offer) transcript(memberShare []byte) []byte {
	return lvCat(o.share, o.identity(), memberShare, nil)
}

func decodeOffer(b []byte) (offer, error) {
	const shareAt = 1 + sidSize
	const keyAt = shareAt + shareSize
	const nameAt = keyAt + ed25519.PublicKeySize
	if len(b) < nameAt || b[0] != version || !cert.ValidName(string(b[nameAt:])) {
		return offer{}, ErrMalformed
	}
	return offer{b[1:shareAt], b[shareAt:keyAt], Applicant{b[keyAt:nameAt], string(b[nameAt:])}}, nil
}

// Joiner is the new machine's side of one exchange.
type Joiner struct {
	party party
	offer offer
}

// Offer begins an exchange.
func Offer(code Code, who Applicant, seed Seed) (j Joiner, message []byte) {
	j.party = newParty(code[:], []byte(channel), seed[64:], [64]byte(seed[:64]))
	j.offer = offer{j.party.sid, j.party.share, who}
	return j, j.offer.encode()
}

// Verify checks that the member knows the code, and returns the joiner's own proof.
func (j Joiner) Verify(answer []byte) (s *Session, proof []byte, err error) {
	if len(answer) != shareSize+keySize {
		return nil, nil, ErrMalformed
	}
	key, err := j.party.sessionKey(answer[:shareSize], j.offer.transcript(answer[:shareSize]))
	if err != nil {
		return nil, nil, err
	}
	s = &Session{j.offer.Applicant, key}
	if !hmac.Equal(answer[shareSize:], s.derive(memberProof)) {
		return nil, nil, ErrWrongCode
	}
	return s, s.derive(joinerProof), nil
}

// Member is the cluster's side of one exchange.
type Member struct{ unproven *Session }

// Answer replies to an offer.
func Answer(code Code, message []byte, seed Seed) (m Member, answer []byte, err error) {
	o, err := decodeOffer(message)
	if err != nil {
		return m, nil, err
	}
	p := newParty(code[:], []byte(channel), o.sid, [64]byte(seed[:64]))
	key, err := p.sessionKey(o.share, o.transcript(p.share))
	if err != nil {
		return m, nil, err
	}
	m.unproven = &Session{o.Applicant, key}
	return m, slices.Concat(p.share, m.unproven.derive(memberProof)), nil
}

// Verify checks that the joiner knows the code.
func (m Member) Verify(proof []byte) (*Session, error) {
	if !hmac.Equal(proof, m.unproven.derive(joinerProof)) {
		return nil, ErrWrongCode
	}
	return m.unproven, nil
}

// Session is an exchange in which the other side has proven that it knows the code.
type Session struct {
	Applicant
	key []byte
}

func (s *Session) derive(purpose string) []byte {
	return must(hkdf.Key(sha512.New, s.key, nil, channel+" "+purpose, keySize))
}

// nonce can be constant because each key seals one message.
var nonce = make([]byte, chacha20poly1305.NonceSize)

// Seal encrypts the token for the joiner. Call it once.
func (s *Session) Seal(token string) []byte {
	return must(chacha20poly1305.New(s.derive(tokenKey))).Seal(nil, nonce, []byte(token), nil)
}

// Open decrypts what Seal has made.
func (s *Session) Open(sealed []byte) (token string, err error) {
	text, err := must(chacha20poly1305.New(s.derive(tokenKey))).Open(nil, nonce, sealed, nil)
	if err != nil {
		return "", ErrWrongCode
	}
	return string(text), nil
}
