package libp2p

// Joining by code, see package pairing. It is the new machine that listens and announces itself, and the operator's
// command that looks for it. So strangers have no port and no list of requests to fill on the members.

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/zeroconf/v2"
	"golang.org/x/sync/errgroup"

	"holon/p2p/hostaddr"
	"holon/p2p/pairing"
)

const (
	pairDialLimit = 5 * time.Second

	pairService   = "_holon-join._tcp"
	pairAtOnce    = 8           // exchanges at the new machine
	pairTokenWait = time.Minute // for a member that knows the code to make the token
)

// ErrTooManyGuesses ends a code.
var ErrTooManyGuesses = fmt.Errorf("%d wrong codes were tried, so somebody on this network may be guessing; "+
	"join with a token instead: see 'holon token --help'", pairing.GuessesMax)

// AwaitToken announces a new machine on the LAN until somebody who knows the code hands it a token, or ctx ends.
func AwaitToken(ctx context.Context, code pairing.Code, who pairing.Applicant) (string, error) {
	addrs, err := hostaddr.Look()
	if err != nil {
		return "", err
	}
	var ips []string
	for _, a := range addrs {
		if !a.Inner && len(ips) < lanAddrsMax {
			ips = append(ips, a.String())
		}
	}
	l, err := net.Listen("tcp", ":0")
	if err != nil {
		return "", err
	}
	defer l.Close()
	name, port := strings.ToLower(rand.Text()), l.Addr().(*net.TCPAddr).Port
	server, err := zeroconf.RegisterProxy(name, pairService, lanDomain, port, name, ips, []string{lanVersion + "1"}, nil, zeroconf.TTL(lanTTL))
	if err != nil {
		return "", fmt.Errorf("announce on the LAN: %w", err)
	}
	defer server.Shutdown()
	return servePairing(ctx, l, code, who)
}

func servePairing(ctx context.Context, l net.Listener, code pairing.Code, who pairing.Applicant) (string, error) {
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	context.AfterFunc(ctx, func() { l.Close() })
	var (
		token     atomic.Pointer[string]
		guesses   atomic.Int32
		exchanges errgroup.Group
	)
	exchanges.SetLimit(pairAtOnce)
	for {
		conn, err := l.Accept()
		if err != nil {
			end(err)
			break
		}
		exchanges.Go(func() error {
			defer conn.Close()
			defer context.AfterFunc(ctx, func() { conn.Close() })()
			text, err := offerPairing(conn, code, who, &guesses)
			if err == nil {
				token.CompareAndSwap(nil, &text)
			}
			if err == nil || errors.Is(err, ErrTooManyGuesses) {
				end(err)
			}
			return nil
		})
	}
	_ = exchanges.Wait() // they report through ctx
	if text := token.Load(); text != nil {
		return *text, nil
	}
	return "", context.Cause(ctx)
}

// offerPairing is the new machine's side of one connection.
func offerPairing(conn net.Conn, code pairing.Code, who pairing.Applicant, guesses *atomic.Int32) (token string, err error) {
	joiner, offer := pairing.Offer(code, who, newSeed())
	answer, err := roundTrip(conn, offer, strangerTime)
	if err != nil {
		return "", err
	}
	if guesses.Add(1) > pairing.GuessesMax { // counted first, or exchanges side by side could exceed it
		return "", ErrTooManyGuesses
	}
	session, proof, err := joiner.Verify(answer)
	if err != nil {
		return "", errors.Join(err, writeJoin(conn, nil)) // no proof: the member can tell a wrong code from a lost connection
	}
	sealed, err := roundTrip(conn, proof, pairTokenWait)
	if err != nil {
		return "", err
	}
	return session.Open(sealed)
}

func roundTrip(conn net.Conn, message []byte, timeout time.Duration) ([]byte, error) {
	if err := errors.Join(conn.SetDeadline(time.Now().Add(timeout)), writeJoin(conn, message)); err != nil {
		return nil, err
	}
	return readJoin(conn)
}

func newSeed() (seed pairing.Seed) {
	_, _ = rand.Read(seed[:]) // never fails
	return seed
}

// Paired is a new machine that has proven that it shows the code. It waits for a token until it is closed.
type Paired struct {
	pairing.Applicant
	Addr    netip.Addr
	session *pairing.Session
	conn    net.Conn
}

func (p *Paired) Close() { p.conn.Close() }

// Send hands over the token. Call it once.
func (p *Paired) Send(token string) error {
	return errors.Join(p.conn.SetDeadline(time.Now().Add(strangerTime)), writeJoin(p.conn, p.session.Seal(token)))
}

// Pair searches the LAN for the machine that shows a code, until ctx ends.
func Pair(ctx context.Context, code pairing.Code) (*Paired, error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	s := &pairSearch{code: code, stop: stop}
	err := browseLAN(ctx, pairService, func(e *zeroconf.ServiceEntry) {
		own, _ := net.InterfaceAddrs() // without them nothing is tried
		for _, ip := range slices.Concat(e.AddrIPv4, e.AddrIPv6) {
			if addr, ok := netip.AddrFromSlice(ip); ok && onLink(ip, own) {
				s.try(ctx, netip.AddrPortFrom(addr.Unmap(), uint16(e.Port)))
			}
		}
	})
	paired, notFound := s.result()
	if paired == nil && err != nil {
		return nil, err
	}
	return paired, notFound
}

// cloudMetadata is link-local, and never a machine.
var cloudMetadata = net.IPv4(169, 254, 169, 254)

// onLink keeps an announcement, which anybody can forge, from sending this host to its own loopback or to other networks.
func onLink(ip net.IP, own []net.Addr) bool {
	linkLocal := ip.To4() != nil && ip.IsLinkLocalUnicast() && !ip.Equal(cloudMetadata)
	return (ip.IsGlobalUnicast() || linkLocal) && slices.ContainsFunc(own, func(a net.Addr) bool {
		subnet, ok := a.(*net.IPNet)
		return ok && subnet.Contains(ip)
	})
}

// pairSearch tries a code on every machine that says it is waiting.
type pairSearch struct {
	code   pairing.Code
	stop   func()
	tried  []netip.AddrPort // each may be an impostor with one guess
	trying sync.WaitGroup

	mu     sync.Mutex
	paired *Paired
	errs   []error
}

// try is called by one goroutine only.
func (s *pairSearch) try(ctx context.Context, addr netip.AddrPort) {
	if len(s.tried) == pairing.GuessesMax || slices.Contains(s.tried, addr) {
		return
	}
	s.tried = append(s.tried, addr)
	s.trying.Go(func() {
		p, err := dialPairing(ctx, addr, s.code)
		s.mu.Lock()
		defer s.mu.Unlock()
		switch {
		case err != nil:
			s.errs = append(s.errs, err)
		case s.paired != nil: // the same machine, at another address
			p.Close()
		default:
			s.paired = p
			s.stop()
		}
	})
}

func (s *pairSearch) result() (*Paired, error) {
	s.trying.Wait()
	switch {
	case s.paired != nil:
		return s.paired, nil
	case len(s.tried) == pairing.GuessesMax:
		return nil, ErrTooManyGuesses
	case slices.Contains(s.errs, pairing.ErrWrongCode):
		return nil, errors.New("a machine is waiting to join, but it shows another code; check the code and try again")
	case len(s.errs) > 0:
		return nil, fmt.Errorf("a machine is waiting to join, but does not answer: %w; if it has a firewall, join with a token", s.errs[0])
	}
	return nil, errors.New("no machine on this network is waiting to join; run 'holon join' on it, or use 'holon token create' " +
		"if it is on another network")
}

func dialPairing(ctx context.Context, addr netip.AddrPort, code pairing.Code) (*Paired, error) {
	conn, err := (&net.Dialer{Timeout: pairDialLimit}).DialContext(ctx, "tcp", addr.String())
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	session, err := answerPairing(conn, code)
	if err != nil {
		conn.Close()
		return nil, err
	}
	return &Paired{session.Applicant, addr.Addr(), session, conn}, nil
}

// answerPairing is the member's side. It sends nothing to what has not made an offer.
func answerPairing(conn net.Conn, code pairing.Code) (*pairing.Session, error) {
	offer, err := readJoin(conn)
	if err != nil {
		return nil, err
	}
	member, answer, err := pairing.Answer(code, offer, newSeed())
	if err != nil {
		return nil, err
	}
	proof, err := roundTrip(conn, answer, strangerTime)
	if err != nil {
		return nil, err
	}
	return member.Verify(proof)
}
