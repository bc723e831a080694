package traffic

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"sync"

	"holon/node/network"
	"holon/node/network/agent"
	"holon/node/network/trunk"
	"holon/p2p"
)

// serviceProtocol carries connections to pods behind Services, see package trunk.
const serviceProtocol = "/holon/service/1"

// openTrunk opens a stream to a node, for all connections to its pods.
func (c *Carrier) openTrunk(ctx context.Context, node string) (trunk.Stream, error) {
	m, err := c.cfg.Peers.Reach(node)
	if err != nil {
		return nil, err
	}
	s, err := c.cfg.Peers.Open(ctx, m.Peer, serviceProtocol)
	if err != nil {
		return nil, err // and no stream: a nil one in an interface would not be nil
	}
	return s, nil
}

// serveTrunk connects other nodes with pods of this one. A member is believed when it says who its client is.
func (c *Carrier) serveTrunk(ctx context.Context, _ p2p.PeerID, s p2p.Stream) {
	defer s.Close()
	trunk.Serve(ctx, s, agent.Relay(agent.OwnPodsAs(func(ask trunk.Ask) (network.Target, error) {
		policy := c.policy()
		if policy == nil {
			return network.Target{}, errors.New("this node does not know its pods yet")
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		return trunk.Admit(ask, c.cfg.Node, c.known, policy.judge)
	}, c.sourcePlace)))
}

// reachFar connects this node's network agent with pods of other nodes.
func (c *Carrier) reachFar(ctx context.Context) {
	path := filepath.Join(c.cfg.DataDir, agent.FarSocketName)
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		c.cfg.Log.Error("Services do not reach pods of other hosts", "error", err)
		return
	}
	l, err := net.Listen("unix", path)
	if err != nil {
		c.cfg.Log.Error("Services do not reach pods of other hosts", "error", err)
		return
	}
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	var conns sync.WaitGroup
	defer conns.Wait()
	trunks := trunk.Trunks{Open: c.openTrunk}
	defer trunks.Close()
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		conns.Go(func() { trunk.Receive(ctx, conn, agent.Relay(trunks.Dial)) })
	}
}
