package pairing

import (
	"encoding/base32"
	"fmt"
	"strings"
	"unicode"
)

// Code is the secret that a person carries from the new machine to a member: 40 random bits.
type Code [5]byte

// crockford is Douglas Crockford's Base32, which leaves out the letters that look like digits.
var crockford = base32.NewEncoding("0123456789ABCDEFGHJKMNPQRSTVWXYZ").WithPadding(base32.NoPadding)

func (c Code) String() string {
	text := crockford.EncodeToString(c[:])
	return text[:4] + "-" + text[4:]
}

// ParseCode reads a code as a person types it: in either case, with or without the dash, with O for 0 and I or L for 1.
func ParseCode(text string) (Code, error) {
	plain := strings.Map(func(r rune) rune {
		switch {
		case r == 'O':
			return '0'
		case r == 'I' || r == 'L':
			return '1'
		case unicode.IsSpace(r) || unicode.Is(unicode.Dash, r):
			return -1
		}
		return r
	}, strings.ToUpper(text))
	b, err := crockford.DecodeString(plain)
	if err != nil || len(b) != len(Code{}) || crockford.EncodeToString(b) != plain {
		return Code{}, fmt.Errorf("%q is not a code: 'holon join' shows eight letters and digits, such as 7KQ2-M9XD", text)
	}
	return Code(b), nil
}
