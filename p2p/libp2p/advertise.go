package libp2p

// A member behind a port forward or a 1:1 NAT advertises the name or address of its router. It adds that to its record and its
// tokens as /dns/HOST with the ports of its listeners. An IP address is written that way too: it tells others that this is the way
// round, to be tried after the direct addresses, and earlier versions can dial it all the same.
//
// libp2p would resolve a name before it dials anything, so a site that has lost its name server would lose its LAN as well.
// Names are therefore resolved here, beside the dial.

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"holon/p2p"
)

const (
	hostBytesMax    = 128                    // so that an address stays within recordAddrBytes
	advertisedMax   = 4                      // addresses in a record, and IP addresses of a name
	lookupEvery     = 5 * time.Second        // at most, and only while the member is being dialled
	lookupTimeout   = 15 * time.Second       // lets the resolver get to the second name server
	lookupWait      = 250 * time.Millisecond // of a dial, for the answer
	advertisedDelay = 250 * time.Millisecond // the head start of a member's own addresses
)

// hostName does not match a mistyped IP address, because its last label starts with a letter.
var hostName = regexp.MustCompile(`^([a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?\.)*[a-z]([-a-z0-9]{0,61}[a-z0-9])?$`)

// ParseAdvertised checks a value for Config.Advertise and returns its usual spelling.
func ParseAdvertised(text string) (string, error) {
	host := strings.TrimSuffix(strings.ToLower(text), ".")
	if ip, err := netip.ParseAddr(strings.Trim(host, "[]")); err == nil {
		if ip = ip.Unmap(); !ip.IsGlobalUnicast() || ip.Zone() != "" {
			return "", errors.New("is not an address that another site can reach")
		}
		return ip.String(), nil
	}
	switch _, _, err := net.SplitHostPort(host); {
	case err == nil && !strings.Contains(host, "/"):
		return "", errors.New("has a port: give only the name or address, and have the router forward each port to the same number")
	case !hostName.MatchString(host):
		return "", errors.New("is not a DNS name or an IP address, such as shop.example.org or 203.0.113.7")
	case host == "localhost":
		return "", errors.New("is not a name that another site can reach")
	case len(host) > hostBytesMax:
		return "", fmt.Errorf("is longer than %d characters", hostBytesMax)
	}
	return host, nil
}

// withAdvertised appends the advertised addresses of an endpoint to its own, of which the last make room if need be.
func (m *Mesh) withAdvertised(own []string, e *endpoint) []string {
	if m.cfg.Advertise == "" {
		return own
	}
	var more []string
	for _, a := range e.sockets() {
		more = append(more, "/dns/"+m.cfg.Advertise+a[1:].String())
	}
	slices.Sort(more)
	more = slices.Compact(more)
	more = more[:min(len(more), advertisedMax)]
	return slices.Concat(own[:min(len(own), recordAddrsMax-len(more))], more)
}

func isAdvertised(a ma.Multiaddr) bool { return len(a) > 0 && a[0].Code() == ma.P_DNS }

// Advertised is the name or address that a member, or this node, advertises; empty if it has none, or has not been heard of.
func (m *Mesh) Advertised(member p2p.PeerID) string {
	if member == m.name {
		return m.cfg.Advertise
	}
	if r := m.remoteNamed(member); r != nil {
		if addrs := r.advertised(); len(addrs) > 0 {
			return addrs[0][0].Value()
		}
	}
	return ""
}

// advertised are the addresses that the member advertises. Its record overrules hints, which are never updated.
func (r *remote) advertised() []ma.Multiaddr {
	addrs := r.m.book.addrs(r.id)
	if len(addrs) == 0 {
		r.m.mu.Lock()
		addrs = r.hints
		r.m.mu.Unlock()
	}
	return ma.FilterAddrs(addrs, isAdvertised)
}

// site is what is known of the router that a member advertises. Guarded by m.mu.
type site struct {
	host    string
	ips     []netip.Addr // the last answer, which outlasts a failure of DNS
	asked   time.Time
	asking  bool
	failing bool
	metAt   netip.Addr // the other end of the last direct connection
	shared  bool       // the member has been met at an address of its own, so it is probably on this side of the router
}

// dialAddrs is where to dial the member now.
func (r *remote) dialAddrs(ctx context.Context) []ma.Multiaddr {
	m := r.m
	own, advertised := slices.DeleteFunc(m.whereabouts(r.id), isAdvertised), r.advertised()
	if len(advertised) == 0 {
		return own
	}
	m.mu.Lock()
	r.site.shared = r.site.shared || len(m.seen[r.id]) > 0 || hasIP(own, r.site.metAt)
	// When a neighbour restarts, a head start is not enough: whichever packet is repeated next would win, and a connection
	// through the router would then stay.
	if r.site.shared && r.tries%patientEvery != patientEvery-1 {
		m.mu.Unlock()
		return own
	}
	answered := r.lookUp(advertised[0][0].Value())
	m.mu.Unlock()
	if answered != nil {
		select {
		case <-answered:
		case <-time.After(lookupWait):
		case <-ctx.Done():
		}
	}
	return append(own, r.resolved(advertised)...)
}

// resolved spells advertised addresses out with the last answer.
func (r *remote) resolved(advertised []ma.Multiaddr) (addrs []ma.Multiaddr) {
	r.m.mu.Lock()
	defer r.m.mu.Unlock()
	for _, ip := range r.site.ips {
		for _, a := range advertised {
			if at, err := manet.FromIP(ip.AsSlice()); err == nil {
				addrs = append(addrs, at.Encapsulate(a[1:]))
			}
		}
	}
	return addrs
}

// lookUp starts to resolve a host if that is due, and returns a channel that is closed when it is done; else nil. Under m.mu.
func (r *remote) lookUp(host string) <-chan struct{} {
	m, s := r.m, &r.site
	if s.asking || s.host == host && time.Since(s.asked) < lookupEvery {
		return nil
	}
	if s.host != host {
		s.host, s.ips, s.failing = host, nil, false
	}
	done := make(chan struct{})
	s.asking = m.spawnLocked(func() {
		defer close(done)
		ctx, cancel := context.WithTimeout(m.ctx, lookupTimeout)
		defer cancel()
		ips, err := m.cfg.tune.lookup(ctx, "ip", host)
		r.lookedUp(host, ips, err)
	})
	return done
}

func (r *remote) lookedUp(host string, ips []netip.Addr, err error) {
	m, s := r.m, &r.site
	for i := range ips {
		ips[i] = ips[i].Unmap()
	}
	slices.SortFunc(ips, netip.Addr.Compare)
	ips = ips[:min(len(ips), advertisedMax)]
	m.mu.Lock()
	complain, moved := err != nil && !s.failing, err == nil && !slices.Equal(ips, s.ips)
	s.asking, s.asked, s.failing = false, time.Now(), err != nil
	if moved {
		s.ips = ips
		r.soon()
	}
	m.mu.Unlock()
	if complain && m.ctx.Err() == nil {
		m.log.Warn("cannot resolve the name that a member advertises", "peer", r.name, "name", host, "error", err)
	}
	if moved {
		m.allow(r.id)
		m.wake()
	}
}

// delayAdvertised lets the addresses of routers wait for the others of a dial.
func (m *Mesh) delayAdvertised(ranked []network.AddrDelay) {
	m.mu.Lock()
	defer m.mu.Unlock()
	var routers []netip.Addr
	for _, r := range m.peers {
		routers = append(routers, r.site.ips...)
	}
	for i, a := range ranked {
		if slices.Contains(routers, ipOf(a.Addr)) {
			ranked[i].Delay += advertisedDelay
		}
	}
}

// atOwnAddress reports whether a connection ends at an address that the peer has itself, and not at a router.
func (m *Mesh) atOwnAddress(c network.Conn) bool {
	return hasIP(m.book.addrs(c.RemotePeer()), remoteIP(c))
}

func hasIP(addrs []ma.Multiaddr, ip netip.Addr) bool {
	return ip.IsValid() && slices.ContainsFunc(addrs, func(a ma.Multiaddr) bool { return ipOf(a) == ip })
}
