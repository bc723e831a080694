package direct

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	"holon/node/network"
	"holon/node/network/trunk"
)

// answering echoes each client as the network process would. An older one hides that the connection can be released.
func answering(t *testing.T, older bool) (a, b *Host) {
	a, toA := echoing(t, "a")
	b, toB := serving(t, "b", func(ctx context.Context, c net.Conn) {
		if older {
			c = struct{ net.Conn }{c}
		}
		trunk.Receive(ctx, c, trunk.Share(100, 100, func(_ context.Context, ask trunk.Ask, c net.Conn) {
			if client, err := trunk.Accept(c, ask); err == nil {
				if _, err := io.Copy(struct{ io.Writer }{client}, client); err == nil {
					_ = client.Close()
				}
			}
		}))
	})
	b.Follow([]network.Peer{toA})
	a.Follow([]network.Peer{toB})
	return a, b
}

// visit says some words and its end. It returns the connection, and its port on this side.
func visit(t *testing.T, from *Host, words string) (c net.Conn, port string) {
	t.Helper()
	p := (*from.peers.Load())["b"]
	p.spares.mu.Lock()
	for _, s := range p.spares.lines {
		s.handshake = time.Hour // so that a busy machine does not look like a dead one
	}
	p.spares.mu.Unlock()
	c, err := from.Dial(t.Context(), "b")
	for errors.Is(err, context.DeadlineExceeded) {
		c, err = from.Dial(t.Context(), "b")
	}
	if err == nil {
		c, err = trunk.Open(t.Context(), c, trunk.Ask{})
	}
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.WriteString(c, words); errors.Join(err, c.(interface{ CloseWrite() error }).CloseWrite()) != nil {
		t.Fatal(err)
	}
	return c, c.LocalAddr().String()
}

func finish(t *testing.T, c net.Conn, want string) {
	t.Helper()
	if got, err := io.ReadAll(c); errors.Join(err, c.Close()) != nil || string(got) != want {
		t.Fatalf("heard %q, want %q: %v", got, want, err)
	}
}

func TestClientsTakeTurnsOnOneConnection(t *testing.T) {
	for older, want := range map[bool]int{false: 1, true: 5} {
		a, _ := answering(t, older)
		lines := map[net.Conn]bool{}
		for i := range 5 {
			c, _ := visit(t, a, fmt.Sprint("client ", i))
			lines[c.(interface{ NetConn() net.Conn }).NetConn().(*turn).Conn] = true
			finish(t, c, fmt.Sprint("client ", i))
		}
		if len(lines) != want {
			t.Errorf("older %v: %d connections, want %d", older, len(lines), want)
		}
	}
}

func TestNobodyHearsWhatTheLastClientLeft(t *testing.T) {
	a, _ := answering(t, false)
	hasty, _ := visit(t, a, "secret")
	_ = hasty.Close()
	if kept := len((*a.peers.Load())["b"].spares.lines); kept != 0 {
		t.Errorf("%d connections with an unread answer are kept", kept)
	}
	next, _ := visit(t, a, "hello")
	finish(t, next, "hello")
}

func TestTheLastClientCannotDisturbTheNext(t *testing.T) {
	a, _ := answering(t, false)
	last, port := visit(t, a, "first")
	finish(t, last, "first")
	next, same := visit(t, a, "second")
	if same != port {
		t.Fatalf("the connection from %s is not used again", port)
	}
	_, _, _ = last.SetDeadline(time.Unix(1, 0)), last.Close(), last.(interface{ Reset() error }).Reset()
	finish(t, next, "second")
}

func TestSpareConnectionsAreBoundedAndHoldNobodyUp(t *testing.T) {
	a, b := answering(t, false)
	var all []net.Conn
	for range sparesMax + 3 {
		c, _ := visit(t, a, "hello")
		all = append(all, c)
	}
	for _, c := range all {
		finish(t, c, "hello")
	}
	if kept := len((*a.peers.Load())["b"].spares.lines); kept != sparesMax {
		t.Errorf("%d connections are kept, want %d", kept, sparesMax)
	}
	b.Drain(t.Context())
	if _, err := a.Dial(t.Context(), "b"); err == nil || a.Answers("b") {
		t.Errorf("a host that has ended is taken to answer: %v", err)
	}
}
