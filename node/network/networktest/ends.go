package networktest

import (
	"errors"
	"io"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"
)

// Ends checks that half closes and resets arrive as they were sent, after the data before them.
// connect returns the two ends of a new connection through what is tested.
func Ends(t *testing.T, connect func() (client, pod *net.TCPConn)) {
	t.Helper()
	words := strings.Repeat("x", 20<<10)
	hears := func(what string, c *net.TCPConn, want string, end error) {
		t.Helper()
		if text, err := io.ReadAll(c); string(text) != want || !errors.Is(err, end) {
			t.Errorf("%s: %d bytes and %v arrive, want %d and %v", what, len(text), err, len(want), end)
		}
	}
	reset := func(c *net.TCPConn) { _ = c.SetLinger(0); _ = c.Close() }
	for name, end := range map[string]func(what string, first, second *net.TCPConn){
		"closes its half": func(what string, first, second *net.TCPConn) {
			_, _ = io.WriteString(first, words)
			_ = first.CloseWrite()
			hears(what, second, words, nil)
			_, _ = io.WriteString(second, words)
			_ = second.Close()
			hears(what, first, words, nil)
		},
		"resets": func(what string, first, second *net.TCPConn) {
			_, _ = io.WriteString(first, "half a file")
			reset(first)
			hears(what, second, "half a file", syscall.ECONNRESET)
		},
		"closes its half, and the other resets": func(what string, first, second *net.TCPConn) {
			_ = first.CloseWrite()
			hears(what, second, "", nil)
			_, _ = io.WriteString(second, "half an answer")
			reset(second)
			hears(what, first, "half an answer", syscall.ECONNRESET)
		},
		"answers and resets while the other is still sending": func(what string, first, second *net.TCPConn) {
			wrote := make(chan error)
			go func() { _, err := io.Copy(second, zeros{}); wrote <- err }()
			_, _ = io.CopyN(io.Discard, first, 1<<20)
			_, _ = io.WriteString(first, "too large")
			reset(first)
			text, read := io.ReadAll(second) // one of the two hears of the reset, which says EPIPE after a FIN
			if err := errors.Join(read, <-wrote); string(text) != "too large" || !errors.Is(err, syscall.ECONNRESET) {
				t.Errorf("%s: %q and %v arrive", what, text, err)
			}
		},
	} {
		for range 5 { // most faults here are races
			for _, who := range []string{"the client ", "the pod "} {
				first, second := connect()
				_, _ = first.Write([]byte{0}) // a pod that resets before all of the way is there has only refused
				_, _ = second.Read([]byte{0})
				if who == "the pod " {
					first, second = second, first
				}
				_, _ = first.SetDeadline(time.Now().Add(3*patience)), second.SetDeadline(time.Now().Add(3*patience))
				end(who+name, first, second)
				_, _ = first.Close(), second.Close()
			}
		}
	}
}

func (w *world) passesEnds() {
	accepted := make(chan net.Conn)
	w.apply(true, w.service(w.podThat("a", func(c net.Conn) { accepted <- c; <-w.t.Context().Done() })))
	Ends(w.t, func() (client, pod *net.TCPConn) {
		c, err := net.DialTimeout("tcp", w.address(), patience)
		if err != nil {
			w.t.Fatal(err)
		}
		return c.(*net.TCPConn), (<-accepted).(*net.TCPConn)
	})
}
