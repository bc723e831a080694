package libp2p

import (
	"bytes"
	"context"
	"crypto/rand"
	"io"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"holon/p2p"
	"holon/p2p/p2ptest"
)

// hidden keeps the addresses of a mesh from others: it dials, and cannot be dialled, not through a hole either.
func hidden(c *Config) { c.tune.addrs, c.tune.noPunch = func() []string { return nil }, true }

// behindNAT makes two members that reach each other only through one of some relays.
func behindNAT(t *testing.T, count int) (a, b p2ptest.Fixture, relays []p2ptest.Fixture) {
	t.Helper()
	a, b, relays = start(t, hidden), start(t, hidden), startMany(t, count, nil)
	b.Mesh.Handle("echo", func(_ context.Context, _ p2p.PeerID, s p2p.Stream) {
		defer s.Close()
		_, _ = io.Copy(s, s)
	})
	introduce(t, append([]p2ptest.Fixture{a, b}, relays...)...)
	until(t, a, "one circuit is left", func() bool { return len(connsOf(a, b)) == 1 && spliced(relays...) == 1 })
	return a, b, relays
}

func until(t *testing.T, f p2ptest.Fixture, what string, cond func() bool) {
	t.Helper()
	f.Events.AwaitRetry(t, what, cond, func() {})
}

func connsOf(a, b p2ptest.Fixture) []network.Conn { return mesh(a).end.net.ConnsToPeer(mesh(b).self) }

func spliced(relays ...p2ptest.Fixture) (n int) {
	for _, f := range relays {
		mesh(f).mu.Lock()
		n += mesh(f).spliced
		mesh(f).mu.Unlock()
	}
	return n
}

func sendsTo(t *testing.T, from, to p2ptest.Fixture) {
	t.Helper()
	frame := []byte(rand.Text())
	to.Events.AwaitRetry(t, "a frame arrives", func() bool {
		return slices.ContainsFunc(to.Events.Frames(from.ID()), func(f []byte) bool { return bytes.Equal(f, frame) })
	}, func() { from.Mesh.Send(to.ID(), frame) })
}

// echoes sends more than any window holds, and closes the stream.
func echoes(t *testing.T, s p2p.Stream) {
	t.Helper()
	defer s.Close()
	sent := make([]byte, 2*streamWindow)
	_, _ = rand.Read(sent)
	go func() { _, _ = s.Write(sent); _ = s.CloseWrite() }()
	if got, err := io.ReadAll(s); err != nil || !bytes.Equal(got, sent) {
		t.Fatalf("%d of %d bytes came back: %v", len(got), len(sent), err)
	}
}

func TestRelayCarriesFramesAndStreams(t *testing.T) {
	t.Parallel()
	a, b, relays := behindNAT(t, 2)
	sendsTo(t, a, b)
	sendsTo(t, b, a)
	echoes(t, must(a.Mesh.Open(t.Context(), b.ID(), "echo")))
	if at := mesh(a).RemoteAddr(b.ID()); at.IsValid() {
		t.Errorf("a relayed member is at %s", at)
	}
	if dialledHere(connsOf(a, b)[0]) == dialledHere(connsOf(b, a)[0]) {
		t.Error("the ends disagree on who dialled")
	}

	relays[slices.IndexFunc(relays, func(f p2ptest.Fixture) bool { return spliced(f) > 0 })].Mesh.Close()
	sendsTo(t, a, b)
	echoes(t, must(a.Mesh.Open(t.Context(), b.ID(), "echo")))
}

func TestRelayYieldsToADirectConnection(t *testing.T) {
	t.Parallel()
	a, b, relays := behindNAT(t, 1)
	open, downs := must(a.Mesh.Open(t.Context(), b.ID(), "echo")), a.Events.Downs(b.ID())
	a.Mesh.SetMembers(append(p2ptest.Members(relays...), p2p.Member{ID: b.ID(), Addrs: listenAddrs(mesh(b).end)}))
	fromA := mesh(b).remote(mesh(a).self)
	until(t, b, "frames come directly", func() bool {
		a.Mesh.Send(b.ID(), []byte("hello"))
		mesh(b).mu.Lock()
		defer mesh(b).mu.Unlock()
		return fromA.reader != nil && !isRelayed(fromA.reader.s.Conn())
	})
	echoes(t, open)
	until(t, a, "the circuit is closed", func() bool { return spliced(relays...) == 0 })
	if a.Events.Downs(b.ID()) != downs || a.Events.Double()+b.Events.Double() != "" {
		t.Error("the change of path was reported as a loss or a clone")
	}
}

func TestRelayIsNotAskedForTheDead(t *testing.T) {
	t.Parallel()
	a, b, relays := behindNAT(t, 1)
	b.Mesh.Close()
	a.Events.AwaitDown(t, b.ID())
	relay, dead := mesh(a).remote(mesh(relays[0]).self), mesh(a).remote(mesh(b).self)
	until(t, a, "the offer is withdrawn", func() bool {
		mesh(a).mu.Lock()
		defer mesh(a).mu.Unlock()
		return relay.note != nil && len(relay.note.Offers) == 0 && !dead.detour.dialling
	})
	var asked atomic.Int32
	mesh(relays[0]).end.host.SetStreamHandler(hopProtocol, func(s network.Stream) { asked.Add(1); s.Reset() })
	time.Sleep(2 * maintainEvery)
	if n, left := asked.Load(), spliced(relays...); n > 0 || left > 0 {
		t.Errorf("the relay was asked %d times and has %d circuits", n, left)
	}
}

// The relay serves both, and only one end shuts the other out.
func TestRelayDoesNotBypassTheGate(t *testing.T) {
	t.Parallel()
	for name, shutOut := range map[string]func(a, b, relay p2ptest.Fixture){
		"blocked":   func(a, b, _ p2ptest.Fixture) { mesh(b).SetBlocked(func(id p2p.PeerID) bool { return id == a.ID() }) },
		"no member": func(_, b, relay p2ptest.Fixture) { b.Mesh.SetMembers(p2ptest.Members(relay)) },
	} {
		t.Run(name, func(t *testing.T) {
			a, b, relays := behindNAT(t, 1)
			shutOut(a, b, relays[0])
			a.Events.AwaitDown(t, b.ID())
			_ = mesh(a).dialCircuit(mesh(relays[0]).self, mesh(b).self) // the dialler's handshake ends before the gate decides
			until(t, a, "the circuit is closed", func() bool { return spliced(relays...) == 0 })
			if _, err := a.Mesh.Open(t.Context(), b.ID(), "echo"); err == nil {
				t.Error("a stream was opened")
			}
		})
	}
}

func TestRelayCannotPoseAsTheTarget(t *testing.T) {
	t.Parallel()
	a, b, relays := behindNAT(t, 1)
	relay := mesh(relays[0])
	relay.end.host.SetStreamHandler(hopProtocol, func(s network.Stream) {
		_, _ = io.CopyN(io.Discard, s, peerIDSize)
		relay.serveStop(s)
	})
	if mesh(a).dialCircuit(relay.self, mesh(b).self) == nil {
		t.Error("the relay was taken for the target")
	}
}

func TestRelayIsBounded(t *testing.T) {
	t.Parallel()
	a, b, relays := behindNAT(t, 1)
	if mesh(a).dialCircuit(mesh(b).self, mesh(relays[0]).self) == nil {
		t.Error("a circuit runs through a circuit")
	}
	mesh(b).end.host.SetStreamHandler(stopProtocol, func(s network.Stream) { _, _ = s.Write([]byte{1}) })
	for range circuitsPerPeerMax + 5 {
		s := must(mesh(a).openStream(t.Context(), mesh(relays[0]).self, hopProtocol))
		_, _ = s.Write([]byte(mesh(b).self))
		_, _ = s.Read(make([]byte, 1)) // until it is spliced or refused
	}
	if n := spliced(relays...); n != circuitsPerPeerMax {
		t.Errorf("%d circuits, want %d", n, circuitsPerPeerMax)
	}
	sendsTo(t, a, b)
}

func TestRelayChoice(t *testing.T) {
	near := neighbours{"a": {Seeks: []peer.ID{"b", "dead"}, Offers: []peer.ID{"x", "y"}}, "b": {Offers: []peer.ID{"x"}}}
	for name, c := range map[string]struct{ got, want []peer.ID }{
		"only neighbours are offered":  {near.offersTo("a"), []peer.ID{"b"}},
		"another relay comes first":    {near.relaysTo("x", "a"), []peer.ID{"b"}},
		"the only relay is used again": {near.relaysTo("y", "a"), []peer.ID{"a"}},
		"no offer, no relay":           {near.relaysTo("dead", ""), nil},
	} {
		if !slices.Equal(c.got, c.want) {
			t.Errorf("%s: %v, want %v", name, c.got, c.want)
		}
	}
}
