package dns

import (
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"

	"holon/node/names"
	"holon/node/network"
)

// sockets opens one port for both protocols on some addresses of the loopback.
func sockets(t *testing.T, hosts int) (packets []net.PacketConn, streams []net.Listener, port uint16) {
	t.Helper()
	for range 100 {
		packets, streams, port = nil, nil, 0
		for i := range hosts {
			l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.%d:%d", i+1, port))
			if err != nil {
				break
			}
			t.Cleanup(func() { _ = l.Close() })
			port = l.Addr().(*net.TCPAddr).AddrPort().Port()
			p, err := net.ListenPacket("udp", l.Addr().String())
			if err != nil {
				break
			}
			t.Cleanup(func() { _ = p.Close() })
			packets, streams = append(packets, p), append(streams, l)
		}
		if len(packets) == hosts {
			return packets, streams, port
		}
	}
	t.Fatal("no port is free for both protocols")
	return nil, nil, 0
}

// outside is a name server of the host.
type outside struct {
	mu    sync.Mutex
	asked []string
	// instead, if set, answers in place of internet; nil is silence.
	instead func(q *dns.Msg, tcp bool) *dns.Msg
}

func (o *outside) ServeDNS(w dns.ResponseWriter, q *dns.Msg) {
	o.mu.Lock()
	o.asked = append(o.asked, q.Question[0].Name)
	answer := o.instead
	o.mu.Unlock()
	if answer == nil {
		answer = internet
	}
	if m := answer(q, w.RemoteAddr().Network() == "tcp"); m != nil {
		_ = w.WriteMsg(m)
	}
}

func (o *outside) set(instead func(q *dns.Msg, tcp bool) *dns.Msg) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.instead = instead
}

// count is how often it was asked for names with an ending.
func (o *outside) count(ending string) int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(slices.DeleteFunc(slices.Clone(o.asked), func(name string) bool { return !strings.HasSuffix(name, ending) }))
}

func internet(q *dns.Msg, tcp bool) *dns.Msg {
	m, ask := new(dns.Msg).SetReply(q), q.Question[0]
	addresses := 1
	switch {
	case ask.Name == "broken.example.":
		return m.SetRcode(q, dns.RcodeServerFailure)
	case ask.Name == "many.example.":
		addresses = 200
	case !strings.HasSuffix(ask.Name, "example.org."):
		m.Ns = []dns.RR{&dns.SOA{Hdr: dns.RR_Header{Name: ".", Rrtype: dns.TypeSOA, Class: dns.ClassINET, Ttl: 600}, Ns: "a.", Mbox: "b.", Minttl: 600}}
		return m.SetRcode(q, dns.RcodeNameError)
	}
	for i := 0; i < addresses && ask.Qtype == dns.TypeA; i++ {
		m.Answer = append(m.Answer, addressRecord(ask.Name, netip.AddrFrom4([4]byte{192, 0, 2, byte(80 + i)})))
		m.Answer[i].Header().Ttl = 600
	}
	if !tcp {
		m.Truncate(dns.MinMsgSize)
	}
	return m
}

func silent(*dns.Msg, bool) *dns.Msg { return nil }

// world serves a few names, and asks two other servers for all that are not of the cluster.
type world struct {
	*Server
	t             *testing.T
	at, file      string
	first, second *outside
}

// composePod is the address of a pod in a Compose project.
const composePod = "127.0.0.7"

func newWorld(t *testing.T) *world {
	t.Helper()
	w := &world{t: t, file: filepath.Join(t.TempDir(), "resolv.conf"), first: &outside{}, second: &outside{}}
	packets, streams, port := sockets(t, 2)
	for i, o := range []*outside{w.first, w.second} {
		go func() { _ = dns.ActivateAndServe(nil, packets[i], o) }()
		go func() { _ = dns.ActivateAndServe(streams[i], nil, o) }()
	}
	w.configure("nameserver 10.96.0.10\nnameserver 127.0.0.1\nnameserver 127.0.0.2\n")
	own, ownStreams, _ := sockets(t, 1)
	log := slog.New(slog.DiscardHandler)
	w.at = own[0].LocalAddr().String()
	w.Server = serve(own[0], ownStreams[0], newForwarder(&upstreams{file: w.file, but: netip.MustParseAddr("10.96.0.10"), port: port, log: log}), log)
	t.Cleanup(w.Close)

	many := network.Service{Namespace: "default", Name: "many"}
	for i := range 200 {
		many.Endpoints = append(many.Endpoints, network.Endpoint{Address: netip.AddrFrom4([4]byte{10, 88, 1, byte(i)}), Ready: true})
	}
	alias := func(name, to string) network.Service {
		return network.Service{Namespace: "default", Name: name, External: to}
	}
	w.Know((&names.Table{}).Apply(network.Update{
		Place: network.Place{Range: netip.MustParsePrefix("10.96.0.0/12"), Local: netip.MustParsePrefix("10.96.0.0/12")},
		Services: []network.Service{
			{Namespace: "default", Name: "web", Address: netip.MustParseAddr("10.96.0.7"), Ports: []network.Port{{Name: "http", Protocol: "TCP", Port: 80}}},
			{Namespace: "shop", Name: "api", Project: "shop", Endpoints: []network.Endpoint{{Address: netip.MustParseAddr(composePod), Ready: true, Near: network.SameNode}}},
			many, alias("far", "example.org"), alias("large", "many.example"), alias("broken", "broken.example"), alias("lost", "lost.example"),
			alias("a", names.Of("default", "b")), alias("b", names.Of("default", "a")),
		},
	}))
	return w
}

func (w *world) configure(text string) {
	w.t.Helper()
	if err := os.WriteFile(w.file, []byte(text), 0o600); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) exchange(client *dns.Client, q *dns.Msg) *dns.Msg {
	w.t.Helper()
	client.Timeout = time.Minute
	m, _, err := client.Exchange(q, w.at)
	if err != nil {
		w.t.Fatalf("%v over %q: %v", q.Question, client.Net, err)
	}
	return m
}

func (w *world) ask(over, name string, kind uint16) *dns.Msg {
	w.t.Helper()
	return w.exchange(&dns.Client{Net: over}, new(dns.Msg).SetQuestion(name, kind))
}

// said is the code of a message, the last field of each answer, and the owners of its SOA records.
func said(m *dns.Msg) string {
	words := []string{dns.RcodeToString[m.Rcode]}
	for _, r := range m.Answer {
		fields := strings.Fields(r.String())
		words = append(words, fields[len(fields)-1])
	}
	for _, r := range m.Ns {
		words = append(words, dns.TypeToString[r.Header().Rrtype]+":"+r.Header().Name)
	}
	return strings.Join(words, " ")
}

func own(service string) string { return names.Of("default", service) + "." }

func TestAnswers(t *testing.T) {
	w, web := newWorld(t), own("web")
	for _, c := range []struct {
		name string
		kind uint16
		want string
	}{
		{web, dns.TypeA, "NOERROR 10.96.0.7"},
		{web, dns.TypeAAAA, "NOERROR SOA:cluster.local."},
		{web, dns.TypeMX, "NOERROR SOA:cluster.local."},
		{web, dns.TypeSRV, "NOERROR " + web},
		{"_http._tcp." + web, dns.TypeSRV, "NOERROR " + web},
		{"7.0.96.10.in-addr.arpa.", dns.TypePTR, "NOERROR " + web},
		{"7.0.96.10.in-addr.arpa.", dns.TypeA, "NOERROR"},
		{own("nobody"), dns.TypeA, "NXDOMAIN SOA:cluster.local."},
		{"cluster.local.", dns.TypeSOA, "NOERROR 5"},
		{"cluster.local.", dns.TypeNS, "NOERROR kube-dns.kube-system.svc.cluster.local."},
		{"cluster.local.", dns.TypeAXFR, "REFUSED"},
		{"dns-version.cluster.local.", dns.TypeTXT, `NOERROR "1.1.0"`},
		{"kube-dns.kube-system.svc.cluster.local.", dns.TypeA, "NOERROR 10.96.0.10"},
		{"10.0.96.10.in-addr.arpa.", dns.TypePTR, "NOERROR kube-dns.kube-system.svc.cluster.local."},
		{own("far"), dns.TypeA, "NOERROR example.org. 192.0.2.80"},
		{own("far"), dns.TypeCNAME, "NOERROR example.org."},
		{own("broken"), dns.TypeA, "SERVFAIL broken.example."},
		{own("lost"), dns.TypeA, "NXDOMAIN lost.example. SOA:."},
		{"example.org.", dns.TypeA, "NOERROR 192.0.2.80"},
		{"example.org.", dns.TypeAAAA, "NOERROR"},
		{"example.com.", dns.TypeA, "NXDOMAIN SOA:."},
		{"broken.example.", dns.TypeA, "SERVFAIL"},
		{"api.", dns.TypeA, "NXDOMAIN SOA:."},
	} {
		for _, over := range []string{"udp", "tcp"} {
			if m := w.ask(over, c.name, c.kind); said(m) != c.want || !m.RecursionAvailable {
				t.Errorf("%s %s over %s: %s, recursion %v; want %s", c.name, dns.TypeToString[c.kind], over, said(m), m.RecursionAvailable, c.want)
			}
		}
	}
}

func TestBareNamesGoByTheClient(t *testing.T) {
	w, ip := newWorld(t), net.ParseIP(composePod)
	for over, from := range map[string]net.Addr{"udp": &net.UDPAddr{IP: ip}, "tcp": &net.TCPAddr{IP: ip}} {
		m := w.exchange(&dns.Client{Net: over, Dialer: &net.Dialer{LocalAddr: from}}, new(dns.Msg).SetQuestion("api.", dns.TypeA))
		if said(m) != "NOERROR "+composePod || m.Answer[0].Header().Name != "api." {
			t.Errorf("over %s: %v", over, m)
		}
	}
}

// What does not fit a packet is cut, says so, and is whole over TCP or in a larger packet.
func TestLongAnswers(t *testing.T) {
	w := newWorld(t)
	for name, want := range map[string]int{own("many"): 200, "many.example.": 200, own("large"): 201} {
		if m := w.ask("udp", name, dns.TypeA); !m.Truncated {
			t.Errorf("%s over UDP: %d answers, and not truncated", name, len(m.Answer))
		}
		large := w.exchange(&dns.Client{}, new(dns.Msg).SetQuestion(name, dns.TypeA).SetEdns0(4096, false))
		for _, m := range []*dns.Msg{w.ask("tcp", name, dns.TypeA), large} {
			if m.Truncated || len(m.Answer) != want || (m.IsEdns0() != nil) != (m == large) {
				t.Errorf("%s: %d answers, truncated %v, options %v", name, len(m.Answer), m.Truncated, m.IsEdns0())
			}
		}
	}
}

func TestTruncationIsPassedOn(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.first.set(func(q *dns.Msg, tcp bool) *dns.Msg {
		if tcp {
			return nil
		}
		return internet(q, tcp)
	})
	if m := w.exchange(&dns.Client{}, new(dns.Msg).SetQuestion(own("large"), dns.TypeA).SetEdns0(4096, false)); !m.Truncated {
		t.Errorf("%d answers pass for all", len(m.Answer))
	}
	w.first.set(nil)
	if m := w.ask("tcp", own("large"), dns.TypeA); len(m.Answer) != 201 {
		t.Errorf("afterwards there are %d answers", len(m.Answer))
	}
}

func TestAliasesInACircleEnd(t *testing.T) {
	if m := newWorld(t).ask("udp", own("a"), dns.TypeA); m.Rcode != dns.RcodeServerFailure || len(m.Answer) != aliasesMax+1 {
		t.Error(m)
	}
}
