package dns

import (
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/miekg/dns"
)

const (
	cacheTTLMax   = 30      // seconds, as in the CoreDNS of kubeadm
	cacheBytesMax = 2 << 20 // of all answers; see shares
	entryBytes    = 400     // what an answer costs besides itself
)

// cache remembers what the host's name servers said.
type cache struct {
	mu      sync.Mutex
	entries map[question]*share[entry]
	room    shares[entry]
}

type entry struct {
	ask          question
	packed       []byte
	stored, ends time.Time
}

func newCache(bytes int) *cache {
	return &cache{entries: map[question]*share[entry]{}, room: shares[entry]{limit: bytes}}
}

// get returns an answer whose TTLs are less by its age; nil: there is none.
func (c *cache) get(ask question, now time.Time) *dns.Msg {
	c.mu.Lock()
	e := c.entries[ask]
	c.mu.Unlock()
	m := new(dns.Msg)
	if e == nil || !now.Before(e.item.ends) || m.Unpack(e.item.packed) != nil {
		return nil
	}
	age := uint32(max(now.Sub(e.item.stored), 0) / time.Second)
	for _, r := range slices.Concat(m.Answer, m.Ns, m.Extra) {
		r.Header().Ttl -= min(age, r.Header().Ttl)
	}
	return m
}

// put keeps an answer, if it may be kept, on the account of the client that asked for it.
func (c *cache) put(client netip.Addr, ask question, m *dns.Msg, now time.Time) {
	seconds := lifetime(ask, m)
	if seconds == 0 {
		return
	}
	m.Compress = true
	packed, err := m.Pack()
	if err != nil {
		return
	}
	e := entry{ask, slices.Clone(packed), now, now.Add(time.Duration(seconds) * time.Second)} // Pack's buffer has room for it uncompressed
	c.mu.Lock()
	defer c.mu.Unlock()
	if before := c.entries[ask]; before != nil {
		c.room.remove(before)
	}
	c.entries[ask] = c.room.add(client, e, entryBytes+len(ask.Name)+len(packed), func(old entry) { delete(c.entries, old.ask) })
}

func (c *cache) clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.entries)
	c.room = shares[entry]{limit: c.room.limit}
}

// lifetime is for how many seconds an answer may be kept. That a name or record does not exist is kept only with a SOA (RFC 2308).
func lifetime(ask question, m *dns.Msg) uint32 {
	if m.Truncated || m.Rcode != dns.RcodeSuccess && m.Rcode != dns.RcodeNameError {
		return 0
	}
	seconds, timed := uint32(cacheTTLMax), false
	for _, r := range m.Answer {
		seconds, timed = min(seconds, r.Header().Ttl), timed || ask.wants(r.Header().Rrtype)
	}
	for _, r := range m.Ns {
		if soa, is := r.(*dns.SOA); is {
			seconds, timed = min(seconds, soa.Hdr.Ttl, soa.Minttl), true
		}
	}
	if !timed {
		return 0
	}
	return seconds
}
