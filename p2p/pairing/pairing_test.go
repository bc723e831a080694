package pairing

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"holon/testnet/golden"
)

var (
	code      = Code{0, 64, 3, 4, 5}
	applicant = Applicant{bytes.Repeat([]byte{7}, 32), "shop2"}
)

// The figures are the test vector for ristretto255 of draft-irtf-cfrg-cpace.
func TestTheVectorOfTheSpecification(t *testing.T) {
	side := func(scalar string) party {
		var random [64]byte
		copy(random[:], must(hex.DecodeString(scalar)))
		sid := must(hex.DecodeString("7e4b4791d6a8ef019b936c79fb7f2c57"))
		return newParty([]byte("Password"), []byte("oc\x0bB_responder\x0bA_initiator"), sid, random)
	}
	a := side("da3d23700a9e5699258aef94dc060dfda5ebb61f02a5ea77fad53f4ff0976d08")
	b := side("d2316b454718c35362d83d69df6320f38578ed5984651435e2949762d900b80d")
	const want = "4c5469a16b2364c4b944ebc1a79e51d1674ad47db26e8718154f59faebfaa52d" +
		"8346f30aa58377117eb20d527f2cbc5c76381f7fd372e89df8239f87f2e02ed1"
	key, err := a.sessionKey(b.share, lvCat(a.share, []byte("ADa"), b.share, []byte("ADb")))
	if err != nil || hex.EncodeToString(key) != want {
		t.Errorf("the key is %x, %v", key, err)
	}
	if _, err := a.sessionKey(make([]byte, shareSize), nil); err == nil {
		t.Error("the identity element is accepted as a share")
	}
}

// exchange runs both sides, passing each of the four messages through wire.
func exchange(typed Code, seed byte, wire func(step int, message []byte) []byte) (string, error) {
	j, offer := Offer(code, applicant, Seed{seed, 1})
	m, answer, err := Answer(typed, wire(0, offer), Seed{seed, 2})
	if err != nil {
		return "", err
	}
	joiner, proof, err := j.Verify(wire(1, answer))
	if err != nil {
		return "", err
	}
	member, err := m.Verify(wire(2, proof))
	if err != nil {
		return "", err
	}
	token, err := joiner.Open(wire(3, member.Seal("the token")))
	return fmt.Sprintf("%s (%x) gets %s", member.Name, member.Key, token), err
}

func recorded() (messages [4][]byte) {
	must(exchange(code, 0, func(step int, m []byte) []byte { messages[step] = m; return m }))
	return messages
}

// replacing is a wire that replaces one message.
func replacing(step int, with []byte) func(int, []byte) []byte {
	return func(at int, m []byte) []byte {
		if at == step {
			return with
		}
		return m
	}
}

func TestOnlyTheUntouchedExchangeSucceeds(t *testing.T) {
	if _, err := exchange(Code{9}, 0, replacing(-1, nil)); !errors.Is(err, ErrWrongCode) {
		t.Errorf("with another code: %v", err)
	}
	messages := recorded()
	if _, err := exchange(code, 0, replacing(2, messages[1][shareSize:])); err == nil {
		t.Error("the member takes its own proof for the joiner's")
	}
	for step, m := range messages {
		if _, err := exchange(code, 1, replacing(step, m)); err == nil {
			t.Errorf("message %d of another exchange is accepted", step)
		}
		for i := range m {
			changed := slices.Clone(m)
			changed[i] ^= 2
			for _, bad := range [][]byte{changed, m[:i]} {
				if _, err := exchange(code, 0, replacing(step, bad)); err == nil {
					t.Fatalf("message %d is accepted with byte %d changed or missing", step, i)
				}
			}
		}
	}
}

func TestCodesAsPeopleTypeThem(t *testing.T) {
	for _, text := range []string{code.String(), "0100-6105", "oloo6iO5", " 0100 – 6105\n"} {
		if got, err := ParseCode(text); got != code {
			t.Errorf("%q is %v, %v; want %v", text, got, err, code)
		}
	}
	for _, text := range []string{"", "0100-610", "0100-61055", "0100-610U"} {
		if got, err := ParseCode(text); err == nil {
			t.Errorf("%q is read as %v", text, got)
		}
	}
}

func TestGoldenFormats(t *testing.T) {
	golden.Check(t, golden.Format{
		Name: "pairing.v1", Text: true,
		Make: func(*testing.T) (text []byte) {
			for _, m := range recorded() {
				text = fmt.Appendf(text, "%x\n", m)
			}
			return text
		},
		Read: func(b []byte) (string, error) {
			return exchange(code, 0, func(step int, _ []byte) []byte { return must(hex.DecodeString(strings.Fields(string(b))[step])) })
		},
	})
}

func FuzzExchange(f *testing.F) {
	messages := recorded()
	for step, m := range messages {
		f.Add(uint8(step), m)
	}
	f.Fuzz(func(t *testing.T, step uint8, m []byte) {
		if _, err := exchange(code, 0, replacing(int(step%4), m)); (err == nil) != bytes.Equal(m, messages[step%4]) {
			t.Fatalf("message %d as %x: %v", step%4, m, err)
		}
	})
}
