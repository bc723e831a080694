package dns

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"

	"holon/node/names"
)

const (
	checkEvery = time.Second // whether a server that is skipped is back, as long as there are questions
	checkLoop  = time.Minute // the same for one that asks this server in turn
	// checkDomain has the names that checks ask for. Each is new, so that no cache answers it, and so that it is
	// recognised if it comes back.
	checkDomain = ".holon-check."
)

// upstreams are the host's name servers. They change with the networks that it is in.
type upstreams struct {
	file string
	but  netip.Addr // this server itself, should the host ask it
	port uint16
	log  *slog.Logger

	mu   sync.Mutex
	read os.FileInfo
	list []*upstream
}

type upstream struct {
	address netip.AddrPort
	tcpOnly bool

	// Guarded by upstreams.mu:
	down    bool      // it is asked last
	loops   bool      // it passes questions on to this server, as a dnsmasq in a pod does by default
	check   string    // the name that the check under way asks for
	back    bool      // that name has come back
	checkAt time.Time // the earliest time of the next check
}

// reread follows the file, and reports whether it names other servers now.
func (u *upstreams) reread() (changed bool) {
	info, err := os.Stat(u.file)
	u.mu.Lock()
	defer u.mu.Unlock()
	if err != nil || u.read != nil && os.SameFile(info, u.read) && info.ModTime().Equal(u.read.ModTime()) && info.Size() == u.read.Size() {
		return false
	}
	text, err := os.ReadFile(u.file)
	if err != nil {
		return false
	}
	config := names.ParseResolver(string(text))
	if len(config.Servers) == 0 {
		config.Servers = []string{"127.0.0.1"} // resolv.conf(5)
	}
	var list []*upstream
	for _, server := range config.Servers {
		if a := netip.MustParseAddr(server); a != u.but {
			list = append(list, &upstream{address: netip.AddrPortFrom(a, u.port), tcpOnly: slices.Contains(config.Options, "use-vc")})
		}
	}
	u.read = info
	if slices.EqualFunc(list, u.list, func(a, b *upstream) bool { return a.address == b.address && a.tcpOnly == b.tcpOnly }) {
		return false
	}
	u.list = list
	return true
}

// inOrder lists the servers as the host does, those that are down last.
func (u *upstreams) inOrder() []*upstream {
	u.mu.Lock()
	defer u.mu.Unlock()
	var up, down []*upstream
	for _, s := range u.list {
		if s.down {
			down = append(down, s)
		} else {
			up = append(up, s)
		}
	}
	return append(up, down...)
}

// note takes how a question went. One slow name may have caused a failure, so a check follows at once.
func (u *upstreams) note(s *upstream, err error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if err != nil {
		u.log.Debug("a name server does not answer", "server", s.address, "error", err)
	}
	s.down = err != nil || s.loops
}

type check struct {
	server *upstream
	name   string
}

// due begins the checks whose time has come. Each has to end with checked.
func (u *upstreams) due(now time.Time) (checks []check) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, s := range u.list {
		if s.down && s.check == "" && !now.Before(s.checkAt) {
			s.check, s.back = strings.ToLower(rand.Text())+checkDomain, false
			checks = append(checks, check{s, s.check})
		}
	}
	return checks
}

func (u *upstreams) checked(s *upstream, err error, now time.Time) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if s.back && !s.loops {
		u.log.Warn("a name server of this host passes questions back to the cluster's, so it is asked last; give it an upstream server of its own",
			"server", s.address.Addr(), "file", u.file)
	}
	s.check, s.loops, s.down = "", s.back, s.back || err != nil
	switch {
	case s.loops:
		s.checkAt = now.Add(checkLoop)
	case s.down:
		s.checkAt = now.Add(checkEvery)
	}
}

// cameBack reports whether a name is that of a check, and notes the loop that brought it here.
func (u *upstreams) cameBack(name string) bool {
	if !strings.HasSuffix(name, checkDomain) {
		return false
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, s := range u.list {
		s.back = s.back || s.check == name
	}
	return true
}

// ask gets the whole answer if it can: what does not fit a datagram is asked for again by TCP. If only that fails, the
// answer is the truncated one.
func (s *upstream) ask(ctx context.Context, limit time.Duration, ask question) (*dns.Msg, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	q := &dns.Msg{
		MsgHdr:   dns.MsgHdr{Id: dns.Id(), RecursionDesired: true, AuthenticatedData: true, CheckingDisabled: ask.unchecked},
		Question: []dns.Question{ask.Question},
	}
	q.SetEdns0(packetMax, ask.signed)
	if s.tcpOnly {
		return s.exchange(ctx, "tcp", q)
	}
	m, err := s.exchange(ctx, "udp", q)
	if err == nil && m.Rcode == dns.RcodeFormatError && m.IsEdns0() == nil { // an old router
		q.Extra = nil
		m, err = s.exchange(ctx, "udp", q)
	}
	if _, unreadable := errors.AsType[*dns.Error](err); unreadable || err == nil && m.Truncated {
		if whole, err := s.exchange(ctx, "tcp", q); err == nil {
			return whole, nil
		}
	}
	return m, err
}

var errOtherQuestion = errors.New("it answered another question")

func (s *upstream) exchange(ctx context.Context, network string, q *dns.Msg) (*dns.Msg, error) {
	client := dns.Client{Net: network, Timeout: forwardTimeout}
	conn, err := client.DialContext(ctx, s.address.String())
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })() // the library only heeds deadlines
	m, _, err := client.ExchangeWithConnContext(ctx, q, conn)
	if err != nil {
		return nil, err
	}
	for _, said := range m.Question { // an error may come without one
		if !strings.EqualFold(said.Name, q.Question[0].Name) || said.Qtype != q.Question[0].Qtype {
			return nil, errOtherQuestion
		}
	}
	return m, nil
}
