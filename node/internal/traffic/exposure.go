package traffic

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/internal/shell/host"
	"holon/node/internal/shell/object"
	"holon/node/network"
)

// exposePause lets pods that change together be read once.
const exposePause = 250 * time.Millisecond

// exposure keeps the ports that this node's workloads want open, so that the data path can hold them against the
// host's firewall.
type exposure struct {
	mu    sync.Mutex
	ports []network.OpenPort
	marks [3]cache.Mark
	known map[uint64][]network.OpenPort // of pods and Services, by resourceVersion
}

// follow calls changed whenever the ports have.
func (e *exposure) follow(ctx context.Context, objects *cache.Cache, node string, changed func()) {
	for ctx.Err() == nil {
		next := objects.Changed()
		if _, differ := e.read(objects, node); differ {
			changed()
		}
		select {
		case <-ctx.Done():
		case <-next:
			host.Sleep(ctx, exposePause)
		}
	}
}

// read returns the ports, and whether they differ from those of the last call.
func (e *exposure) read(objects *cache.Cache, node string) (ports []network.OpenPort, differ bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	now := objects.Now()
	marks := [...]cache.Mark{now.Mark(state.Pods), now.Mark(state.Services), now.Mark(state.Ingresses)}
	if marks == e.marks {
		return e.ports, false
	}
	known := map[uint64][]network.OpenPort{}
	add := func(o cache.Object, decode func(cache.Object) []network.OpenPort) {
		some, found := e.known[o.RV]
		if !found {
			some = decode(o)
		}
		known[o.RV], ports = some, append(ports, some...)
	}
	for _, o := range now.List(state.Pods, "") {
		if object.PodRef(o).Node == node {
			add(o, hostPortsOf)
		}
	}
	for _, o := range now.List(state.Services, "") {
		add(o, nodePortsOf)
	}
	if len(now.List(state.Ingresses, "")) > 0 {
		ports = append(ports, listening("TCP", 80), listening("TCP", 443))
	}
	same := func(a, b network.OpenPort) int {
		return cmp.Or(cmp.Compare(a.Port, b.Port), cmp.Compare(a.Protocol, b.Protocol), a.HostIP.Compare(b.HostIP))
	}
	// Of a pod and its successor at one port, the one that has an address comes first and stays.
	slices.SortStableFunc(ports, func(a, b network.OpenPort) int { return cmp.Or(same(a, b), b.Pod.Compare(a.Pod)) })
	ports = slices.CompactFunc(ports, func(a, b network.OpenPort) bool { return same(a, b) == 0 })
	differ = !slices.Equal(e.ports, ports)
	e.ports, e.marks, e.known = ports, marks, known
	return ports, differ
}

func listening(protocol corev1.Protocol, port int32) network.OpenPort {
	return network.OpenPort{Use: network.Listening, Protocol: string(cmp.Or(protocol, corev1.ProtocolTCP)), Port: uint16(port)}
}

func hostPortsOf(o cache.Object) (ports []network.OpenPort) {
	var pod corev1.Pod
	if kinds.IntoGo(o.Value(), &pod) != nil || pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed {
		return nil
	}
	address, _ := netip.ParseAddr(pod.Status.PodIP)
	for _, c := range state.Serving(&pod.Spec) {
		for _, p := range c.Ports {
			if p.HostPort == 0 || p.Protocol == corev1.ProtocolSCTP {
				continue
			}
			port := listening(p.Protocol, p.HostPort)
			if ip, err := netip.ParseAddr(p.HostIP); err == nil && !ip.IsUnspecified() {
				port.HostIP = ip
			}
			if !pod.Spec.HostNetwork {
				port.Use = network.Published
				if address.IsValid() {
					port.Pod = netip.AddrPortFrom(address, uint16(p.ContainerPort))
				}
			}
			ports = append(ports, port)
		}
	}
	return ports
}

func nodePortsOf(o cache.Object) (ports []network.OpenPort) {
	var service corev1.Service
	if kinds.IntoGo(o.Value(), &service) != nil {
		return nil
	}
	for _, p := range service.Spec.Ports {
		if p.NodePort != 0 && p.Protocol != corev1.ProtocolSCTP {
			ports = append(ports, listening(p.Protocol, p.NodePort))
		}
	}
	return ports
}

// portsIn reads the ports of multiaddrs such as /ip4/192.0.2.1/udp/4001/quic-v1.
func portsIn(addrs []string, use network.PortUse) (ports []network.OpenPort) {
	for _, addr := range addrs {
		parts := strings.Split(addr, "/")
		if len(parts) < 5 || parts[1] != "ip4" {
			continue
		}
		number, err := strconv.ParseUint(parts[4], 10, 16)
		if p := (network.OpenPort{Use: use, Protocol: strings.ToUpper(parts[3]), Port: uint16(number)}); err == nil && !slices.Contains(ports, p) {
			ports = append(ports, p)
		}
	}
	return ports
}

// ExposeHub notes the port at which sites call this node, or 0 for none, so that a firewall that blocks it is a problem.
func (c *Carrier) ExposeHub(port uint16) {
	if c.hubPort.Swap(uint32(port)) != uint32(port) && c.HasDataPath() {
		c.Tell(&network.Update{})
	}
}

// exposed adds the node's own ports to those of its workloads.
func (c *Carrier) exposed() network.Exposure {
	ports, _ := c.exposure.read(c.cfg.Cache, c.cfg.Node)
	address, _ := netip.ParseAddr(c.cfg.Host.Current().HostIP)
	nodes, joins := c.cfg.MeshAddrs()
	if port := c.hubPort.Load(); port != 0 {
		ports = append(slices.Clip(ports), network.OpenPort{Use: network.Listening, Protocol: "TCP", Port: uint16(port)})
	}
	return network.Exposure{
		Address: address,
		Ports:   slices.Concat(portsIn(nodes, network.ForNodes), portsIn(joins, network.ForJoins), ports),
	}
}
