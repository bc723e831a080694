package direct

import (
	"context"
	"crypto/ed25519"
	"errors"
	"io"
	"net"
	"net/netip"
	"testing"

	"holon/node/internal/lib/pinned"
	"holon/node/network"
)

// echoing is a host with a key, and what others are told of it.
func echoing(t *testing.T, name string) (*Host, network.Peer) {
	return serving(t, name, func(_ context.Context, c net.Conn) { io.Copy(c, c) })
}

func serving(t *testing.T, name string, serve func(context.Context, net.Conn)) (*Host, network.Peer) {
	seed := [32]byte{name[0]}
	h, err := Listen(0, seed, serve)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(h.Close)
	return h, network.Peer{
		Node: name, Address: netip.MustParseAddr("127.0.0.1"), Port: h.listener.Addr().(*net.TCPAddr).AddrPort().Port(),
		Keys: network.Keys{TLS: [32]byte(ed25519.NewKeyFromSeed(seed[:]).Public().(ed25519.PublicKey))},
	}
}

func echoes(c net.Conn) error {
	c.Write([]byte{1})
	_, err := c.Read([]byte{0})
	return err
}

// call does not wait until the peer is known to answer.
func call(t *testing.T, from *Host, to network.Peer) (net.Conn, error) {
	c, err := from.dial(t.Context(), &peer{key: to.Keys.TLS, address: to.Endpoint().String()})
	if errors.Is(err, context.DeadlineExceeded) { // a busy machine
		return call(t, from, to)
	}
	if err != nil {
		return nil, err
	}
	t.Cleanup(func() { c.Close() })
	return c, echoes(c)
}

func TestOnlyMembersTalk(t *testing.T) {
	a, toA := echoing(t, "a")
	b, toB := echoing(t, "b")
	stranger, toStranger := echoing(t, "s")
	b.Follow([]network.Peer{toA})
	stranger.Follow([]network.Peer{toA})
	open, err := call(t, a, toB)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := call(t, stranger, toB); err == nil {
		t.Error("a stranger is served")
	}
	toStranger.Keys = toB.Keys
	if _, err := call(t, a, toStranger); err == nil {
		t.Error("whoever has the address of a member passes for it")
	}
	toA.Address = netip.MustParseAddr("127.0.0.2")
	if b.Follow([]network.Peer{toA}); echoes(open) != nil {
		t.Error("a member with another address loses its connections")
	}
	b.Follow(nil)
	if _, err := open.Read([]byte{0}); err == nil {
		t.Error("an evicted member keeps its connections")
	}
}

func TestNobodyWaitsForAClosedPort(t *testing.T) {
	a, _ := echoing(t, "a")
	b, toB := echoing(t, "b")
	b.Close()
	a.Follow([]network.Peer{toB})
	if _, err := a.Dial(t.Context(), "b"); err == nil || a.Answers("b") {
		t.Errorf("it is taken to answer: %v", err)
	}
}

func TestAStrangerCannotKeepMembersOut(t *testing.T) {
	a, toA := echoing(t, "a")
	b, toB := echoing(t, "b")
	b.Follow([]network.Peer{toA})
	stranger := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}}
	for range pinned.HandshakesMax + 10 {
		c, err := stranger.Dial("tcp", toB.Endpoint().String())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
	}
	if _, err := call(t, a, toB); err != nil {
		t.Error(err)
	}
}
