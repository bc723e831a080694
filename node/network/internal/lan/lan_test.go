package lan

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"testing"

	"holon/crdt/state"
	"holon/node/network"
	"holon/testnet/testenv"
)

// All of these are on one LAN, and only eth0 has an address.
const manyInterfaces = `
ip link add switch type bridge forward_delay 0
for i in 0 1 2; do
	ip link add eth$i address 02:00:00:00:00:1$i type veth peer name port$i
	ip link set port$i master switch up
	ip link set eth$i up
done
ip link add vms address 02:00:00:00:00:21 type bridge forward_delay 0
ip link set eth2 master vms
ip link add shim link eth1 address 02:00:00:00:00:22 type macvlan mode bridge
ip link add guest link eth1 address 02:00:00:00:00:23 type macvtap
for name in switch vms shim; do ip link set $name up; done
ip address add 192.0.2.5/24 dev eth0
`

func TestAHostsOwnAnswersCostItNoAddress(t *testing.T) {
	testenv.Need(t, testenv.Hours, testenv.Program("ip"))
	testenv.Isolated(t, func() {
		if err := testenv.Script(manyInterfaces)(); err != nil {
			t.Fatal(err)
		}
		var mu sync.Mutex
		var last state.Floating
		h := New(Config{Pause: func([]netip.Addr) error { return nil }, Changed: func(r state.Floating) {
			mu.Lock()
			defer mu.Unlock()
			if len(r.Held) < len(last.Held) {
				t.Errorf("it has dropped the address: %+v", r)
			}
			last = r
		}})
		if macs, err := h.wire.macs(); err != nil || slices.Contains(macs, "02:00:00:00:00:23") {
			t.Errorf("the card of a virtual machine must not be among %v: %v", macs, err)
		}
		h.Advise(&network.Floats{Addresses: []network.Float{{Address: netip.MustParseAddr("192.0.2.240")}}})
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer stop()
		running.Go(func() { h.Run(ctx) })
		for _, mac := range []string{"02:00:00:00:00:11", "02:00:00:00:00:21", "02:00:00:00:00:22"} {
			testenv.Eventually(t, "it has heard "+mac, func() error {
				mu.Lock()
				defer mu.Unlock()
				heard := slices.ContainsFunc(last.Links, func(l state.Link) bool { return l.MAC == mac })
				return testenv.Unless(t.Failed() || heard && len(last.Held) == 1, last)
			})
		}
	})
}
