package main

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"

	"holon/node/network"
	"holon/node/network/agent"
)

// The row pages runs `holon network`, the process of a node
// that carries connections, in a network namespace of its own, so that neither other
// nodes nor the rules of this host are in the way. What a daemon would tell it, the
// bench does. Each round has a namespace of its own, with holon and the peer in turn.

// beside is one figure of a round. Without a name of the peer it has none.
type beside struct {
	What, Unit, Peer string
	Holon, Other     float64
}

func (b *bench) addBeside(row string, found []beside, goals map[string]goal) {
	for _, f := range found {
		b.figure(row, f.What, f.Unit, f.Peer, goals[f.What]).add(f.Holon, f.Other)
	}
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

// tell has the network process know something, which has to be possible as a whole.
func (n *serviceNode) tell(ctx context.Context, u network.Update) error {
	u.Place = servicePlace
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
