package agent

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"holon/node/network"
	"holon/node/network/wireguard"
)

func pair(t *testing.T) (a, b *host) {
	t.Parallel()
	all := newHosts(t, 2)
	return all[0], all[1]
}

func introduce(a, b *host) {
	a.t.Helper()
	a.meet(b.peer)
	b.meet(a.peer)
	a.pod.reaches("from pod to pod", b, a.podIP)
}

func (h *host) complains(words string) {
	h.t.Helper()
	soon(h.t, "it says "+words, func() error {
		if said := fmt.Sprint(h.tell(network.Update{})); !strings.Contains(said, words) {
			return errors.New(said)
		}
		return nil
	})
}

func TestOverlayOutlivesChanges(t *testing.T) {
	a, b := pair(t)
	introduce(a, b)
	t.Log(a.sh("ip -d -o link show holon-wg"))
	a.reaches("from the host", b, network.Gateway(a.peer.Subnet))

	for i, h := range []*host{a, b} {
		h.peer.Address = netip.AddrFrom4([4]byte{192, 0, 2, byte(101 + i)})
		h.sh("ip -4 address flush dev eth0; ip address add %s/24 dev eth0", h.peer.Address)
	}
	introduce(a, b)

	old := b.agent
	b.connect(b.client.Socket, "2")
	b.tell(network.Update{})
	if err := old.Wait(); err != nil {
		t.Fatal(err)
	}
	a.pod.reaches("after an update", b, a.podIP)

	b.sh("ip route add 10.245.7.0/24 dev eth0")
	_ = b.agent.Process.Kill()
	_ = b.agent.Wait()
	b.tell(network.Update{})
	a.pod.reaches("after a crash, with a new route in the pod range", b, a.podIP)

	a.sh("ip link delete holon-wg; nft delete table ip holon-pods")
	a.pod.reaches("after somebody has tidied up", b, a.podIP)

	b.meet()
	soon(t, "an evicted node is shut out", func() error {
		if _, err := a.pod.ask(b.podIP.String() + ":80"); err == nil {
			return errors.New("it is answered")
		}
		return nil
	})
}

func TestOverlayIsRelayed(t *testing.T) {
	t.Parallel()
	all := newHosts(t, 3)
	a, b, relay := all[0], all[1], all[2]
	a.sh("iptables -A INPUT -s %[1]s -j DROP; iptables -A OUTPUT -d %[1]s -j DROP", b.peer.Address)
	relay.sh("ip link delete holon0; echo 0 >/proc/sys/net/ipv4/ip_forward") // it has never had a pod
	relay.meet(a.peer, b.peer)
	a.peer.Via, b.peer.Via = "n3", "n3"
	a.meet(b.peer, relay.peer)
	b.meet(a.peer, relay.peer)
	a.pod.reaches("through the relay", b, a.podIP)
	a.complains("no tunnel to n2 at 192.0.2.2, so n3 relays the packets; open UDP port 6473")
	a.sh("iptables -F INPUT; iptables -F OUTPUT")
	a.complains("[]")
}

func TestOverlayLeavesNothing(t *testing.T) {
	a, b := pair(t)
	b.sh("iptables -P FORWARD DROP") // as Docker has it
	const look = "ls /proc/sys/net/ipv4/conf; ip -4 route show table all | sed s/linkdown.//; nft list tables; iptables -S"
	before := b.sh(look)
	for _, crash := range []bool{false, true} {
		introduce(a, b)
		if crash {
			b.agent.Process.Kill()
			b.agent.Wait()
			b.place.Pods = netip.Prefix{}
			b.tell(network.Update{})
		}
		if err := b.do(func() error { return End(t.Context(), b.client.Socket) }); err != nil {
			t.Fatal(err)
		}
		if after := b.sh(look); after != before {
			t.Fatalf("with a crash: %v; before:\n%s\nafter:\n%s", crash, before, after)
		}
	}
}

// offer puts the pod of b behind a Service at 10.96.1.1.
func offer(a, b *host) {
	web := network.Service{
		Namespace: "default", Name: "web", Address: netip.MustParseAddr("10.96.1.1"), Ports: []network.Port{{Protocol: "TCP", Port: 80}},
		Endpoints: []network.Endpoint{{Pod: "web-1", Node: "n2", Address: b.podIP, Ready: true, Ports: []int32{80}}},
	}
	b.tell(network.Update{Services: []network.Service{web}})
	web.Endpoints[0].Far, web.Endpoints[0].Routed = true, true
	a.tell(network.Update{Services: []network.Service{web}})
	b.meet(a.peer)
	a.meet(b.peer)
}

func TestOverlayIsTheFastPathOnlyInTheKernel(t *testing.T) {
	a, b := pair(t)
	offer(a, b)
	a.pod.reaches("from pod to pod", b, a.podIP)
	want := network.Gateway(b.peer.Subnet) // from where the proxy calls
	if strings.Contains(a.sh("ip -d link show holon-wg"), "wireguard") {
		want = a.podIP
	}
	time.Sleep(wireguard.BeatEvery) // until then the tunnel is not known to work
	soon(t, "the pod behind the Service sees "+want.String(), func() error {
		a.tell(network.Update{})
		if seen, err := a.pod.ask("10.96.1.1:80"); seen != want.String() {
			return fmt.Errorf("it sees %q: %v", seen, err)
		}
		return nil
	})
	soon(t, "the host is served, too", func() error { _, err := a.ask("10.96.1.1:80"); return err })
}

func TestOverlayServesWithoutDaemons(t *testing.T) {
	a, b := pair(t)
	a.sh("iptables -A OUTPUT -p udp -j DROP") // so no tunnel is the way
	offer(a, b)
	soon(t, "the Service answers", func() error { _, err := a.pod.ask("10.96.1.1:80"); return err })
	b.tell(network.Update{Whole: true})
	if said, err := a.pod.ask("10.96.1.1:80"); err == nil {
		t.Errorf("a pod that is behind no Service says %q", said)
	}
}

func TestOverlaySaysWhatIsWrong(t *testing.T) {
	a, b := pair(t)
	b.sh("ip route add 10.245.7.0/24 dev eth0")
	if _, err := b.client.Apply(t.Context(), network.Update{Place: b.place}); err == nil ||
		!strings.Contains(err.Error(), "10.245.7.0/24 on eth0, which is in the range of pods") {
		t.Errorf("a range that the LAN uses: %v", err)
	}
	a.sh(`nft 'add table inet wall; add chain inet wall through { type filter hook forward priority 0; policy drop; }'
		ip route add default dev eth0; ip link add taken up type vxlan id 1 dstport 6473`)
	b.peer.Subnet = netip.MustParsePrefix("172.20.1.0/24")
	a.meet(b.peer)
	a.complains("nft insert rule inet wall through iifname holon0 accept")
	a.complains("give all nodes the same --pod-range")
	a.complains("UDP port 6473 (--tunnel-port)")
}
