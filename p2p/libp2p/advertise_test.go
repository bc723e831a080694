package libp2p

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"holon/p2p"
	"holon/p2p/p2ptest"
)

func TestParseAdvertised(t *testing.T) {
	for text, want := range map[string]string{
		"Shop.Example.org.":                "shop.example.org",
		"203.0.113.7":                      "203.0.113.7",
		"[2001:DB8::1]":                    "2001:db8::1",
		"::ffff:10.0.0.1":                  "10.0.0.1",
		"shop.example.org:7000":            "has a port",
		"[2001:db8::1]:7000":               "has a port",
		"https://shop.example.org":         "is not a DNS name",
		"203.0.113.256":                    "is not a DNS name",
		"a b":                              "is not a DNS name",
		"0.0.0.0":                          "is not an address",
		"127.0.0.1":                        "is not an address",
		"localhost":                        "is not a name",
		strings.Repeat("abc.", 32) + "org": "is longer",
	} {
		if got, err := ParseAdvertised(text); got != want && (err == nil || !strings.HasPrefix(err.Error(), want)) {
			t.Errorf("%q gives %q, %v; want %q", text, got, err, want)
		}
	}
}

// forwarded makes a mesh that others can dial at a name only. Its router is whatever the name resolves to.
func forwarded(c *Config) { hidden(c); c.Advertise = "shop.example" }

func resolving(lookup func(ctx context.Context) (string, error)) func(*Config) {
	return func(c *Config) {
		hidden(c)
		c.tune.lookup = func(ctx context.Context, _, _ string) ([]netip.Addr, error) {
			text, err := lookup(ctx)
			if err != nil {
				return nil, err
			}
			return []netip.Addr{netip.MustParseAddr(text)}, nil
		}
	}
}

func TestANameIsResolvedAgainUntilItWorks(t *testing.T) {
	t.Parallel()
	var asked atomic.Int32
	inside, outside := start(t, forwarded), start(t, resolving(func(context.Context) (string, error) {
		if asked.Add(1) == 1 {
			return "127.0.0.9", nil // the router's address of yesterday
		}
		return "127.0.0.1", nil
	}))
	introduce(t, inside, outside)
	sendsTo(t, outside, inside)
	if got := mesh(outside).Advertised(inside.ID()); got != "shop.example" {
		t.Errorf("it advertises %q", got)
	}
}

func TestADeadNameServerDoesNotHoldUpTheLAN(t *testing.T) {
	t.Parallel()
	var gaveUp atomic.Bool
	inside := start(t, func(c *Config) { c.Advertise = "shop.example" })
	beside := start(t, resolving(func(ctx context.Context) (string, error) {
		<-ctx.Done()
		gaveUp.Store(true)
		return "", ctx.Err()
	}))
	introduce(t, inside, beside)
	if gaveUp.Load() {
		t.Error("they met only after the lookup had ended")
	}
}

func TestOwnAddressesComeBeforeTheRouter(t *testing.T) {
	t.Parallel()
	router := netip.MustParseAddr("127.0.0.9")
	inside := start(t, func(c *Config) { c.Advertise = "shop.example" })
	beside := start(t, resolving(func(context.Context) (string, error) { return router.String(), nil }))
	m := mesh(beside)
	m.SetBlocked(func(p2p.PeerID) bool { return true }) // keeps the dialler from counting tries
	m.SetMembers(p2ptest.Members(inside, beside))
	r := m.remote(mesh(inside).self)
	until(t, beside, "the router is dialled", func() bool { return hasIP(r.dialAddrs(t.Context()), router) })
	for _, a := range m.rankAddrs(r.dialAddrs(t.Context())) {
		if late := a.Delay >= advertisedDelay; late != (ipOf(a.Addr) == router) {
			t.Errorf("%s is dialled after %v", a.Addr, a.Delay)
		}
	}
	for tries := range 2 * patientEvery {
		m.mu.Lock()
		r.tries, r.site.metAt = tries, netip.MustParseAddr("127.0.0.1")
		m.mu.Unlock()
		if got := hasIP(r.dialAddrs(t.Context()), router); got != ((tries+1)%patientEvery == 0) {
			t.Errorf("try %d of a neighbour includes its router: %t", tries+1, got)
		}
	}
}

func TestAdvertisedAddressesFitInAFullRecord(t *testing.T) {
	t.Parallel()
	host := strings.Repeat("a.", hostBytesMax/2-1) + "ab"
	f := start(t, func(c *Config) {
		c.Advertise = must(ParseAdvertised(host))
		c.tune.addrs = func() []string { return slices.Repeat([]string{"/ip4/127.0.0.9/tcp/1"}, recordAddrsMax) }
	})
	record := mesh(f).book.ownRecord()
	if _, err := record.verify(testCluster); err != nil || !slices.ContainsFunc(parseAddrs(record.Addrs), isAdvertised) {
		t.Errorf("%v: %v", record.Addrs, err)
	}
}

func TestHolePunchingReplacesTheRelay(t *testing.T) {
	t.Parallel()
	unlisted := func(c *Config) { hidden(c); c.tune.noPunch = false }
	a, b, relay := start(t, unlisted), start(t, unlisted), start(t, nil)
	introduce(t, a, b, relay)
	until(t, a, "only a direct connection is left", func() bool { return mesh(a).RemoteAddr(b.ID()).IsValid() && spliced(relay) == 0 })
	relay.Mesh.Close()
	sendsTo(t, a, b)
	sendsTo(t, b, a)
}

// freePort is free for TCP, and most likely for UDP.
func freePort() uint16 {
	l := must(net.Listen("tcp", ":0"))
	defer l.Close()
	return uint16(l.Addr().(*net.TCPAddr).Port)
}

func TestTheUsualPortGoesToOneNewNodeOfAHost(t *testing.T) {
	usual := freePort()
	run := func(dir string, port uint16) (p2ptest.Fixture, int) {
		f := start(t, func(c *Config) { c.Listen, c.Dir, c.tune.meshPort = nil, dir, port })
		ports := mesh(f).Ports()
		return f, len(slices.DeleteFunc(ports, func(p string) bool { return !strings.HasPrefix(p, fmt.Sprint(usual, "/")) }))
	}
	expect := func(who, dir string, want int) p2ptest.Fixture {
		t.Helper()
		f, got := run(dir, usual)
		if got != want {
			t.Errorf("%s has %v; want %d at port %d", who, mesh(f).Ports(), want, usual)
		}
		return f
	}
	oldDir, firstDir := t.TempDir(), t.TempDir()
	old, _ := run(oldDir, freePort())
	old.Mesh.Close()
	expect("an existing node", oldDir, 0)
	first := expect("a new node", firstDir, 2)
	expect("a second new node", t.TempDir(), 0)
	first.Mesh.Close()
	third := expect("a node that starts while the first is down", t.TempDir(), 2)
	expect("the first, beside that one", firstDir, 0).Mesh.Close()
	third.Mesh.Close()
	expect("the first, when its port is free again", firstDir, 2)
}

func TestADoorPortThatIsTakenStopsTheStart(t *testing.T) {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	defer l.Close()
	cfg := Config{Key: newKey(t), Cluster: testCluster, Listen: loopback, DoorPort: uint16(l.Addr().(*net.TCPAddr).Port)}
	if _, err := New(t.Context(), cfg, p2ptest.NewRecorder()); err == nil || !strings.Contains(err.Error(), "--door-port") {
		t.Errorf("the start gives %v", err)
	}
}
