package node

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"

	"holon/node/network"
	"holon/node/network/agent"
	"holon/node/network/trunk"
	"holon/p2p"
)

// serviceProtocol carries connections to pods behind Services, see package trunk.
const serviceProtocol = "/holon/service/1"

// openTrunk opens a stream to a node, for all connections to its pods.
func (n *Node) openTrunk(ctx context.Context, node string) (trunk.Stream, error) {
	m, err := n.peers.Reach(node)
	if err != nil {
		return nil, err
	}
	s, err := n.peers.Open(ctx, m.Peer, serviceProtocol)
	if err != nil {
		return nil, err // and no stream: a nil one in an interface would not be nil
	}
	return s, nil
}

// serveTrunks connects other nodes with pods of this one. A member is believed when it says who its client is.
func (n *Node) serveTrunks() {
	n.mesh.Handle(serviceProtocol, func(ctx context.Context, _ p2p.PeerID, s p2p.Stream) {
		defer s.Close()
		trunk.Serve(ctx, s, agent.Relay(agent.OwnPods(func(ask trunk.Ask) (network.Target, error) {
			policy := n.policy()
			if policy == nil {
				return network.Target{}, errors.New("this node does not know its pods yet")
			}
			return n.carrier.admit(n.cfg.Identity.Name, policy.judge, ask)
		})))
	})
}

func (c *carrier) admit(own string, judge *network.Judge, ask trunk.Ask) (network.Target, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return trunk.Admit(ask, own, c.known, judge)
}

// reachFar connects this node's network agent with pods of other nodes.
func (n *Node) reachFar(ctx context.Context) {
	if n.cfg.Network == nil {
		return
	}
	path := filepath.Join(n.cfg.DataDir, agent.FarSocketName)
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		n.log.Error("Services do not reach pods of other hosts", "error", err)
		return
	}
	l, err := net.Listen("unix", path)
	if err != nil {
		n.log.Error("Services do not reach pods of other hosts", "error", err)
		return
	}
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	trunks := trunk.Trunks{Open: n.openTrunk}
	defer trunks.Close()
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		n.spawn(func() {
			trunk.Receive(ctx, c, agent.Relay(trunks.Dial))
		})
	}
}
