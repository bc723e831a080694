// Package pinned is TLS between processes that know each other by their keys alone, so that no clock has to be right.
package pinned

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"math/big"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"holon/runtime/share"
)

// HandshakeTimeout is for those who have not shown a key yet.
const HandshakeTimeout = 5 * time.Second

const (
	HandshakesMax     = 512         // shared among the callers' addresses
	handshakePatience = time.Second // until one may have to make room
	acceptPause       = 100 * time.Millisecond
)

// Key is the public key of a seed.
func Key(seed [32]byte) [32]byte {
	return [32]byte(ed25519.NewKeyFromSeed(seed[:]).Public().(ed25519.PublicKey))
}

// Certificate only wraps a key, as TLS wants it.
func Certificate(seed [32]byte) (tls.Certificate, error) {
	key, template := ed25519.NewKeyFromSeed(seed[:]), &x509.Certificate{SerialNumber: big.NewInt(1)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, err
}

// Config is for either side of a connection whose other side has to prove a known key.
func Config(protocol string, own tls.Certificate, known func(key [32]byte) bool) *tls.Config {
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

// Accept returns when a TCP listener is closed. It gives each connection to serve, in a goroutine of running, and closes it afterwards.
// serve calls shaken when the handshake is over; until then the connection may have to make room for that of another address.
func Accept(l net.Listener, connsMax int64, running *sync.WaitGroup, serve func(raw net.Conn, shaken func())) {
	var conns atomic.Int64
	handshakes := &share.Table[struct{}, netip.Addr]{Max: HandshakesMax, PerService: HandshakesMax}
	for {
		raw, err := l.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			time.Sleep(acceptPause) // out of descriptors, most likely
			continue
		case conns.Load() >= connsMax:
			_ = raw.Close()
			continue
		}
		came := time.Now()
		shaken, _ := handshakes.Take(struct{}{}, raw.RemoteAddr().(*net.TCPAddr).AddrPort().Addr(), share.Guest{
			Idle: func() time.Duration { return time.Since(came) }, Patience: handshakePatience, Evict: func() { _ = raw.SetDeadline(came) },
		})
		if shaken == nil {
			_ = raw.Close()
			continue
		}
		conns.Add(1)
		running.Go(func() {
			defer conns.Add(-1)
			defer raw.Close()
			serve(raw, shaken)
		})
	}
}
