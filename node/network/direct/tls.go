package direct

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"math/big"
	"net"
)

// protocol is what is spoken inside: a request of package trunk, then the client's bytes.
const protocol = "holon/service/1"

// certificate only wraps a key, as TLS wants it.
func certificate(seed [32]byte) (tls.Certificate, error) {
	key, template := ed25519.NewKeyFromSeed(seed[:]), &x509.Certificate{SerialNumber: big.NewInt(1)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, err
}

// pinned is for either side of a connection whose other side has to prove a known key.
func pinned(own tls.Certificate, known func(key [32]byte) bool) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{protocol}, CurvePreferences: []tls.CurveID{tls.X25519},
		Certificates: []tls.Certificate{own}, ClientAuth: tls.RequireAnyClientCert, SessionTicketsDisabled: true,
		InsecureSkipVerify: true, // of chains, names and dates, which there are none of
		VerifyConnection: func(s tls.ConnectionState) error {
			if key, ok := s.PeerCertificates[0].PublicKey.(ed25519.PublicKey); !ok || !known([32]byte(key)) {
				return errors.New("the other side does not have the key of that node")
			}
			return nil
		},
	}
}

type conn struct{ *tls.Conn }

// Reset ends a connection so that the other side does not take what it has for a whole answer.
func (c conn) Reset() error {
	if tcp, ok := c.NetConn().(*net.TCPConn); ok {
		_ = tcp.SetLinger(0)
	}
	return c.NetConn().Close()
}
