package agent

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"holon/node/network"
	"holon/node/network/route"
)

const gitAddress = "10.96.1.1"

// git is a Service on the ports of sshd and dnsmasq. Its pod echoes.
func (h *host) git() network.Service {
	h.pod.serve(":2222", func(c net.Conn) { io.Copy(c, c) })
	h.pod.serveUDP(":2222", "pod")
	return network.Service{
		Namespace: "default", Name: "git", Address: netip.MustParseAddr(gitAddress),
		Ports:     []network.Port{{Protocol: "TCP", Port: 22}, {Protocol: "UDP", Port: 53}},
		Endpoints: []network.Endpoint{{Pod: "git", Address: h.podIP, Ready: true, Ports: []int32{2222, 2222}}},
	}
}

func (n *netns) serve(address string, talk func(net.Conn)) net.Listener {
	n.t.Helper()
	var l net.Listener
	if err := n.do(func() (err error) { l, err = net.Listen("tcp4", address); return err }); err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { l.Close() })
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go func() { defer c.Close(); talk(c) }()
		}
	}()
	return l
}

func (n *netns) serveUDP(address, answer string) {
	n.t.Helper()
	var c net.PacketConn
	if err := n.do(func() (err error) { c, err = net.ListenPacket("udp4", address); return err }); err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { c.Close() })
	go func() {
		b := make([]byte, 512)
		for _, from, err := c.ReadFrom(b); err == nil; _, from, err = c.ReadFrom(b) {
			c.WriteTo([]byte(answer), from)
		}
	}()
}

func (n *netns) dial(protocol, address string, patience time.Duration) (c net.Conn, err error) {
	if err = n.do(func() (err error) { c, err = net.DialTimeout(protocol, address, patience); return err }); err == nil {
		n.t.Cleanup(func() { c.Close() })
		c.SetDeadline(time.Now().Add(time.Minute))
	}
	return c, err
}

func (n *netns) mustDial(protocol, address string) net.Conn {
	n.t.Helper()
	c, err := n.dial(protocol, address, time.Minute)
	if err != nil {
		n.t.Fatal(err)
	}
	return c
}

// podAnswers sends datagrams from one port until the pod answers.
func podAnswers(t *testing.T, when string, c net.Conn) {
	t.Helper()
	soon(t, when, func() error {
		b := make([]byte, 512)
		c.SetDeadline(time.Now().Add(200 * time.Millisecond))
		c.Write([]byte("?"))
		n, err := c.Read(b)
		if err == nil && string(b[:n]) != "pod" {
			t.Fatalf("%s: %q answers", when, b[:n])
		}
		return err
	})
}

// runDaemons takes ports on all addresses of the host, and fails the test if anybody connects.
func (h *host) runDaemons(ports ...int) {
	for _, port := range ports {
		h.serve(fmt.Sprint(":", port), func(c net.Conn) { h.t.Errorf("a program of the host got a connection to %s", c.LocalAddr()) })
		h.serveUDP(fmt.Sprint(":", port), "host")
	}
}

func TestServicesAndTheHostShareNoPort(t *testing.T) {
	for _, first := range []string{"host", "Service"} {
		t.Run("first the "+first, func(t *testing.T) {
			h := newHosts(t, 1)[0]
			h.place.ProxyOnly = true
			if first == "host" {
				h.runDaemons(22, 53, 6379, doorPortMax)
			}
			if problems := h.tell(network.Update{Services: []network.Service{h.git()}}); len(problems) > 0 {
				t.Fatal(problems)
			}
			if first != "host" {
				h.runDaemons(22, 53, 6379)
			}
			// This is how Podman publishes ports.
			for _, chain := range []string{"PREROUTING", "OUTPUT"} {
				h.sh("iptables -t nat -A %s -m addrtype --dst-type LOCAL -p tcp -j DNAT --to %s:80", chain, h.podIP)
			}
			for _, client := range []*netns{h.netns, h.pod} {
				says(t, client.mustDial("tcp", gitAddress+":22"), "hello")
				podAnswers(t, "UDP", client.mustDial("udp", gitAddress+":53"))
				client.asksTheNameServer()
				for _, nobody := range []string{gitAddress + ":6379", "10.96.7.7:22", "10.96.0.10:22"} {
					if _, err := client.dial("tcp", nobody, time.Minute); !errors.Is(err, syscall.ECONNREFUSED) {
						t.Errorf("a connection to %s gives %v", nobody, err)
					}
				}
				client.sh("busybox ping -c1 -W30 " + gitAddress)
			}
		})
	}
}

func (n *netns) asksTheNameServer() {
	n.t.Helper()
	const question = "\x00\x01\x01\x00\x00\x01\x00\x00\x00\x00\x00\x00\x03git\x07default\x03svc\x07cluster\x05local\x00\x00\x01\x00\x01"
	for protocol, prefix := range map[string]string{"udp": "", "tcp": string([]byte{0, byte(len(question))})} {
		c, b := n.mustDial(protocol, "10.96.0.10:53"), make([]byte, 512)
		io.WriteString(c, prefix+question)
		if k, err := c.Read(b); !strings.Contains(string(b[:k]), string(netip.MustParseAddr(gitAddress).AsSlice())) {
			n.t.Errorf("by %s the name server says %q: %v", protocol, b[:k], err)
		}
	}
}

func TestTheHostGetsNothingWhileServicesAreDown(t *testing.T) {
	h := newHosts(t, 1)[0]
	h.place.ProxyOnly = true
	h.runDaemons(22)
	h.tell(network.Update{Services: []network.Service{h.git()}})
	flow := h.pod.mustDial("udp", gitAddress+":53")
	podAnswers(t, "at first", flow)
	h.agent.Process.Kill()
	h.agent.Wait()
	h.runDaemons(doorPortMax, doorPortMax-1, doorPortMax-2, doorPortMax-3)
	for _, then := range []string{"true", "nft flush ruleset"} {
		h.sh("%s", then)
		for _, client := range []*netns{h.netns, h.pod} {
			if _, err := client.dial("tcp", gitAddress+":22", 300*time.Millisecond); err == nil {
				t.Errorf("after %q somebody accepts", then)
			}
		}
	}
	h.tell(network.Update{})
	podAnswers(t, "with the next agent", flow)
}

// The agent is stopped for a while, so that there is traffic in both directions before it can restore the table.
func TestConnectionsOutliveAFlush(t *testing.T) {
	h := newHosts(t, 1)[0]
	h.place.ProxyOnly = true
	h.tell(network.Update{Services: []network.Service{h.git()}})
	saved := h.sh("nft list ruleset")
	for _, reload := range []string{"nft flush ruleset", "nft -f - <<'END'\nflush ruleset\n" + saved + "END"} {
		streams := []net.Conn{h.mustDial("tcp", gitAddress+":22"), h.pod.mustDial("tcp", gitAddress+":22")}
		text := strings.Repeat("x", 8<<20)
		for _, c := range streams {
			says(t, c, "hello")
			go io.WriteString(c, text)
			c.Read(make([]byte, 1))
		}
		h.agent.Process.Signal(syscall.SIGSTOP)
		h.sh("%s", reload)
		flow := h.pod.mustDial("udp", gitAddress+":53")
		flow.Write([]byte("?"))
		time.AfterFunc(time.Second, func() { h.agent.Process.Signal(syscall.SIGCONT) })
		for _, c := range streams {
			if n, err := io.CopyN(io.Discard, c, int64(len(text)-1)); err != nil {
				t.Fatalf("after %d bytes: %v", n, err)
			}
		}
		podAnswers(t, "after the flush", flow)
	}
}

// A version without doors had the whole range local, and listened on the Services' addresses.
func TestTakingOverFromAVersionWithoutDoors(t *testing.T) {
	h := newHosts(t, 1)[0]
	h.place.ProxyOnly = true
	if err := h.do(func() error { return route.Claim(h.place.Local) }); err != nil {
		t.Fatal(err)
	}
	former := h.serve(gitAddress+":22", func(c net.Conn) { io.Copy(c, c) })
	open := []net.Conn{h.mustDial("tcp", gitAddress+":22"), h.pod.mustDial("tcp", gitAddress+":22")}
	for _, c := range open {
		says(t, c, "hello")
	}
	h.tell(network.Update{Services: []network.Service{h.git()}})
	former.Close()
	h.runDaemons(22, 6379)
	later := h.mustDial("tcp", gitAddress+":22")
	if _, err := h.pod.dial("tcp", gitAddress+":6379", time.Minute); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("a port that the Service lacks gives %v", err)
	}
	if err := h.do(func() error { _, err := route.Unclaim(h.place.Local); return err }); err != nil {
		t.Fatal(err)
	}
	for _, c := range open {
		says(t, c, "still here")
		c.Close()
	}
	soon(t, "the range is not local any more", func() error {
		if routes := h.sh("ip route show table local"); strings.Contains(routes, "local 10.96.0.0/12") {
			return errors.New(routes)
		}
		return nil
	})
	says(t, later, "still here")
}

func TestFlowsMoveToTheNextAgent(t *testing.T) {
	h := newHosts(t, 1)[0]
	h.place.ProxyOnly = true
	h.tell(network.Update{Services: []network.Service{h.git()}})
	flow, stream := h.pod.mustDial("udp", gitAddress+":53"), h.pod.mustDial("tcp", gitAddress+":22")
	podAnswers(t, "at first", flow)
	former := h.agent
	h.connect(h.client.Socket, "2")
	h.tell(network.Update{})
	says(t, stream, "still here")
	stream.Close()
	if err := former.Wait(); err != nil {
		t.Fatal(err)
	}
	podAnswers(t, "with the next agent", flow)
	says(t, h.pod.mustDial("tcp", gitAddress+":22"), "hello")
}
