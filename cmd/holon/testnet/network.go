package testnet

import (
	"context"
	"encoding/binary"
	"errors"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"holon/cmd/holon/local"
	"holon/node/network/agent"
	"holon/node/network/nft"
	"holon/node/network/route"
)

// All nodes of a testnet share one network, so each listens for Services on addresses of its own. They
// are of a class that no network uses (240.0.0.0/4), and as many as fit it for all testnets.
var (
	serviceRange = netip.MustParsePrefix("10.96.0.0/19")
	listenRanges = netip.MustParseAddr("240.0.0.0")
)

// mayChangeNetwork reports whether nodes can set up Services here. Root in a container may not.
func mayChangeNetwork() bool {
	var caps [2]unix.CapUserData
	err := unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &caps[0])
	return os.Geteuid() == 0 && (err != nil || caps[0].Effective&(1<<unix.CAP_NET_ADMIN) != 0)
}

// servicesOf is where a node listens for Services.
func (t *testnet) servicesOf(n *node) netip.Prefix {
	base := listenRanges.As4()
	number := (t.state.Octet-firstOctet)*(maxNodes+1) + n.Index
	first := binary.BigEndian.Uint32(base[:]) + uint32(number)<<(32-serviceRange.Bits())
	return netip.PrefixFrom(netip.AddrFrom4([4]byte(binary.BigEndian.AppendUint32(nil, first))), serviceRange.Bits())
}

// killNetwork cuts the power of what carries a node's connections.
func (t *testnet) killNetwork(ctx context.Context, n *node) error {
	var p local.Process
	err := local.ReadJSON(filepath.Join(t.nodeDir(n), local.NetworkPIDName), &p)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return errors.Join(p.Kill(ctx), nft.RemoveServices(t.servicesOf(n)), nft.RemoveLasting(t.servicesOf(n)), nft.RemoveDoors(t.servicesOf(n)), nft.RemovePolicies(t.servicesOf(n)))
}

func (t *testnet) endNetwork(ctx context.Context, n *node) error {
	return agent.End(ctx, filepath.Join(t.nodeDir(n), local.NetworkSocketName))
}

// removeRules takes back what a node has put into this host's network, in case its network process died before it could.
func (t *testnet) removeRules(n *node) error {
	if !mayChangeNetwork() {
		return nil
	}
	return errors.Join(nft.RemoveServices(t.servicesOf(n)), nft.RemoveLasting(t.servicesOf(n)), nft.RemoveDoors(t.servicesOf(n)), nft.RemovePolicies(t.servicesOf(n)), route.Release(t.servicesOf(n)))
}
