package agent

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"time"

	"holon/node/network"
)

// saysName answers with a name at a port, by TCP and by UDP.
func (n *netns) saysName(address, name string) {
	padded := fmt.Sprintf("%-40s", name)
	n.serve(address, func(c net.Conn) { io.WriteString(c, padded) })
	var c net.PacketConn
	if err := n.do(func() (err error) { c, err = net.ListenPacket("udp4", address); return err }); err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { c.Close() })
	go func() {
		b := make([]byte, 512)
		for _, from, err := c.ReadFrom(b); err == nil; _, from, err = c.ReadFrom(b) {
			c.WriteTo([]byte(padded), from)
		}
	}()
}

func TestALastingAddressFollowsItsPodOnEveryPort(t *testing.T) {
	h, other := pair(t)
	introduce(h, other)
	const at, elsewhere = "10.96.1.9:5432", "10.96.1.9:7"
	lead := func(pods ...netip.Addr) {
		s := network.Service{Namespace: "shop", Name: "db", Project: "shop", Lasting: netip.MustParseAddrPort(at).Addr()}
		for _, pod := range pods {
			s.Endpoints = append(s.Endpoints, network.Endpoint{Pod: pod.String(), Address: pod, Ready: true})
		}
		h.tell(network.Update{Services: []network.Service{s}})
	}
	h.pod.saysName(":5432", "first")
	h.pod.saysName(":7", "first, at another port")
	other.pod.saysName(":5432", "second")
	client := h.neighbour()

	lead(h.podIP)
	client.isSeen("the first pod", at, "first")
	client.isSeen("the first pod", elsewhere, "first, at another port")
	h.isSeen("from the host, the first pod", at, "first")
	flow := client.mustDial("udp", at)
	if said, err := seenBy(flow); said != "first" {
		t.Fatalf("the flow gets %q, %v", said, err)
	}

	lead(other.podIP)
	client.isSeen("the second pod", at, "second")
	if said, err := seenBy(flow); said != "second" {
		t.Errorf("a client that keeps its socket gets %q, %v", said, err)
	}

	h.sh("nft flush ruleset")
	client.isSeen("after a flush, the second pod", at, "second")
	h.sh("nft list table ip holon-lasting-10.96.0.0 | nft --check -f -") // owners save the whole ruleset, and load it at boot

	// A firewall that begins to drop by default must not take the address from the clients that have it.
	h.sh(`nft 'add table ip owners; add chain ip owners forward { type filter hook forward priority 0; policy drop; }; add rule ip owners forward accept'`)
	h.connect(h.client.Socket, "2") // a new agent looks at the firewall at once
	lead(h.podIP)
	client.isSeen("behind a firewall, the first pod", at, "first")

	lead()
	soon(t, "without a pod, clients are refused", func() error {
		if _, err := client.dial("tcp", at, time.Second); !errors.Is(err, syscall.ECONNREFUSED) {
			return fmt.Errorf("they get %w", err)
		}
		return nil
	})
}
