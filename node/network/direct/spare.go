package direct

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"slices"
	"sync"
	"time"
)

const (
	sparesMax = 32               // for each peer
	spareFor  = 10 * time.Second // the other side waits twice as long
	// A spare connection is given up when its greeting takes longer than its handshake did, or at least this long.
	greetingMin = 50 * time.Millisecond
	// greeting is sent and echoed before each further turn. It finds a dead connection out before a client depends on it.
	greeting = '\n'
)

// line is a TLS connection that this host has made.
type line struct {
	*tls.Conn
	handshake time.Duration
}

// spares are the connections to one peer that wait for their next turn.
type spares struct {
	mu    sync.Mutex
	lines []*spare // the newest last
}

type spare struct {
	line
	stay func() bool // calls its expiry off
	free context.CancelFunc
}

// keep closes the connection when there are too many, when nobody has taken it in time, or when member ends.
func (s *spares) keep(member context.Context, l line) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.lines) == sparesMax {
		_ = l.NetConn().Close()
		return
	}
	wait, free := context.WithTimeout(member, spareFor)
	kept := &spare{line: l, free: free}
	kept.stay = context.AfterFunc(wait, func() {
		_ = l.NetConn().Close()
		s.mu.Lock()
		defer s.mu.Unlock()
		s.lines = slices.DeleteFunc(s.lines, func(other *spare) bool { return other == kept })
	})
	s.lines = append(s.lines, kept)
}

// take tries only the newest. If that does not answer, the others hardly would.
func (s *spares) take() (l line, answers bool) {
	s.mu.Lock()
	if len(s.lines) == 0 {
		s.mu.Unlock()
		return line{}, false
	}
	last := len(s.lines) - 1
	newest := s.lines[last]
	s.lines = slices.Delete(s.lines, last, last+1)
	s.mu.Unlock()
	defer newest.free()
	if !newest.stay() || newest.greet() != nil {
		_ = newest.NetConn().Close()
		return line{}, false
	}
	return newest.line, true
}

func (l line) greet() error {
	_ = l.SetDeadline(time.Now().Add(max(l.handshake, greetingMin)))
	if _, err := l.Write([]byte{greeting}); err != nil {
		return err
	}
	if err := hearGreeting(l.Conn); err != nil {
		return err
	}
	return l.SetDeadline(time.Time{})
}

// awaitTurn returns when the peer wants to use a connection again, and fails when ctx ends before.
func awaitTurn(ctx context.Context, c *tls.Conn) error {
	_ = c.SetDeadline(time.Now().Add(2 * spareFor))
	stay := context.AfterFunc(ctx, func() { _ = c.NetConn().Close() })
	if err := hearGreeting(c); !stay() || err != nil {
		return errors.Join(err, ctx.Err())
	}
	if _, err := c.Write([]byte{greeting}); err != nil {
		return err
	}
	return c.SetDeadline(time.Time{})
}

func hearGreeting(c *tls.Conn) error {
	var said [1]byte
	if _, err := io.ReadFull(c, said[:]); err != nil {
		return err
	}
	if said[0] != greeting {
		return errors.New("something is left of the last turn")
	}
	return nil
}
