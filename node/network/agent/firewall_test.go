package agent

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"

	"holon/node/network"
)

// walled is a host whose pod is published at port 8080 and stands behind a Service, and a machine on its LAN. Like
// netavark's nftables driver, Podman has put nothing into iptables there.
type walled struct {
	*host
	lan *host
}

func newWalled(t *testing.T, firewall string) walled {
	h, lan := pair(t)
	h.sh("bridge link set dev pod hairpin on; iptables -F; iptables -t nat -F\n%s", firewall)
	lan.sh("ip route add 10.244.1.0/24 via 192.0.2.1")
	lan.serve(":81", func(c net.Conn) { io.WriteString(c, c.RemoteAddr().(*net.TCPAddr).IP.String()) })
	h.tell(network.Update{
		Services: []network.Service{{
			Namespace: "default", Name: "web", Address: netip.MustParseAddr("10.96.1.1"), Ports: []network.Port{{Protocol: "TCP", Port: 80}},
			Endpoints: []network.Endpoint{{Pod: "web-1", Node: "n1", Address: h.podIP, Ready: true, Ports: []int32{80}}},
		}},
		Overlay: &network.Overlay{
			Node: "n1", Subnet: h.peer.Subnet, Port: h.peer.Port, Secret: h.secret,
			Exposure: network.Exposure{Address: h.peer.Address, Ports: []network.OpenPort{
				{Use: network.Published, Protocol: "TCP", Port: 8080, Pod: netip.AddrPortFrom(h.podIP, 80)},
			}},
		},
	})
	return walled{h, lan}
}

func sees(n *netns, address, as string) error {
	if seen, err := n.ask(address); seen != as {
		return errors.Join(fmt.Errorf("%s sees %q, not %s", address, seen, as), err)
	}
	return nil
}

func (w walled) podsWork(when string) {
	w.t.Helper()
	soon(w.t, "the pod reaches the LAN "+when, func() error { return sees(w.pod, "192.0.2.2:81", "192.0.2.1") })
	soon(w.t, "the pod reaches a Service "+when, func() error { return sees(w.pod, "10.96.1.1:80", "10.244.1.1") })
}

func (w walled) published() error { return sees(w.lan.netns, "192.0.2.1:8080", "192.0.2.2") }

// obey runs the commands that the host prints, as its owner would, until it has no more to say.
func (w walled) obey() {
	w.t.Helper()
	done := map[string]bool{}
	soon(w.t, "nothing is blocked", func() error {
		problems := w.tell(network.Update{})
		for _, p := range problems {
			if _, commands, found := strings.Cut(p.Text, "run as root: "); found && !done[commands] {
				done[commands] = true
				w.t.Log(p.Text)
				w.sh("%s", commands)
			}
		}
		if len(problems) > 0 {
			return fmt.Errorf("%+v", problems)
		}
		return nil
	})
}

func TestPodsPassDockersForwardPolicyAndAFlush(t *testing.T) {
	w := newWalled(t, "iptables -P FORWARD DROP")
	for _, when := range []string{"at first", "after a flush"} {
		w.podsWork(when)
		soon(t, "the host port answers "+when, w.published)
		soon(t, "the host reaches it "+when, func() error { return sees(w.netns, "192.0.2.1:8080", "192.0.2.1") })
		soon(t, "so does the pod itself "+when, func() error { return sees(w.pod, "192.0.2.1:8080", "10.244.1.1") })
		if seen, err := w.lan.ask("10.244.1.2:80"); err == nil {
			t.Errorf("%s the LAN gets past FORWARD to a port that is not published, as %s", when, seen)
		}
		w.complains("[]")
		w.sh("nft list table ip holon-ports | nft --check -f -") // owners save the whole ruleset, and load it at boot
		w.sh("nft flush ruleset; iptables -P FORWARD DROP")
	}
}

func TestAHostPortIsOpenOnlyIfTheOwnerSaysSo(t *testing.T) {
	w := newWalled(t, `iptables -A INPUT -m conntrack --ctstate ESTABLISHED,RELATED -j ACCEPT
		iptables -A INPUT -j REJECT; iptables -A FORWARD -j REJECT`)
	w.podsWork("before a final REJECT")
	w.complains("other machines cannot reach 8080/tcp")
	if w.published() == nil {
		t.Error("the port is open though INPUT refuses it")
	}
	w.sh("iptables -I INPUT -s 192.0.2.2 -p tcp --dport 8080 -j ACCEPT")
	soon(t, "the port follows INPUT", w.published)
	w.complains("[]")
	w.sh("iptables -R INPUT 1 -s 192.0.2.3 -p tcp --dport 8080 -j ACCEPT")
	w.complains("8080/tcp")
	if w.published() == nil {
		t.Error("the port is open for another client than the one that INPUT names")
	}
	w.obey()
	soon(t, "the printed line opens the port", w.published)
}

func TestWhatNftablesDropsIsFoundAndMendedByThePrintedLines(t *testing.T) {
	// No policy and no name gives this firewall away.
	w := newWalled(t, `nft 'add table inet wall; add chain inet wall rest; add rule inet wall rest reject
		add chain inet wall in { type filter hook input priority 10; }
		add chain inet wall through { type filter hook forward priority 10; }
		add rule inet wall in ct state established,related accept; add rule inet wall in iif lo accept
		add rule inet wall in jump rest; add rule inet wall through jump rest'`)
	w.complains("it drops packets from pods to DNS, from pods to Services, from pods to the outside.")
	w.complains("other machines cannot reach 8080/tcp")
	w.obey()
	w.podsWork("after the printed lines")
	soon(t, "the host port answers", w.published)
}

func TestProbesReachNobody(t *testing.T) {
	w := newWalled(t, "")
	const count = `nft 'add table ip seen; add chain ip seen in { type filter hook prerouting priority 0; }
		add rule ip seen in ip protocol { tcp, udp, icmp } counter'`
	for _, n := range []*netns{w.pod, w.lan.netns} {
		n.sh("%s", count)
	}
	for _, how := range []string{"tcp-reset", "icmp-port-unreachable"} {
		w.sh("iptables -I FORWARD -i eth0 -p tcp -j REJECT --reject-with %s", how)
		w.complains("8080/tcp")
		w.sh("iptables -D FORWARD 1")
		w.complains("[]")
	}
	for _, n := range []*netns{w.pod, w.lan.netns} {
		if seen := n.sh("nft list table ip seen"); !strings.Contains(seen, "packets 0 ") {
			t.Errorf("a probe or the answer to one has left the host:\n%s", seen)
		}
	}
}
