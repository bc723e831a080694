package dns

import (
	"fmt"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/miekg/dns"

	"holon/testnet/testenv"
)

const found = "NOERROR 192.0.2.80"

func TestAnswersAreRemembered(t *testing.T) {
	w := newWorld(t)
	for _, name := range []string{"example.org.", "EXample.org.", "lost.example.", "lost.example.", "broken.example.", "broken.example."} {
		if m := w.ask("udp", name, dns.TypeA); m.Question[0].Name != name || len(m.Answer) > 0 && m.Answer[0].Header().Name != name {
			t.Errorf("%s is spelled otherwise: %v", name, m)
		}
	}
	for name, want := range map[string]int{"example.org.": 1, "lost.example.": 1, "broken.example.": 2} {
		if got := w.first.count(name); got != want {
			t.Errorf("asked for %s %d times, want %d", name, got, want)
		}
	}
	w.configure("nameserver 127.0.0.2\n")
	if w.ask("udp", "example.org.", dns.TypeA); w.second.count("example.org.") != 1 {
		t.Error("the host has another name server, which is not asked")
	}
}

func answerFor(name string, seconds uint32) (question, *dns.Msg) {
	m := &dns.Msg{Answer: []dns.RR{addressRecord(name, netip.MustParseAddr("192.0.2.80"))}}
	m.Answer[0].Header().Ttl = seconds
	return question{Question: dns.Question{Name: name, Qtype: dns.TypeA, Qclass: dns.ClassINET}}, m
}

func TestTheCacheKeepsTime(t *testing.T) {
	for _, c := range []struct{ ttl, age, left uint32 }{{10, 4, 6}, {10, 10, 0}, {600, 29, 571}, {600, cacheTTLMax, 0}, {0, 0, 0}} {
		cache, now := newCache(cacheBytesMax), time.Now()
		ask, m := answerFor("example.org.", c.ttl)
		cache.put(netip.Addr{}, ask, m, now)
		got := cache.get(ask, now.Add(time.Duration(c.age)*time.Second))
		if (got != nil) != (c.left > 0) || got != nil && got.Answer[0].Header().Ttl != c.left {
			t.Errorf("%+v: %v", c, got)
		}
	}
}

func TestOneClientCannotEmptyTheCache(t *testing.T) {
	cache, now := newCache(20*entryBytes), time.Now()
	modest, m := answerFor("example.org.", 60)
	cache.put(netip.MustParseAddr("10.244.0.2"), modest, m, now)
	for i := range 1000 {
		ask, m := answerFor(fmt.Sprintf("n%d.example.org.", i), 60)
		cache.put(netip.MustParseAddr("10.244.0.3"), ask, m, now)
	}
	if cache.get(modest, now) == nil || len(cache.entries) > 20 {
		t.Errorf("%d entries; that of the other client: %v", len(cache.entries), cache.get(modest, now))
	}
}

func TestOneClientCannotTakeAllForwards(t *testing.T) {
	f, greedy := newForwarder(nil), netip.MustParseAddr("10.244.0.3")
	defer f.stop()
	taken := 0
	for ; taken <= forwardsMax && f.enter(greedy); taken++ {
	}
	if taken != forwardsMax/2 || !f.enter(netip.MustParseAddr("10.244.0.2")) {
		t.Errorf("one client has %d of %d places", taken, forwardsMax)
	}
	for range taken {
		f.leave(greedy)
	}
	if f.waiting != 1 || len(f.byClient) != 1 {
		t.Errorf("%d wait, of %v", f.waiting, f.byClient)
	}
}

func TestOneClientCannotTakeAllConnections(t *testing.T) {
	w := newWorld(t)
	dial := func(from string) *dns.Conn {
		c, err := (&dns.Client{Net: "tcp", Dialer: &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}}).Dial(w.at)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		return c
	}
	ask := func(c *dns.Conn) error {
		_, _, err := (&dns.Client{Timeout: time.Minute}).ExchangeWithConn(new(dns.Msg).SetQuestion(own("web"), dns.TypeA), c)
		return err
	}
	modest := dial("127.0.0.2")
	var greedy []*dns.Conn
	for range streamsMax + 1 {
		greedy = append(greedy, dial("127.0.0.3"))
		if err := ask(greedy[len(greedy)-1]); err != nil {
			t.Fatal(err)
		}
		if len(greedy)%16 == 1 { // the server ends connections that are idle
			if err := ask(modest); err != nil {
				t.Fatalf("after %d connections of another client: %v", len(greedy), err)
			}
		}
	}
	if ask(greedy[0]) == nil {
		t.Error("the oldest connection of the greedy client is still open")
	}
}

func TestADeadServerIsSkippedUntilItIsBack(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.first.set(silent)
	for i := range 5 {
		if m := w.ask("udp", fmt.Sprintf("n%d.example.org.", i), dns.TypeA); said(m) != found {
			t.Fatal(m)
		}
	}
	if asked := w.first.count("example.org."); asked != 1 {
		t.Errorf("the dead server got %d questions", asked)
	}
	w.first.set(nil)
	i := 0
	testenv.Eventually(t, "the first server is asked again", func() error {
		i++
		w.ask("udp", fmt.Sprintf("again%d.example.org.", i), dns.TypeA)
		return testenv.Unless(w.first.count("example.org.") > 1, i)
	})
}

func TestTheNextServerMayKnowBetter(t *testing.T) {
	for code, want := range map[int]string{dns.RcodeServerFailure: found, dns.RcodeRefused: found, dns.RcodeNameError: "NXDOMAIN"} {
		w := newWorld(t)
		w.first.set(func(q *dns.Msg, _ bool) *dns.Msg { return new(dns.Msg).SetRcode(q, code) })
		if got := said(w.ask("udp", "example.org.", dns.TypeA)); got != want {
			t.Errorf("after %s: %s, want %s", dns.RcodeToString[code], got, want)
		}
	}
}

func TestAServerWithoutEDNS(t *testing.T) {
	w := newWorld(t)
	w.configure("nameserver 127.0.0.1\n")
	w.first.set(func(q *dns.Msg, tcp bool) *dns.Msg {
		if q.IsEdns0() != nil {
			return new(dns.Msg).SetRcodeFormatError(q)
		}
		return internet(q, tcp)
	})
	if m := w.ask("udp", "example.org.", dns.TypeA); said(m) != found {
		t.Error(m)
	}
}

// The host asks a dnsmasq in a pod, whose own resolv.conf names the cluster's server.
func TestALoopIsFoundAndAvoided(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.first.set(func(q *dns.Msg, _ bool) *dns.Msg {
		m, _, _ := (&dns.Client{Timeout: time.Minute}).Exchange(q, w.at)
		return m
	})
	if m := w.ask("udp", "example.org.", dns.TypeA); said(m) != found {
		t.Fatal(m)
	}
	u := w.outside.upstreams
	testenv.Eventually(t, "the loop is found", func() error {
		u.mu.Lock()
		defer u.mu.Unlock()
		return testenv.Unless(u.list[0].loops)
	})
	if m := w.ask("udp", "next.example.org.", dns.TypeA); said(m) != found || w.first.count("example.org.") != 1 {
		t.Errorf("%s, and %d questions went round", said(m), w.first.count("example.org."))
	}
}

func TestTheHostsServersAreRead(t *testing.T) {
	w := newWorld(t)
	u := &upstreams{file: w.file, but: netip.MustParseAddr("10.96.0.10"), port: 53}
	for _, c := range [][2]string{
		{"nameserver 10.96.0.10\nnameserver 192.0.2.1\n", "192.0.2.1:53"},
		{"nameserver 2001:db8::1\n", "[2001:db8::1]:53"},
		{"search lan\n", "127.0.0.1:53"},
	} {
		w.configure(c[0])
		if !u.reread() || len(u.list) != 1 || u.list[0].address.String() != c[1] {
			t.Errorf("%q: %d servers, want %s", c[0], len(u.list), c[1])
		}
	}
}
