package main

import (
	"context"
	"crypto/ecdh"
	"crypto/ed25519"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"holon/crdt/state"
	"holon/node/network"
	"holon/node/network/agent"
)

const (
	serviceBytes = "a Service: " + carriedBytes
	serviceTrip  = "a Service: round trip of 64 bytes, p50"
	bareTunnel   = "wireguard-go"
	bareWire     = "bare veth"
)

// betweenHosts is the row hosts: two network namespaces and a veth, a network process in each, the client in the first and the pod in the
// second. The same pod is reached by a Service, by its address in the pod network, by a tunnel without holon, and by the wire.
func betweenHosts(ctx context.Context, b *bench) error {
	goals := map[string]goal{serviceBytes: atLeast(">= 1.0x", 1), serviceTrip: atMost("<= 0.8x", 0.8), "a Service: " + newConnection + ", p50": atMost("<= 3x", 3)}
	for range b.rounds {
		var found []beside
		if err := b.inNamespace(ctx, fmt.Sprint("hosts ", b.scaled(2, 1), "s"), &found); err != nil {
			return err
		}
		b.addBeside("hosts", found, goals)
	}
	return nil
}

// overlayOf is what host 1 or 2 is told.
func overlayOf(i byte) *network.Overlay {
	secret := func(i byte) network.Keys { return network.Keys{WireGuard: [32]byte{1: i}, TLS: [32]byte{i}} }
	k, theirs := 3-i, secret(3-i)
	key, _ := ecdh.X25519().NewPrivateKey(theirs.WireGuard[:]) // any 32 bytes are one
	other := network.Peer{
		Node: fmt.Sprint("n", k), Subnet: network.Subnet(state.PodRange, uint32(k)), Address: netip.AddrFrom4([4]byte{192, 0, 2, k}), Port: 6473,
		Keys: network.Keys{WireGuard: [32]byte(key.PublicKey().Bytes()), TLS: [32]byte(ed25519.NewKeyFromSeed(theirs.TLS[:])[32:])},
	}
	return &network.Overlay{
		Node: fmt.Sprint("n", i), Subnet: network.Subnet(state.PodRange, uint32(i)), Port: other.Port, Secret: secret(i), Peers: []network.Peer{other},
	}
}

// twoHosts are the processes of a round.
type twoHosts struct {
	holon, self, dir string
	children         []*child
}

func hostsJob(ctx context.Context, b *bench, job string) (any, error) {
	length, err := time.ParseDuration(job)
	if err != nil {
		return nil, err
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	var found []beside
	return &found, withDir(func(dir string) error {
		pod, err := startIn(syscall.CLONE_NEWNET, dir, self, []string{"-child", "pod 0.0.0.0"}, nil)
		if err != nil {
			return err
		}
		h := twoHosts{b.holon, self, dir, []*child{pod}}
		defer func() {
			for _, c := range h.children {
				c.stop()
			}
		}()
		if err := shellBeside(ctx, os.Getpid(), "ip link add eth0 type veth peer name eth0 netns %d", pod.pid()); err != nil {
			return err
		}
		at := netip.MustParseAddrPort("10.244.2.1:" + streamPort)
		s := serviceOf(1, 1, at)
		for i, pid := range []int{os.Getpid(), pod.pid()} {
			s.Endpoints[0].Node, s.Endpoints[0].Far = "n2", i == 0
			if err := h.boot(ctx, byte(i+1), pid, s); err != nil {
				return err
			}
		}
		service := netip.AddrPortFrom(s.Address, servicePort).String()
		found, err = compareWays(ctx, length, [...]string{service, at.String(), "198.51.100.2:" + streamPort, "192.0.2.2:" + streamPort})
		return err
	})
}

// shellBeside runs a script in the network of a process.
func shellBeside(ctx context.Context, pid int, script string, args ...any) error {
	_, err := output(exec.CommandContext(ctx, "nsenter", "-n", "-t", fmt.Sprint(pid), "sh", "-ec", fmt.Sprintf(script, args...)))
	return err
}

// boot makes the network of a process host i.
func (h *twoHosts) boot(ctx context.Context, i byte, pid int, s network.Service) error {
	start := func(args ...string) error {
		c, err := startChild("/", "nsenter", append([]string{"-n", "-t", fmt.Sprint(pid)}, args...))
		if err == nil {
			h.children = append(h.children, c)
		}
		return err
	}
	if err := start(h.self, "-child", fmt.Sprint("wireguard ", i)); err != nil {
		return err
	}
	if err := await(ctx, func() error {
		return shellBeside(ctx, pid, `ip link set %[1]s up; ip link set lo up; ip link set eth0 up
			ip address add 192.0.2.%[2]d/24 dev eth0; ip address add 198.51.100.%[2]d/24 dev %[1]s`, bareDevice, i)
	}); err != nil {
		return err
	}
	dir, err := os.MkdirTemp(h.dir, "")
	if err != nil {
		return err
	}
	client := agent.Client{Socket: filepath.Join(dir, "net.sock"), Version: "bench"}
	client.Start = func() error { return start(h.holon, "network", dir, client.Version) }
	defer client.Close()
	place := network.Place{Range: state.ServiceRange, Local: state.ServiceRange, Pods: state.PodRange}
	_, err = client.Apply(ctx, network.Update{Place: place, Services: []network.Service{s}, Overlay: overlayOf(i)})
	return err
}

// compareWays takes the addresses of the Service, the pod, the bare tunnel and the wire in turn.
func compareWays(ctx context.Context, length time.Duration, ways [4]string) ([]beside, error) {
	const service, pod, tunnel, wire = 0, 1, 2, 3
	var rate, p50, p99 [len(ways)]float64
	for i, address := range ways {
		if err := await(ctx, func() error { return greet(ctx, address) }); err != nil {
			return nil, err
		}
		bytes, err := readingRate(ctx, address, length)
		if err != nil {
			return nil, err
		}
		trips, err := roundTrips(ctx, address, length)
		if err != nil {
			return nil, err
		}
		rate[i], p50[i], p99[i] = bytes/1e6, trips.quantile(0.5), trips.quantile(0.99)
	}
	connections, err := compareConnections(ctx, ways[service], ways[wire], length/2)
	for i := range connections {
		connections[i].What, connections[i].Peer = "a Service: "+connections[i].What, bareWire
	}
	return append([]beside{
		{serviceBytes, "MB/s", bareTunnel, rate[service], rate[tunnel]},
		{"- the same bytes beside no encryption", "MB/s", bareWire, rate[service], rate[wire]},
		{serviceTrip, "us", bareTunnel, p50[service], p50[tunnel]},
		{"- the same trip beside no encryption", "us", bareWire, p50[service], p50[wire]},
		{"a Service: round trip of 64 bytes, p99", "us", bareTunnel, p99[service], p99[tunnel]},
		{"a pod's address: " + carriedBytes, "MB/s", bareTunnel, rate[pod], rate[tunnel]},
		{"a pod's address: round trip of 64 bytes, p50", "us", bareTunnel, p50[pod], p50[tunnel]},
	}, connections...), err
}
