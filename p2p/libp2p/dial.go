package libp2p

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"holon/p2p"
	"holon/p2p/hostaddr"
)

const (
	diallingMax   = 16                     // at once
	headStart     = 250 * time.Millisecond // the lower peer ID dials first, so that rarely both do
	backoffMin    = 200 * time.Millisecond
	backoffLong   = 10 * time.Second // while a relay serves, and in clusters that are not dialled whole
	dialQuick     = 2 * time.Second
	dialPatient   = 10 * time.Second // every patientEvery-th try, for links with a long round trip
	patientEvery  = 4
	maintainEvery = time.Second
	duplicateAge  = 3 * time.Second // before a second connection is pruned
	// saveAtOnceMax is up to how many peers the book is written as soon as one is
	// learned: five nodes whose power was cut within a second of their first meeting
	// never found each other again. Larger books are written once a second.
	saveAtOnceMax = smallMax
	addrTTL       = time.Minute // of addresses in libp2p's own store, which forgets

	// connectionsMax is when connections that were dialled for one errand are
	// closed: beyond what this node and the others keep standing with it.
	connectionsMax = 2 * p2p.PeersDialledMax
)

// admit makes a peer a member, and reports whether that or the hints of where it may be are news. Under m.mu.
func (r *remote) admit(hints []ma.Multiaddr) bool {
	if r.member && slices.EqualFunc(hints, r.hints, ma.Multiaddr.Equal) {
		return false
	}
	if !r.member && r.isConnected() { // the gate let it in before it was known here, and no other connection will follow
		r.met()
	}
	r.member, r.hints = true, hints
	r.soon()
	return true
}

// soon lets the dialler try at once: there is news of the peer or the network.
// Under m.mu.
func (r *remote) soon() {
	r.tries = 0
	r.punching.pause, r.punching.next = 0, time.Time{}
	r.next = time.Now()
	if r.m.self > r.id {
		r.next = r.next.Add(r.m.timing().headStart)
	}
}

// wake lets the dialler look.
func (m *Mesh) wake() {
	select {
	case m.kick <- struct{}{}:
	default:
	}
}

// chooseStanding picks the members to stay connected with: all, or the
// p2p.PeersDialledMax that come first in an order of this node's own, so that
// the graph of a large cluster is random and hangs together. Under m.mu.
func (m *Mesh) chooseStanding() {
	var ids []peer.ID
	for id, r := range m.peers {
		r.standing = false
		if r.member {
			ids = append(ids, id)
		}
	}
	if len(ids) > p2p.PeersDialledMax {
		slices.SortFunc(ids, func(a, b peer.ID) int { return cmp.Compare(rank(m.self, a), rank(m.self, b)) })
		ids = ids[:p2p.PeersDialledMax]
	}
	for _, id := range ids {
		m.peers[id].standing = true
	}
}

// rank is a random number that is always the same for two peers.
func rank(a, b peer.ID) uint64 {
	h := sha256.Sum256([]byte(a + b))
	return binary.BigEndian.Uint64(h[:])
}

// dialler keeps the standing connections. It also looks after what is done now
// and then: own addresses, the book, second connections.
func (m *Mesh) dialler() {
	maintain := time.NewTicker(maintainEvery)
	defer maintain.Stop()
	looked, changes := time.Now(), hostaddr.Watch()
	defer changes.Close()
	timer := time.NewTimer(0)
	defer timer.Stop()
	var waiting map[network.Conn]unanswered
	for {
		select {
		case <-m.ctx.Done():
			return
		case <-maintain.C:
			waiting = m.closeUnanswered(waiting)
			if time.Since(looked) >= m.cfg.tune.addrPoll {
				looked = time.Now()
				if changes.Any() || m.cfg.tune.addrs != nil {
					m.lookAround()
				}
			}
			if len(m.end.net.Conns()) > len(m.end.net.Peers()) {
				m.lookForClones()
				m.pruneDuplicates()
			}
			m.pruneExcess(connectionsMax)
			m.saveBook()
		case <-timer.C:
		case <-m.kick:
			if m.book.size() <= saveAtOnceMax {
				m.saveBook()
			}
		}
		timer.Reset(m.dialDue())
	}
}

// saveBook writes what changed in the book, if anything did.
func (m *Mesh) saveBook() {
	if err := m.book.save(); err != nil {
		m.log.Warn("cannot save known peers", "error", err)
	}
}

// dialDue starts every dial that is due and says when to look again.
func (m *Mesh) dialDue() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	now, wait, busy := time.Now(), time.Hour, 0
	throttled := !m.pace().chatty
	if throttled && now.Before(m.throttle.next) {
		return m.throttle.next.Sub(now)
	}
	var due []*remote
	for _, r := range m.peers {
		switch {
		case r.dialling:
			busy++
		case !r.member || !(r.standing || r.wanted) || !m.gate.admits(r.id):
		case r.isDirect():
			r.wanted = false
		case r.next.After(now):
			wait = min(wait, r.next.Sub(now))
		case len(r.hints)+len(m.seen[r.id]) == 0 && !m.book.knows(r.id): // news of an address calls soon
			r.tries, r.next, r.detour.until = r.tries+1, now.Add(backoffLong), now.Add(seekTime)
			m.wakeRelays()
		default:
			due = append(due, r)
		}
	}
	// The dead must not hold up the others. The end of a dial wakes the dialler for the rest.
	slices.SortStableFunc(due, func(a, b *remote) int { return min(a.tries, 1) - min(b.tries, 1) })
	m.untried = throttled && len(due) > 1 && due[1].tries == 0
	for _, r := range due[:min(len(due), diallingMax-busy)] {
		r.dialling = m.spawnLocked(r.dialOnce)
		if throttled {
			m.throttle.began(now, len(m.end.net.Peers()) == 0)
			return m.throttle.next.Sub(now)
		}
	}
	return wait
}

// dialOnce is one attempt of the dialler.
func (r *remote) dialOnce() {
	m := r.m
	m.mu.Lock()
	tries, usual := r.tries, m.timing().dial
	if !m.pace().chatty {
		usual = max(usual, m.throttle.timeout())
	}
	m.mu.Unlock()
	timeout := usual
	if tries%patientEvery == patientEvery-1 {
		timeout = m.timing().dialMax
	}
	ctx, cancel := context.WithTimeout(m.ctx, timeout)
	defer cancel()
	began := time.Now()
	err := r.connect(ctx)
	took := time.Since(began)
	if err != nil {
		m.log.Debug("dial failed", "peer", r.name, "try", tries+1, "error", err)
	}
	r.punchIfDue()
	m.mu.Lock()
	r.dialling = false
	if conns := m.directConns(r.id); err == nil {
		if took > usual/2 && len(conns) > 0 && isTCP(conns[0].RemoteMultiaddr()) {
			took -= usual / 2 // a firewall that drops UDP is no overload
		}
		m.throttle.succeeded(time.Now(), took)
	}
	if r.tries == tries { // no news meanwhile
		r.tries++
		r.next = time.Now().Add(backoff(r.tries, r.backoffMax()))
	}
	if err != nil && !r.isDirect() {
		r.detour.until = time.Now().Add(seekTime)
		m.wakeRelays()
	}
	if err != nil && !r.standing && !r.out.waiting() {
		r.wanted = false
	}
	m.mu.Unlock()
	m.wake()
}

// backoffMax is the longest pause between two direct dials. Under m.mu.
func (r *remote) backoffMax() time.Duration {
	if r.m.gate.size() > p2p.PeersDialledMax || r.isConnected() && !r.isDirect() {
		return backoffLong
	}
	return max(r.m.pace().backoff, r.m.timing().backoff)
}

// backoff doubles from backoffMin, with a jitter of a quarter either way.
func backoff(tries int, most time.Duration) time.Duration {
	d := min(backoffMin<<min(tries-1, 10), most)
	return d*3/4 + rand.N(d/2)
}

// connect dials wherever the peer may be.
func (r *remote) connect(ctx context.Context) error {
	m, addrs := r.m, r.dialAddrs(ctx)
	// libp2p has a back-off and a memory of its own: neither should be in the way.
	m.end.store.ClearAddrs(r.id)
	m.end.store.AddAddrs(r.id, addrs, addrTTL)
	m.end.net.Backoff().Clear(r.id)
	if r.isConnected() && !r.isDirect() {
		return m.dialPastRelay(ctx, r.id)
	}
	_, err := m.end.net.DialPeer(ctx, r.id)
	return err
}

// forcedLinger is how long a dial past a relay goes on when it is no longer wanted.
const forcedLinger = 500 * time.Millisecond

// dialPastRelay dials a peer although there is a connection. libp2p v0.51 panics if the swarm is closed while it picks the
// addresses for that, in a goroutine that a cancelled dial leaves behind. So the dial lingers, and Close waits for it.
func (m *Mesh) dialPastRelay(ctx context.Context, id peer.ID) error {
	m.forcing.RLock()
	defer m.forcing.RUnlock()
	if err := m.ctx.Err(); err != nil {
		return err
	}
	lingering, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	for _, end := range []context.Context{ctx, m.ctx} {
		defer context.AfterFunc(end, func() { time.AfterFunc(forcedLinger, cancel) })()
	}
	_, err := m.end.net.DialPeer(network.WithForceDirectDial(lingering, "a relay is second best"), id)
	return err
}

// lookAround notices that this node's addresses changed: it tells the others,
// and dials again whoever was out of reach.
func (m *Mesh) lookAround() {
	changed, err := m.refreshOwn()
	if err != nil {
		m.log.Warn("cannot sign own addresses", "error", err)
	}
	if !changed {
		return
	}
	m.log.Info("own addresses changed", "addresses", m.book.ownRecord().Addrs)
	m.tellAll(m.self, "")
	m.announce()
	m.mu.Lock()
	for _, r := range m.peers {
		r.soon()
	}
	m.mu.Unlock()
}

// pruneDuplicates closes all but one connection to a peer. Only the lower peer
// ID does so, and it keeps its oldest own one, one on the LAN before one through a router, and that before any circuit;
// a connection that carries streams of the owner, or circuits, stays until they end, and for duplicateAge more: their last
// bytes may still be on the way, and closing would drop those.
func (m *Mesh) pruneDuplicates() {
	before := m.lastUsed
	m.lastUsed = map[network.Conn]time.Time{}
	for _, id := range m.end.net.Peers() {
		conns := m.end.net.ConnsToPeer(id)
		if len(conns) < 2 || m.self > id {
			continue
		}
		slices.SortStableFunc(conns, func(a, b network.Conn) int {
			return cmp.Or(m.keepRank(a)-m.keepRank(b), a.Stat().Opened.Compare(b.Stat().Opened))
		})
		for _, c := range conns[1:] {
			if m.lastUsed[c] = before[c]; before[c].IsZero() || carriesStreams(c) {
				m.lastUsed[c] = time.Now()
			}
			if time.Since(m.lastUsed[c]) > duplicateAge {
				c.Close()
			}
		}
	}
}

// keepRank is lower for the connection that is better to keep.
func (m *Mesh) keepRank(c network.Conn) (rank int) {
	switch {
	case isRelayed(c):
		return 4
	case !m.atOwnAddress(c):
		rank = 2
	}
	if !dialledHere(c) {
		rank++
	}
	return rank
}

// pruneExcess closes the oldest connections that this node dialled for an errand
// which is over, until no more than most are left.
func (m *Mesh) pruneExcess(most int) {
	conns := m.end.net.Conns()
	excess := len(conns) - most
	if excess <= 0 {
		return
	}
	slices.SortFunc(conns, func(a, b network.Conn) int { return a.Stat().Opened.Compare(b.Stat().Opened) })
	for _, c := range conns {
		if excess > 0 && dialledHere(c) && m.isIdleErrand(c) {
			excess--
			c.Close()
		}
	}
}

func (m *Mesh) isIdleErrand(c network.Conn) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	r := m.peers[c.RemotePeer()]
	return r != nil && !r.standing && !r.wanted && !r.out.waiting() && !carriesStreams(c)
}

func carriesStreams(c network.Conn) bool {
	return slices.ContainsFunc(c.GetStreams(), func(s network.Stream) bool {
		return strings.HasPrefix(string(s.Protocol()), streamPrefix) || s.Protocol() == hopProtocol || s.Protocol() == stopProtocol
	})
}
