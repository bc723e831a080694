package main

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"time"

	"holon/node/network"
	"holon/node/network/agent"
)

// The rows about Services run `holon network`, the process of a node
// that carries connections, in a network namespace of its own, so that neither other
// nodes nor the rules of this host are in the way. What a daemon would tell it, the
// bench does. Each round has a namespace of its own, with holon and the peer in turn.

// serviceRow is one of them: measure runs in the namespace, for about length on each side.
type serviceRow struct {
	seconds float64
	goals   map[string]goal
	measure serviceMeasure
}

type serviceMeasure func(ctx context.Context, n *serviceNode, length time.Duration) ([]beside, error)

// beside is one figure of a round. Without a name of the peer it has none.
type beside struct {
	What, Unit, Peer string
	Holon, Other     float64
}

var serviceRows = map[string]serviceRow{
	"service":     {5, map[string]goal{byKernel + carriedBytes: atLeast(">= 0.5x", 0.5)}, onBothPaths(carriedData)},
	"connections": {4, nil, onBothPaths(newConnections)},
	"pages":       {6, map[string]goal{pagesPerSecond: atLeast(">= 0.5x", 0.5)}, smallPages},
	"many-services": {4, map[string]goal{
		byKernel + changedService + ", p99": atMost("<= 10 ms", 10), byProxy + changedService + ", p99": atMost("<= 10 ms", 10),
	}, onBothPaths(manyServices)},
	"dns": {5, map[string]goal{answersPerSecond: atLeast(">= 0.7x", 0.7)}, answeredNames},
}

// The names of figures begin with the data path.
const byKernel, byProxy = "nftables: ", "proxy: "

// onBothPaths measures the proxy alone, and then a new network process with nftables in front of it.
func onBothPaths(measure serviceMeasure) serviceMeasure {
	return func(ctx context.Context, n *serviceNode, length time.Duration) (all []beside, err error) {
		for _, path := range []string{byProxy, byKernel} {
			if err := n.restart(ctx, path == byProxy); err != nil {
				return nil, err
			}
			found, err := measure(ctx, n, length)
			if err != nil {
				return nil, err
			}
			var ports int
			if _, _ = fmt.Sscanf(n.client.Path(), "nftables for %d", &ports); (ports > 0) != (path == byKernel) {
				return nil, fmt.Errorf("%sthe path in use is %s", path, n.client.Path())
			}
			for _, f := range found {
				f.What = path + strings.TrimPrefix(f.What, "- ")
				all = append(all, f)
			}
		}
		return all, nil
	}
}

// ofServices is the part of such a row outside the namespace.
func ofServices(id string) func(ctx context.Context, b *bench) error {
	return func(ctx context.Context, b *bench) error {
		r := serviceRows[id]
		length := r.seconds
		if b.quick {
			length /= 4
		}
		for range b.rounds {
			var found []beside
			if err := b.inNamespace(ctx, fmt.Sprintf("services %s %g", id, length), &found); err != nil {
				return err
			}
			b.addBeside(id, found, r.goals)
		}
		return nil
	}
}

func (b *bench) addBeside(row string, found []beside, goals map[string]goal) {
	for _, f := range found {
		b.figure(row, f.What, f.Unit, f.Peer, goals[f.What]).add(f.Holon, f.Other)
	}
}

func servicesJob(ctx context.Context, b *bench, job string) (any, error) {
	var id string
	var seconds float64
	if _, err := fmt.Sscan(job, &id, &seconds); err != nil {
		return nil, err
	}
	var found []beside
	err := withServiceNode(ctx, b.holon, func(n *serviceNode) (err error) {
		found, err = serviceRows[id].measure(ctx, n, time.Duration(seconds*float64(time.Second)))
		return err
	})
	return found, err
}

// servicePlace is where a serviceNode listens: Services at 127.96.x.x, Ingresses at an address of their own.
var servicePlace = network.Place{
	Range: netip.MustParsePrefix("10.96.0.0/12"), Local: netip.MustParsePrefix("127.96.0.0/12"),
	NodePorts: []netip.Addr{netip.MustParseAddr("127.0.0.2")},
}

// serviceNode is the network process of a node, and one pod, which is a process, too.
type serviceNode struct {
	*child // the network process
	pod    *child
	client *agent.Client

	proxyOnly bool
}

func withServiceNode(ctx context.Context, holon string, body func(*serviceNode) error) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	return withDir(func(dir string) (err error) {
		n := &serviceNode{}
		if n.pod, err = startChild(dir, self, []string{"-child", "pod " + podIP}); err != nil {
			return err
		}
		defer n.pod.stop()
		const version = "bench"
		n.client = &agent.Client{Socket: filepath.Join(dir, "net.sock"), Version: version, Start: func() (err error) {
			n.child, err = startChild("/", holon, []string{"network", dir, version})
			return err
		}}
		defer func() {
			n.client.Close()
			if n.child != nil {
				err = errors.Join(err, agent.End(context.WithoutCancel(ctx), n.client.Socket))
				n.stop()
			}
		}()
		if err := n.tell(ctx, network.Update{}); err != nil {
			return err
		}
		if err := await(ctx, func() error { return errors.Join(n.pod.ended(), reachable(ctx, podStream), reachable(ctx, podPage)) }); err != nil {
			return err
		}
		return body(n)
	})
}

// restart replaces the network process by one that knows no Service.
func (n *serviceNode) restart(ctx context.Context, proxyOnly bool) error {
	if err := agent.End(ctx, n.client.Socket); err != nil {
		return err
	}
	n.stop()
	n.proxyOnly = proxyOnly
	return n.tell(ctx, network.Update{Whole: true})
}

// tell has the network process know something, which has to be possible as a whole.
func (n *serviceNode) tell(ctx context.Context, u network.Update) error {
	u.Place = servicePlace
	u.Place.ProxyOnly = n.proxyOnly
	problems, err := n.client.Apply(ctx, u)
	if err == nil && len(problems) > 0 {
		err = fmt.Errorf("the network process cannot do all: %v", problems)
	}
	return err
}

const (
	serviceNamespace = "default"
	servicePort      = 80
)

// serviceOf is the i-th Service, with so many endpoints at one address.
func serviceOf(i, endpoints int, at netip.AddrPort) network.Service {
	address := servicePlace.Range.Addr().As4()
	address[2], address[3] = byte(1+i>>8), byte(i)
	s := network.Service{
		Namespace: serviceNamespace, Name: fmt.Sprint("web-", i), Address: netip.AddrFrom4(address),
		Ports: []network.Port{{Name: "http", Protocol: "TCP", Port: servicePort}},
	}
	for k := range endpoints {
		s.Endpoints = append(s.Endpoints, network.Endpoint{
			Pod: fmt.Sprintf("web-%d-%d", i, k), Node: "n1", Address: at.Addr(), Near: network.SameNode, Ready: true, Ports: []int32{int32(at.Port())},
		})
	}
	return s
}

// entrance is where clients reach a Service.
func entrance(s *network.Service) string {
	return netip.AddrPortFrom(servicePlace.Here(s.Address), servicePort).String()
}
