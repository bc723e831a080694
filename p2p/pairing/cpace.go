package pairing

// CPace with ristretto255 and SHA-512, in the initiator-responder setting of draft-irtf-cfrg-cpace, whose names these are.

import (
	"crypto/sha512"
	"encoding/binary"

	"github.com/gtank/ristretto255"
)

const dsi = "CPaceRistretto255"

// lvCat joins fields, each after its length.
func lvCat(fields ...[]byte) (b []byte) {
	for _, f := range fields {
		b = append(binary.AppendUvarint(b, uint64(len(f))), f...)
	}
	return b
}

// party is one side of a Diffie-Hellman exchange whose generator is a hash of the password.
type party struct {
	sid    []byte
	scalar *ristretto255.Scalar
	share  []byte // public
}

func newParty(password, channel, sid []byte, random [64]byte) party {
	padding := make([]byte, max(0, sha512.BlockSize-1-len(lvCat([]byte(dsi), password))))
	hash := sha512.Sum512(lvCat([]byte(dsi), password, padding, channel, sid))
	generator := must(ristretto255.NewIdentityElement().SetUniformBytes(hash[:]))
	scalar := must(ristretto255.NewScalar().SetUniformBytes(random[:]))
	return party{sid, scalar, generator.ScalarMult(scalar, generator).Bytes()}
}

// sessionKey is the ISK. It refuses the identity element, which would give the same key for every password.
func (p party) sessionKey(otherShare, transcript []byte) ([]byte, error) {
	k, err := ristretto255.NewIdentityElement().SetCanonicalBytes(otherShare)
	if err != nil || k.ScalarMult(p.scalar, k).Equal(ristretto255.NewIdentityElement()) == 1 {
		return nil, ErrMalformed
	}
	isk := sha512.Sum512(append(lvCat([]byte(dsi+"_ISK"), p.sid, k.Bytes()), transcript...))
	return isk[:], nil
}

// must is for calls that fail only on a wrong length, where the length is a constant.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
