package dns

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"
	"golang.org/x/sync/singleflight"
)

const (
	forwardsMax    = 1024                    // questions that wait for the host's name servers; see enter
	askTimeout     = 2 * time.Second         // for a name server, if there is another one to try
	forwardTimeout = 4500 * time.Millisecond // for all of them: resolvers ask again after 5 s
)

// forwarder answers for the names outside the cluster.
type forwarder struct {
	upstreams *upstreams
	cache     *cache
	// flights join equal questions. That also ends a loop: a question that comes back waits for itself, and does not go round again.
	flights singleflight.Group
	life    context.Context
	stop    context.CancelFunc
	checks  sync.WaitGroup

	mu       sync.Mutex
	waiting  int
	byClient map[netip.Addr]int
}

func newForwarder(u *upstreams) *forwarder {
	f := &forwarder{upstreams: u, cache: newCache(cacheBytesMax), byClient: map[netip.Addr]int{}}
	f.life, f.stop = context.WithCancel(context.Background())
	return f
}

// forward returns a message of the caller's own, without its header's ID and its question.
func (f *forwarder) forward(client netip.Addr, ask question) *dns.Msg {
	spelled := ask.Name
	ask.Name = strings.ToLower(ask.Name)
	if f.upstreams.cameBack(ask.Name) {
		return failure(dns.RcodeRefused)
	}
	if f.upstreams.reread() {
		f.cache.clear() // the host is in another network, where names may mean something else
	}
	m := f.cache.get(ask, time.Now())
	if m == nil {
		if !f.enter(client) {
			return failure(dns.RcodeServerFailure)
		}
		defer f.leave(client)
		shared, _, _ := f.flights.Do(fmt.Sprint(ask), func() (any, error) {
			m := f.fetch(ask)
			f.cache.put(client, ask, m, time.Now())
			return m, nil
		})
		m = shared.(*dns.Msg).Copy()
	}
	for _, r := range m.Answer {
		if h := r.Header(); strings.EqualFold(h.Name, spelled) {
			h.Name = spelled // some clients vary the case, and check it
		}
	}
	return m
}

// enter admits a question while its client has fewer waiting than there are places left. So one client gets half of them
// at most, and a second one half of the rest.
func (f *forwarder) enter(client netip.Addr) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.byClient[client] >= forwardsMax-f.waiting {
		return false
	}
	f.waiting++
	f.byClient[client]++
	return true
}

func (f *forwarder) leave(client netip.Addr) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.waiting--
	if f.byClient[client]--; f.byClient[client] == 0 {
		delete(f.byClient, client)
	}
}

// fetch asks one server after the other until one knows. Otherwise it passes on the last failure.
func (f *forwarder) fetch(ask question) *dns.Msg {
	ctx, cancel := context.WithTimeout(f.life, forwardTimeout)
	defer cancel()
	last, servers := failure(dns.RcodeServerFailure), f.upstreams.inOrder()
	defer f.checkDown()
	for i, server := range servers {
		limit := askTimeout
		if i == len(servers)-1 {
			limit = forwardTimeout
		}
		if ctx.Err() != nil {
			break
		}
		m, err := server.ask(ctx, limit, ask)
		if f.upstreams.note(server, err); err != nil {
			continue
		}
		last = failure(m.Rcode)
		if m.Rcode > 0xF { // such a code is about EDNS, which ends here
			last.Rcode = dns.RcodeServerFailure
		}
		if m.Rcode == dns.RcodeSuccess || m.Rcode == dns.RcodeNameError {
			last.Truncated, last.AuthenticatedData, last.Answer, last.Ns = m.Truncated, m.AuthenticatedData, m.Answer, m.Ns
			last.Extra = slices.DeleteFunc(m.Extra, func(r dns.RR) bool { return r.Header().Rrtype == dns.TypeOPT })
			break
		}
	}
	return last
}

// checkDown finds out in the background whether the servers that are skipped are back.
func (f *forwarder) checkDown() {
	for _, c := range f.upstreams.due(time.Now()) {
		f.checks.Go(func() {
			_, err := c.server.ask(f.life, askTimeout, question{Question: dns.Question{Name: c.name, Qtype: dns.TypeHINFO, Qclass: dns.ClassINET}})
			f.upstreams.checked(c.server, err, time.Now())
		})
	}
}

func failure(code int) *dns.Msg { return &dns.Msg{MsgHdr: dns.MsgHdr{Rcode: code}} }
