package proxy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"holon/node/network"
	"holon/testnet/testenv"
)

// troubled is a proxy with two Services: one whose pod is what a test makes of it, and a healthy one.
type troubled struct {
	*Proxy
	t      *testing.T
	logged bytes.Buffer
}

const sickPort, healthyPort = 8080, 8081

var troubledPlace = network.Place{Range: netip.MustParsePrefix("127.228.0.0/24"), Local: netip.MustParsePrefix("127.228.0.0/24")}

var troubledAddress = netip.MustParseAddr("127.228.0.20")

func newTroubled(t *testing.T, sick func(context.Context) (net.Conn, error)) *troubled {
	p := &troubled{t: t}
	p.Proxy = New(func(ctx context.Context, to network.Target) (net.Conn, error) {
		if to.Port() == sickPort {
			return sick(ctx)
		}
		return podThat(func(c net.Conn) { _, _ = io.WriteString(c, "well") }), nil
	}, slog.New(slog.NewTextHandler(&p.logged, nil)))
	t.Cleanup(p.Close)
	u := network.Update{Place: troubledPlace, Whole: true}
	for name, port := range map[string]int32{"sick": sickPort, "healthy": healthyPort} {
		u.Services = append(u.Services, network.Service{
			Name: name, Address: troubledAddress, Ports: []network.Port{{Protocol: "TCP", Port: port}},
			Endpoints: []network.Endpoint{{Pod: name, Address: netip.MustParseAddr("127.0.0.1"), Ready: true, Ports: []int32{port}}},
		})
	}
	if problems, err := p.Apply(t.Context(), u); err != nil || len(problems) > 0 {
		t.Fatal(problems, err)
	}
	return p
}

func podThat(serve func(net.Conn)) net.Conn {
	near, far := net.Pipe()
	go func() { defer far.Close(); serve(far) }()
	return near
}

// clients connects some times; those that are reset at once are left out.
func (p *troubled) clients(port uint16, count int) (all []net.Conn) {
	for range count {
		if c, err := net.Dial("tcp", netip.AddrPortFrom(troubledAddress, port).String()); err == nil {
			p.t.Cleanup(func() { _ = c.Close() })
			_ = c.SetDeadline(time.Now().Add(time.Minute))
			all = append(all, c)
		}
	}
	return all
}

func (p *troubled) othersAreServed() {
	p.t.Helper()
	c := p.clients(healthyPort, 1)[0]
	defer c.Close()
	if text, err := io.ReadAll(c); string(text) != "well" {
		p.t.Errorf("the healthy Service says %q: %v", text, err)
	}
}

func (p *troubled) awaitOpen(want int64) {
	p.t.Helper()
	testenv.Eventually(p.t, fmt.Sprint(want, " open connections"), func() error {
		open := int64(p.conns.Len())
		return testenv.Unless(open == want, open)
	})
}

func TestAThousandConnectionsToAPodThatDoesNotAccept(t *testing.T) {
	p := newTroubled(t, func(ctx context.Context) (net.Conn, error) { <-ctx.Done(); return nil, ctx.Err() })
	waiting := p.clients(sickPort, 1000)
	p.othersAreServed()
	for _, c := range waiting {
		if _, err := io.ReadAll(c); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("a client is not reset: %v", err)
		}
	}
	p.awaitOpen(0)
}

func TestOneClientFillsAPort(t *testing.T) {
	p := newTroubled(t, func(context.Context) (net.Conn, error) {
		return podThat(func(c net.Conn) { _, _ = io.Copy(c, c) }), nil
	})
	other := func() net.Conn {
		from := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}}
		c, err := from.Dial("tcp", netip.AddrPortFrom(troubledAddress, sickPort).String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		return c
	}
	echoes := func(c net.Conn) bool {
		_, _ = c.Write([]byte{1})
		_, err := c.Read([]byte{0})
		return err == nil
	}
	early := other() // the one that is idle for the longest
	const excess = 100
	p.clients(sickPort, connsPerPortMax+excess)
	if !echoes(other()) || !echoes(early) {
		t.Error("another client is shut out")
	}
	p.othersAreServed()
	time.Sleep(patience + patience/10)
	if !echoes(p.clients(sickPort, 1)[0]) {
		t.Error("idle connections shut their own client out")
	}
	p.awaitOpen(connsPerPortMax)
	p.Close()
	if n := strings.Count(p.logged.String(), "too many connections"); n == 0 || n > excess/10 {
		t.Errorf("%d connections too many are logged in %d lines", excess, n)
	}
}

// A resolver asks each question from a new port.
func TestNewFlowsDisplaceIdleOnes(t *testing.T) {
	pod, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer pod.Close()
	go func() { // it tells each flow by which port it knows it
		for _, from, err := pod.ReadFrom(make([]byte, 1)); err == nil; _, from, err = pod.ReadFrom(make([]byte, 1)) {
			_, _ = pod.WriteTo([]byte(from.String()), from)
		}
	}()
	p := New(nil, slog.New(slog.DiscardHandler))
	defer p.Close()
	at := pod.LocalAddr().(*net.UDPAddr).AddrPort()
	if problems, err := p.Apply(t.Context(), network.Update{Place: troubledPlace, Services: []network.Service{{
		Name: "dns", Address: troubledAddress, Ports: []network.Port{{Protocol: "UDP", Port: sickPort}},
		Endpoints: []network.Endpoint{{Pod: "dns", Address: at.Addr(), Ready: true, Ports: []int32{int32(at.Port())}}},
	}}}); err != nil || len(problems) > 0 {
		t.Fatal(problems, err)
	}
	dial := func() net.Conn {
		c, err := net.Dial("udp", netip.AddrPortFrom(troubledAddress, sickPort).String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		_ = c.SetDeadline(time.Now().Add(time.Minute))
		return c
	}
	ask := func(c net.Conn) string {
		b := make([]byte, 100)
		_, _ = c.Write([]byte{1})
		n, err := c.Read(b)
		if err != nil {
			t.Fatalf("with %d flows: %v", p.flows.Len(), err)
		}
		return string(b[:n])
	}
	busy := dial()
	knownAs := ask(busy)
	for range flowsPerPortMax + 500 {
		if ask(dial()); ask(busy) != knownAs {
			t.Fatal("a busy flow was dropped")
		}
	}
	if p.flows.Len() > flowsPerPortMax {
		t.Errorf("there are %d flows", p.flows.Len())
	}
}

func TestAClientThatNeverReads(t *testing.T) {
	const heldMax = 64 << 20 // above what any kernel buffers for two sockets
	var sent atomic.Int64
	stalled := make(chan struct{})
	p := newTroubled(t, func(context.Context) (net.Conn, error) {
		return podThat(func(c net.Conn) {
			defer close(stalled)
			for chunk := make([]byte, 64<<10); sent.Add(int64(len(chunk))) < heldMax; {
				_ = c.SetWriteDeadline(time.Now().Add(300 * time.Millisecond))
				if _, err := c.Write(chunk); err != nil {
					return
				}
			}
		}), nil
	})
	deaf := p.clients(sickPort, 1)[0]
	if <-stalled; sent.Load() >= heldMax {
		t.Errorf("the proxy took %d bytes that nobody reads", sent.Load())
	}
	p.othersAreServed()
	_ = deaf.Close()
	p.awaitOpen(0)
}
