package networktest

import (
	"net"
	"net/netip"
	"time"

	"holon/node/network"
)

// onTheNode is the Service's own port at the node's address.
func (w *world) onTheNode() string {
	return netip.AddrPortFrom(place(w.id).NodePorts[0], 8080).String()
}

func (w *world) answersOnTheNode() {
	s := w.service(w.podAt("far", network.Elsewhere), w.podAt("here", network.SameNode))
	w.apply(true, s)
	w.expectAt(w.onTheNode(), "")
	s.Ports[0].OnNodes, s.ExternalLocal = true, true
	if problems := w.apply(false, s); len(problems) > 0 {
		w.t.Errorf("problems: %v", problems)
	}
	w.expectAt(w.onTheNode(), "here")
	s.Endpoints[1].Ready = false
	w.apply(false, s)
	w.expectAt(w.onTheNode(), "")
}

// servesItsSources: the Service's address and its node port stay open to all, as in Kubernetes.
func (w *world) servesItsSources() {
	friend, stranger := net.IPv4(127, 0, 1, 7), net.IPv4(127, 0, 2, 7)
	s := w.service(w.pod("a"))
	pod, _ := w.answering("a")
	s.Ports = []network.Port{{Protocol: "TCP", Port: 8080, NodePort: nodePort, OnNodes: true}, {Protocol: "UDP", Port: 8080, OnNodes: true}}
	s.Endpoints[0].Ports = append(s.Endpoints[0].Ports, pod.Ports[0])
	s.Sources = []netip.Prefix{netip.MustParsePrefix("127.0.1.0/24")}
	w.apply(true, s)
	for address, want := range map[string]string{w.onTheNode(): "", w.nodePort(): "a", w.address(): "a"} {
		if got := w.greetingAt(address, stranger); got != want {
			w.t.Errorf("%q answers a stranger at %s, want %q", got, address, want)
		}
	}
	if got := w.greetingAt(w.onTheNode(), friend); got != "a" {
		w.t.Errorf("%q answers one of the sources", got)
	}

	from := func(client net.IP) net.Conn {
		c, err := (&net.Dialer{LocalAddr: &net.UDPAddr{IP: client}}).Dial("udp", w.onTheNode())
		if err != nil {
			w.t.Fatal(err)
		}
		w.t.Cleanup(func() { _ = c.Close() })
		return c
	}
	ignored := from(stranger)
	_, _ = ignored.Write([]byte("x"))
	w.says(from(friend), "x")
	_ = ignored.SetReadDeadline(time.Now().Add(patience / 100))
	if _, err := ignored.Read(make([]byte, 16)); err == nil {
		w.t.Error("a stranger's datagram is answered")
	}
}
