package restic

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/crypto/poly1305" //nolint:staticcheck // the format prescribes Poly1305-AES
	"golang.org/x/crypto/scrypt"
)

// An id is the SHA-256 of a blob's plain content, or of a file as it is stored.
type id [sha256.Size]byte

func hash(data []byte) id { return sha256.Sum256(data) }

func (i id) String() string { return hex.EncodeToString(i[:]) }
func (i id) short() string  { return hex.EncodeToString(i[:4]) }

func (i id) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, i[:]), nil }

func (i *id) UnmarshalText(text []byte) error {
	if len(text) != 2*len(i) {
		return errors.New("an ID has 64 hexadecimal digits")
	}
	_, err := hex.Decode(i[:], text)
	return err
}

func parseID(s string) (i id, ok bool) {
	ok = i.UnmarshalText([]byte(s)) == nil && i.String() == s
	return i, ok
}

func random(n int) []byte {
	b := make([]byte, n)
	rand.Read(b)
	return b
}

// Whatever is encrypted is stored as IV, ciphertext, MAC.
const (
	ivSize   = aes.BlockSize
	overhead = ivSize + poly1305.TagSize
)

// A key encrypts with AES-256 in counter mode, and authenticates with Poly1305-AES.
type key struct {
	encrypt, mac cipher.Block
	r            [16]byte
}

// newKey takes 32 bytes to encrypt with, then 16 each of Poly1305-AES's k and r.
func newKey(secret []byte) *key {
	k := &key{r: [16]byte(secret[48:])}
	k.encrypt, _ = aes.NewCipher(secret[:32]) // fails only for a wrong length
	k.mac, _ = aes.NewCipher(secret[32:48])
	return k
}

func (k *key) macKey(iv []byte) *[32]byte {
	var once [32]byte
	copy(once[:], k.r[:])
	k.mac.Encrypt(once[16:], iv)
	return &once
}

// seal appends the encrypted plain to dst.
func (k *key) seal(dst, plain []byte) []byte {
	at := len(dst)
	dst = slices.Grow(dst, len(plain)+overhead)[:at+len(plain)+overhead]
	iv, text, tag := dst[at:at+ivSize], dst[at+ivSize:at+ivSize+len(plain)], dst[at+ivSize+len(plain):]
	rand.Read(iv)
	cipher.NewCTR(k.encrypt, iv).XORKeyStream(text, plain)
	poly1305.Sum((*[16]byte)(tag), text, k.macKey(iv))
	return dst
}

// open decrypts in place, if sealed is authentic.
func (k *key) open(sealed []byte) (plain []byte, ok bool) {
	if len(sealed) < overhead {
		return nil, false
	}
	end := len(sealed) - poly1305.TagSize
	iv, text := sealed[:ivSize], sealed[ivSize:end]
	if !poly1305.Verify((*[16]byte)(sealed[end:]), text, k.macKey(iv)) {
		return nil, false
	}
	cipher.NewCTR(k.encrypt, iv).XORKeyStream(text, text)
	return text, true
}

// A keyFile holds the master key, encrypted with a key made from a password.
type keyFile struct {
	Created  time.Time `json:"created"`
	Username string    `json:"username"`
	Hostname string    `json:"hostname"`
	KDF      string    `json:"kdf"`
	N        int       `json:"N"`
	R        int       `json:"r"`
	P        int       `json:"p"`
	Salt     []byte    `json:"salt"`
	Data     []byte    `json:"data"`
}

type masterKey struct {
	MAC struct {
		K []byte `json:"k"`
		R []byte `json:"r"`
	} `json:"mac"`
	Encrypt []byte `json:"encrypt"`
}

// The cost of a new key file: 16 MiB, five times over. Tests lower it.
var scryptN, scryptR, scryptP = 1 << 14, 8, 5

// Nothing vouches for a key file, so what it may cost is bounded. restic's own take up to 60 MiB.
const (
	maxScryptMemory = 128 << 20
	maxScryptWork   = 32 * maxScryptMemory
)

func newKeyFile(password string) (file []byte, master *key, err error) {
	f := keyFile{Created: time.Now().UTC(), Username: "holon", KDF: "scrypt", N: scryptN, R: scryptR, P: scryptP, Salt: random(64)}
	user, err := f.userKey(password)
	if err != nil {
		return nil, nil, err
	}
	secret := random(64)
	m := masterKey{Encrypt: secret[:32]}
	m.MAC.K, m.MAC.R = secret[32:48], secret[48:]
	plain, err := json.Marshal(m)
	if err != nil {
		return nil, nil, err
	}
	f.Data = user.seal(nil, plain)
	file, err = json.Marshal(f)
	return file, newKey(secret), err
}

func (f keyFile) userKey(password string) (*key, error) {
	memory := 128 * float64(f.N) * float64(f.R)
	if f.KDF != "scrypt" || f.N < 2 || f.R < 1 || f.R > 64 || f.P < 1 || f.P > 1024 || memory > maxScryptMemory || memory*float64(f.P) > maxScryptWork {
		return nil, fmt.Errorf("it asks for %.20q with N=%d, r=%d, p=%d", f.KDF, f.N, f.R, f.P)
	}
	secret, err := scrypt.Key([]byte(password), f.Salt, f.N, f.R, f.P, 64)
	if err != nil {
		return nil, err
	}
	return newKey(secret), nil
}

// openKeyFile returns the master key, ErrWrongPassword, or what is wrong with the file.
func openKeyFile(file []byte, password string) (*key, error) {
	var f keyFile
	if err := json.Unmarshal(file, &f); err != nil {
		return nil, err
	}
	user, err := f.userKey(password)
	if err != nil {
		return nil, err
	}
	plain, ok := user.open(f.Data)
	if !ok {
		return nil, ErrWrongPassword
	}
	var m masterKey
	if json.Unmarshal(plain, &m) != nil || len(m.Encrypt) != 32 || len(m.MAC.K) != 16 || len(m.MAC.R) != 16 {
		return nil, errors.New("it holds no master key")
	}
	return newKey(slices.Concat(m.Encrypt, m.MAC.K, m.MAC.R)), nil
}
