package libp2p

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"holon/p2p"
	"holon/p2p/p2ptest"
)

// large makes a mesh of any size behave like a large one.
func large(c *Config) { c.tune.smallMax = -1 }

// meetThroughFirst makes members that know only the address of the first, and waits until all are up.
func meetThroughFirst(t *testing.T, all []p2ptest.Fixture) {
	t.Helper()
	members := p2ptest.Members(all[0])
	for _, f := range all[1:] {
		members = append(members, p2p.Member{ID: f.ID()})
	}
	for _, f := range all {
		f.Mesh.SetMembers(members)
	}
	awaitAllUp(t, all...)
}

func TestALargeMeshAsksForAddresses(t *testing.T) {
	t.Parallel()
	all := startMany(t, 5, large)
	for _, f := range all {
		mesh(f).end.host.RemoveStreamHandler(hopProtocol) // over a circuit, they would tell each other
	}
	meetThroughFirst(t, all)
}

func TestALargeMeshUsesRelays(t *testing.T) {
	t.Parallel()
	natted := startMany(t, 2, func(c *Config) { large(c); hidden(c) })
	meetThroughFirst(t, append(startMany(t, 3, large), natted...))
	sendsTo(t, natted[0], natted[1])
}

func TestAPeerThatHangsUpIsDialledLessAndLess(t *testing.T) {
	t.Parallel()
	a, b := start(t, nil), start(t, nil)
	var handshakes atomic.Int32
	mesh(a).end.net.Notify(&network.NotifyBundle{DisconnectedF: func(network.Network, network.Conn) { handshakes.Add(1) }})
	a.Mesh.SetMembers(p2ptest.Members(b)) // b has not heard of a
	until(t, a, "its dials count as failed", func() bool {
		mesh(a).mu.Lock()
		defer mesh(a).mu.Unlock()
		return handshakes.Load() > 0 && mesh(a).peers[mesh(b).self].tries >= 4
	})
}

func TestThrottleFollowsHandshakes(t *testing.T) {
	var th throttle
	var now time.Time
	for _, c := range []struct{ took, pause, patience time.Duration }{
		{5 * time.Millisecond, 10 * time.Millisecond, patienceMin},
		{time.Second, 2 * time.Second, 4 * time.Second},
		{9 * time.Second, dialPatient, dialPatient},
		{5 * time.Millisecond, 10 * time.Millisecond, patienceMin},
	} {
		for range 20 {
			th.succeeded(now, c.took)
		}
		pause, patience := th.next.Sub(now).Round(time.Millisecond), th.patience().Round(time.Millisecond)
		if pause != c.pause || patience != c.patience {
			t.Errorf("%v: pause %v, patience %v", c, pause, patience)
		}
		if th.began(now, true); th.next.Sub(now) != patienceMin {
			t.Errorf("%v: a node without connections waits %v", c, th.next.Sub(now))
		}
	}
}

func TestALargeMeshFindsTheOnlyRelayAndKeepsIt(t *testing.T) {
	near, sought := neighbours{"a": {}, "b": {}, "c": {}, "gateway": {}}, []peer.ID{"far"}
	asked := func() (turns int) {
		for turn := range uint(len(near)) {
			if near.toAsk(sought, 1, turn)["gateway"] {
				turns++
			}
		}
		return turns
	}
	before := asked()
	near["gateway"].Offers = sought
	if after := asked(); before != 1 || after != len(near) {
		t.Errorf("asked in %d turns before its offer, and in %d after", before, after)
	}
}
