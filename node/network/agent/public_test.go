package agent

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"holon/node/network"
	"holon/node/network/internal/steer"
	"holon/testnet/testenv"
)

var floatingAddresses = []string{"192.0.2.240", "2001:db8::240"}

// holder is a host with two floating addresses, and another on its LAN.
type holder struct {
	*host
	lan *host
}

func newHolder(t *testing.T) holder {
	testenv.Need(t, testenv.Network, testenv.Root, testenv.That("to steer sockets with BPF", steer.Check()))
	h, lan := pair(t)
	h.sh(`ip address add 2001:db8::1/64 dev eth0 nodad; echo 1 >/proc/sys/net/bridge/bridge-nf-call-iptables
		ip address add 192.0.2.240/32 dev eth0; ip address add 2001:db8::240/128 dev eth0 nodad preferred_lft 0`)
	lan.sh("ip address add 2001:db8::2/64 dev eth0 nodad")
	h.pod.serve(":2222", func(c net.Conn) { io.WriteString(c, "pod"); io.Copy(c, c) })
	h.pod.answerUDP("udp4", ":2222", "pod")
	return holder{h, lan}
}

// balancer has a port by TCP and by UDP, on the floating addresses or on the node's.
func (h holder) balancer(port int32, onNodes bool) network.Service {
	s := network.Service{
		Namespace: "default", Name: fmt.Sprint("at-", port),
		Ports:     []network.Port{{Protocol: "TCP", Port: port, OnNodes: onNodes}, {Protocol: "UDP", Port: port, OnNodes: onNodes}},
		Endpoints: []network.Endpoint{{Pod: "pod", Address: h.podIP, Near: network.SameNode, Ready: true, Ports: []int32{2222, 2222}}},
	}
	for _, a := range floatingAddresses {
		if !onNodes {
			s.Floating = append(s.Floating, netip.MustParseAddr(a))
		}
	}
	return s
}

func (h holder) has(services ...network.Service) {
	h.t.Helper()
	if problems := h.tell(network.Update{Services: services}); len(problems) > 0 {
		h.t.Fatal(problems)
	}
}

// answerUDP answers each datagram with a word and what was said.
func (n *netns) answerUDP(protocol, address, word string) io.Closer {
	n.t.Helper()
	var c net.PacketConn
	if err := n.do(func() (err error) { c, err = net.ListenPacket(protocol, address); return err }); err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { c.Close() })
	go func() {
		b := make([]byte, 1<<16)
		for k, from, err := c.ReadFrom(b); err == nil; k, from, err = c.ReadFrom(b) {
			c.WriteTo(append([]byte(word), b[:k]...), from)
		}
	}()
	return c
}

// runDaemon says "own" at a port on all addresses, by TCP and UDP.
func (h holder) runDaemon(port int) (end func()) {
	h.t.Helper()
	var sockets []io.Closer
	for _, version := range []string{"4", "6"} {
		var l net.Listener
		if err := h.do(func() (err error) { l, err = net.Listen("tcp"+version, fmt.Sprint(":", port)); return err }); err != nil {
			h.t.Fatal(err)
		}
		go func() {
			for c, err := l.Accept(); err == nil; c, err = l.Accept() {
				io.WriteString(c, "own")
				c.Close()
			}
		}()
		sockets = append(sockets, l, h.answerUDP("udp"+version, fmt.Sprint(":", port), "own"))
	}
	end = func() {
		for _, s := range sockets {
			s.Close()
		}
	}
	h.t.Cleanup(end)
	return end
}

const refused = "refused"

// who says who answers. Its sockets are connected, so an answer from another address or port does not count.
func (n *netns) who(protocol, address string, port int) string {
	c, err := n.dial(protocol, net.JoinHostPort(address, fmt.Sprint(port)), time.Minute)
	word := make([]byte, 3)
	if err == nil {
		defer c.Close()
		if protocol == "udp" {
			err = askAgainAndAgain(c, word)
		} else {
			_, err = io.ReadFull(c, word)
		}
	}
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return refused
	case err != nil:
		return err.Error()
	}
	return string(word)
}

// askAgainAndAgain is a client of UDP. A datagram is lost if it arrives just as its port changes hands.
func askAgainAndAgain(c net.Conn, answer []byte) (err error) {
	for range 12 {
		c.SetDeadline(time.Now().Add(5 * time.Second))
		c.Write([]byte("??"))
		if _, err = io.ReadFull(c, answer); !errors.Is(err, os.ErrDeadlineExceeded) {
			break
		}
	}
	return err
}

// expect leaves IPv6 out for pods, which have none.
func (h holder) expect(when, want string, port int, addresses []string, clients ...*netns) {
	h.t.Helper()
	h.sh("echo 0 >/proc/sys/net/ipv4/icmp_ratelimit; echo 0 >/proc/sys/net/ipv6/icmp/ratelimit")
	for i, client := range clients {
		for _, a := range addresses {
			if strings.Contains(a, ":") && (client == h.pod || client == h.lan.pod) {
				continue
			}
			for _, protocol := range []string{"tcp", "udp"} {
				if got := client.who(protocol, a, port); got != want {
					h.t.Errorf("%s, client %d at %s port %d by %s: %s, want %s", when, i, a, port, protocol, got, want)
				}
			}
		}
	}
}

func (h holder) everybody() []*netns { return []*netns{h.lan.netns, h.lan.pod, h.netns, h.pod} }

var nodeAddresses = []string{"192.0.2.1", "2001:db8::1"}

func TestPublicFloatingPortsAreNotTheHosts(t *testing.T) {
	h := newHolder(t)
	h.runDaemon(22)
	first, later := h.balancer(22, false), h.balancer(53, false)
	h.has(first, later)
	for _, a := range floatingAddresses { // open connections keep nobody from the port either
		h.lan.mustDial("tcp", net.JoinHostPort(a, "53")).Read(make([]byte, 3))
	}
	h.runDaemon(53)
	for _, port := range []int{22, 53} {
		h.expect("at first", "pod", port, floatingAddresses, h.everybody()...)
		h.expect("at first", "own", port, nodeAddresses, h.lan.netns, h.netns)
	}
	for _, a := range floatingAddresses {
		c, large := h.lan.mustDial("udp", net.JoinHostPort(a, "53")), strings.Repeat("x", 5000)
		io.WriteString(c, large)
		answer := make([]byte, 2*len(large))
		if n, err := c.Read(answer); string(answer[:n]) != "pod"+large {
			t.Errorf("at %s an answer in fragments is lost: %v", a, err)
		}
	}

	// This is how Podman publishes ports.
	for _, chain := range []string{"PREROUTING", "OUTPUT"} {
		h.sh("for p in tcp udp; do iptables -t nat -A %s -m addrtype --dst-type LOCAL -p $p --dport 22 -j DNAT --to %s:80; done", chain, h.podIP)
	}
	h.expect("beside a host port", "pod", 22, floatingAddresses, h.everybody()...)
	h.sh("nft list table inet holon-public-10.96.0.0 | nft --check -f -") // owners save the whole ruleset, and load it at boot

	later.Endpoints = nil
	h.has(later)
	h.expect("without pods", refused, 53, floatingAddresses, h.everybody()...)
	later.Gone = true
	h.has(later)
	for _, a := range floatingAddresses {
		if got := h.lan.who("tcp", a, 53); got != "own" {
			t.Errorf("without the Service, %s answers at %s", got, a)
		}
	}
}

func TestPublicSourcesAndLocalPods(t *testing.T) {
	h := newHolder(t)
	outside, inside := []*netns{h.lan.netns, h.lan.pod}, []*netns{h.netns, h.pod}
	for port, addresses := range map[int][]string{443: floatingAddresses, 8443: nodeAddresses} {
		s := h.balancer(int32(port), port == 8443)
		sources := func(ranges ...string) {
			s.Sources = nil
			for _, r := range ranges {
				s.Sources = append(s.Sources, netip.MustParsePrefix(r))
			}
			h.has(s)
		}
		sources("198.51.100.0/24")
		h.expect("with other sources", refused, port, addresses, h.everybody()...)
		sources("192.0.2.2/32", "2001:db8::2/128")
		h.expect("with one source", "pod", port, addresses, outside...)
		h.expect("with one source", refused, port, addresses, inside...)
		sources("192.0.2.0/24", "2001:db8::/64")
		h.expect("with the LAN as source", "pod", port, addresses, h.everybody()...)

		s.ExternalLocal, s.Endpoints[0].Near = true, network.Elsewhere
		sources()
		h.expect("without a local pod", refused, port, addresses, outside...)
		h.expect("without a local pod", "pod", port, addresses, inside...)
		sources("198.51.100.0/24")
		h.expect("without a local pod, and with other sources", refused, port, addresses, h.everybody()...)
	}
}

func TestPublicPortsOfTheNodeYieldToTheHost(t *testing.T) {
	h := newHolder(t)
	endFirst := h.runDaemon(5432)
	h.tell(network.Update{Services: []network.Service{h.balancer(5432, true), h.balancer(6379, true), h.balancer(doorPortMax, true)}})
	h.expect("beside a daemon", "own", 5432, nodeAddresses, h.lan.netns, h.netns)
	h.expect("at a free port", "pod", 6379, nodeAddresses, h.everybody()...)
	h.tell(network.Update{Services: []network.Service{{Namespace: "default", Name: "git", Address: netip.MustParseAddr(gitAddress)}}})
	h.pod.asksTheNameServer() // whose door has the highest port

	endLater := h.runDaemon(6379)
	soon(t, "a daemon that starts later gets its clients, without an update", func() error {
		if got := h.lan.who("tcp", "192.0.2.1", 6379) + h.lan.who("udp", "192.0.2.1", 6379); got != "ownown" {
			return errors.New(got)
		}
		return nil
	})
	endFirst()
	endLater()
	h.agent.Process.Kill()
	h.agent.Wait()
	problems := h.tell(network.Update{})
	if len(problems) != 4 || !problems[0].Withheld || !strings.Contains(problems[0].Text, "delete its line from "+portsFile(h.client.Socket)) {
		t.Errorf("while the daemons are down: %+v", problems)
	}
	for _, port := range []int{5432, 6379} {
		h.expect("while the daemons are down", refused, port, nodeAddresses, h.everybody()...)
	}

	h.sh("sed -i /^5432/d %s", portsFile(h.client.Socket))
	soon(t, "a port is forgotten", func() error {
		if problems := h.tell(network.Update{}); len(problems) != 2 {
			return fmt.Errorf("%+v", problems)
		}
		return nil
	})
	h.expect("after that", "pod", 5432, nodeAddresses, h.everybody()...)

	h.place.Web.HTTP = 5432
	h.tell(network.Update{HTTP: &network.HTTP{Ingresses: []network.Ingress{{Namespace: "default", Name: "web"}}}})
	h.complains("5432/tcp, because Ingresses are served there")
}

func TestPublicPortsOutliveAFlushAnUpdateAndACrash(t *testing.T) {
	h := newHolder(t)
	h.runDaemon(22)
	h.runDaemon(53)
	empty := h.balancer(53, false)
	empty.Endpoints = nil
	h.has(h.balancer(22, false), empty)
	hasTable := func() bool { return strings.Contains(h.sh("nft list tables"), "holon-public") }
	open := h.lan.mustDial("tcp", "192.0.2.240:22")
	io.ReadFull(open, make([]byte, 3))

	h.agent.Process.Signal(syscall.SIGSTOP)
	h.sh("nft flush ruleset")
	h.expect("without pods, during a flush", refused, 53, floatingAddresses, h.netns)
	during := h.lan.mustDial("tcp", "192.0.2.240:22")
	h.agent.Process.Signal(syscall.SIGCONT)
	if word, _ := io.ReadAll(io.LimitReader(during, 3)); string(word) != "pod" {
		t.Errorf("%q answers during a flush", word)
	}
	during.Close()
	soon(t, "the table is back", func() error {
		if !hasTable() {
			return errors.New("it is not")
		}
		return nil
	})

	var clients sync.WaitGroup
	done, former := make(chan struct{}), h.agent
	clients.Go(func() {
		for connections := 0; ; connections++ {
			select {
			case <-done:
				t.Logf("%d connections during the update", connections)
				return
			case <-time.After(time.Millisecond):
			}
			if got := h.lan.who("tcp", floatingAddresses[connections%2], 22); got != "pod" {
				t.Errorf("during the update: %s", got)
			}
		}
	})
	h.connect(h.client.Socket, "2")
	h.tell(network.Update{})
	says(t, open, "still here")
	open.Close()
	former.Wait()
	close(done)
	clients.Wait()
	h.expect("after the update", "pod", 22, floatingAddresses, h.lan.netns, h.netns)

	h.agent.Process.Kill()
	h.agent.Wait()
	h.expect("after a crash", refused, 22, floatingAddresses, h.lan.netns, h.netns)
	if err := h.do(func() error { return End(t.Context(), h.client.Socket) }); err != nil || hasTable() {
		t.Errorf("the table is still there after the end: %v", err)
	}
	h.tell(network.Update{})
	h.expect("with the next agent", "pod", 22, floatingAddresses, h.lan.netns, h.netns)
	if err := h.do(func() error { return End(t.Context(), h.client.Socket) }); err != nil || hasTable() {
		t.Errorf("the table is still there after the end: %v", err)
	}
	if got := h.lan.who("tcp", "192.0.2.240", 22); got != "own" {
		t.Errorf("after the end: %s", got)
	}
}

func TestPublicPortsAreTheFirewallsToOpen(t *testing.T) {
	h := newHolder(t)
	h.sh(`iptables -A INPUT -m conntrack --ctstate ESTABLISHED,RELATED -j ACCEPT; iptables -A INPUT -j REJECT
		iptables -I INPUT -s 192.0.2.0/24 -d 192.0.2.240 -p tcp --dport 444 -j ACCEPT`)
	h.runDaemon(5432)
	elsewhere, allowed := h.balancer(445, false), h.balancer(444, false)
	elsewhere.Floating, allowed.Ports = []netip.Addr{netip.MustParseAddr("192.0.2.241")}, allowed.Ports[:1]
	h.tell(network.Update{
		Services: []network.Service{h.balancer(443, false), h.balancer(5432, true), h.balancer(8080, true), elsewhere, allowed},
		Overlay:  &network.Overlay{Node: "n1", Subnet: h.peer.Subnet, Port: h.peer.Port, Secret: h.secret, Exposure: network.Exposure{Address: h.peer.Address}},
	})
	h.complains("other machines cannot reach 443/tcp, 443/udp, 445/tcp, 445/udp, 8080/tcp, 8080/udp.")
	h.expect("behind the firewall", refused, 443, floatingAddresses[:1], h.lan.netns)
	h.tell(network.Update{Services: []network.Service{{Namespace: "default", Name: "at-5432", Gone: true}}})
	walled(h).obey()
	h.expect("after the printed lines", "pod", 443, floatingAddresses, h.lan.netns)
	h.expect("after the printed lines", "pod", 8080, nodeAddresses, h.lan.netns)
}

// The agent of an unprivileged container has no right to BPF.
func TestPublicPortsWithoutSteering(t *testing.T) {
	t.Parallel()
	h := newHosts(t, 1)[0]
	h.connectVia(h.client.Socket, "1", "setpriv", "--bounding-set=-bpf,-sys_admin", "--inh-caps=-all")
	s := h.git()
	s.Ports[0].OnNodes = true
	problems := h.tell(network.Update{Services: []network.Service{s}})
	if !slices.ContainsFunc(problems, func(p network.Problem) bool { return strings.Contains(p.Text, "take their ports from this host") }) {
		t.Errorf("it says %+v", problems)
	}
	says(t, h.pod.mustDial("tcp", "192.0.2.1:22"), "hello")
}

// In a testnet, listening at a floating address is what holding it means.
func TestASharedHostAnswersAtHeldAddresses(t *testing.T) {
	floating := netip.MustParseAddr("127.75.200.1")
	place := network.Place{
		Range: netip.MustParsePrefix("10.96.0.0/16"), Local: netip.MustParsePrefix("127.236.0.0/16"), NodePorts: []netip.Addr{netip.MustParseAddr("127.75.0.1")},
	}
	pod := echo(t)
	c := begin(t, filepath.Join(t.TempDir(), "net.sock"), "1")
	u := network.Update{
		Place: place, HTTP: &network.HTTP{Ingresses: []network.Ingress{{Namespace: "default", Name: "web"}}},
		Services: []network.Service{{
			Namespace: "default", Name: "proxy", Floating: []netip.Addr{floating},
			Ports: []network.Port{{Protocol: "TCP", Port: 443, NodePort: 30443}}, Endpoints: []network.Endpoint{pod},
		}},
	}
	for _, held := range [][]network.Float{nil, {{Address: floating}}, nil} {
		u.Floats = &network.Floats{Addresses: held}
		if problems, err := c.Apply(t.Context(), u); err != nil || len(problems) > 0 {
			t.Fatal(problems, err)
		}
		for _, port := range []uint16{80, 30443, 443} {
			soon(t, fmt.Sprint("port ", port, " follows ", held), func() error {
				conn, err := net.Dial("tcp", netip.AddrPortFrom(floating, port).String())
				if (err == nil) != (held != nil) {
					return fmt.Errorf("a connection gives %v", err)
				}
				if err == nil {
					defer conn.Close()
					if port != 80 { // the Service has 443, not the Ingress
						says(t, conn, "hello")
					}
				}
				return nil
			})
		}
	}
}
