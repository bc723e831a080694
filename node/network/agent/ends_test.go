package agent

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"holon/node/network"
	"holon/node/network/networktest"
	"holon/node/network/nft"
	"holon/node/network/trunk"
)

// meshStream is one end of a stream between two daemons.
type meshStream struct{ net.Conn }

func (s meshStream) Reset() { _ = s.Close() }

// playDaemons connects the agent of a socket with a far pod, as the daemons of two nodes do.
func playDaemons(t *testing.T, socket string, pod net.Addr) {
	l, err := net.Listen("unix", filepath.Join(filepath.Dir(socket), FarSocketName))
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	trunks := &trunk.Trunks{Open: func(context.Context, string) (trunk.Stream, error) {
		here, there := net.Pipe()
		running.Go(func() {
			trunk.Serve(t.Context(), meshStream{there}, Relay(func(context.Context, trunk.Ask) (net.Conn, error) { return net.Dial("tcp", pod.String()) }))
		})
		return meshStream{here}, nil
	}}
	running.Go(func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			running.Go(func() { trunk.Receive(t.Context(), c, Relay(trunks.Dial)) })
		}
	})
	t.Cleanup(func() { l.Close(); trunks.Close(); running.Wait() })
}

func TestEndsPassTheDaemons(t *testing.T) {
	pod, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer pod.Close()
	socket := filepath.Join(t.TempDir(), "net.sock")
	playDaemons(t, socket, pod.Addr())
	place := network.Place{Range: netip.MustParsePrefix("10.96.0.0/16"), Local: netip.MustParsePrefix("127.236.0.0/16")}
	if _, err := begin(t, socket, "1").Apply(t.Context(), network.Update{Place: place, Services: []network.Service{{
		Name: "web", Address: netip.MustParseAddr("10.96.1.1"), Ports: []network.Port{{Protocol: "TCP", Port: 80}},
		Endpoints: []network.Endpoint{{Pod: "web", Node: "n2", Far: true, Address: netip.MustParseAddr("10.88.0.2"), Ready: true, Ports: []int32{80}}},
	}}}); err != nil {
		t.Fatal(err)
	}
	networktest.Ends(t, func() (*net.TCPConn, *net.TCPConn) {
		client, err := net.Dial("tcp", "127.236.1.1:80")
		if err != nil {
			t.Fatal(err)
		}
		server, err := pod.Accept()
		if err != nil {
			t.Fatal(err)
		}
		return client.(*net.TCPConn), server.(*net.TCPConn)
	})
}

// farGit is a Service whose pod is on the host b, as that and the host a know it. No daemon helps them.
func farGit(a, b *host) network.Service {
	introduce(a, b)
	s := b.git()
	s.Endpoints[0].Node = b.peer.Node
	b.tell(network.Update{Services: []network.Service{s}})
	s.Endpoints[0].Far, s.Endpoints[0].Routed = true, true
	a.tell(network.Update{Services: []network.Service{s}})
	return s
}

func TestEndsPassADirectConnection(t *testing.T) {
	a, b := pair(t)
	a.place.ProxyOnly = true
	s, accepted := farGit(a, b), make(chan net.Conn)
	b.pod.serve(":9000", func(c net.Conn) { accepted <- c; <-t.Context().Done() })
	s.Endpoints[0].Ports = []int32{9000, 0}
	a.tell(network.Update{Services: []network.Service{s}})
	s.Endpoints[0].Far = false
	b.tell(network.Update{Services: []network.Service{s}})
	networktest.Ends(t, func() (*net.TCPConn, *net.TCPConn) {
		return a.pod.mustDial("tcp", gitAddress+":22").(*net.TCPConn), (<-accepted).(*net.TCPConn)
	})
}

// Each client has one connection on which it waits for an answer, and one on which a request gets stuck.
// None has keepalive, and the kernel would not give up within the minute that they wait.
func TestConnectionsToALostHostAreReset(t *testing.T) {
	for _, path := range []string{"proxy", "kernel"} {
		t.Run(path, func(t *testing.T) {
			a, b := pair(t)
			a.place.ProxyOnly = true
			s := farGit(a, b)
			if path == "kernel" { // the agent would do it only with the kernel's WireGuard
				fast, place := nft.Services{Reaches: func(*network.Endpoint) bool { return true }}, a.place
				place.ProxyOnly = false
				a.do(func() error { fast.Apply(&network.Update{Place: place, Services: []network.Service{s}}); return nil })
				b.tell(network.Update{Whole: true}) // or the proxy could pass for it
			}
			var open []net.Conn
			for _, client := range []*netns{a.netns, a.netns, a.pod, a.pod} {
				c := client.mustDial("tcp", gitAddress+":22")
				c.(*net.TCPConn).SetKeepAlive(false)
				says(t, c, "hello")
				open = append(open, c)
			}
			b.sh("ip link set eth0 down")
			io.WriteString(open[0], "request")
			io.WriteString(open[2], "request")
			b.peer.Live, s.Endpoints[0].Ready = false, false
			a.meet(b.peer)
			a.tell(network.Update{Services: []network.Service{s}})
			for i, c := range open {
				if _, err := c.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
					t.Errorf("connection %d: %v", i, err)
				}
			}
		})
	}
}
