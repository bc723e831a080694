package roster

import (
	"testing"

	"holon/crdt/state"
	"holon/node/network"
	"holon/p2p"
	"holon/p2p/cert"
)

// A member that is shut out keeps its subnet, since its pods may come back, but neither frames nor packets of it are taken.
func TestAMemberThatIsShutOutHasNoTunnel(t *testing.T) {
	ro := newRoster(t, 3)
	ro.cfg.PodRange, ro.cfg.Tunnel = state.PodRange, &state.Tunnel{WireGuard: make([]byte, 32), TLS: make([]byte, 32)}
	for i, peer := range []p2p.PeerID{"p1", "p2", "p3"} {
		ro.byPeer[peer].Subnet, ro.byPeer[peer].Tunnel = network.Subnet(state.PodRange, uint32(i)), ro.cfg.Tunnel
	}
	ro.byPeer["p2"].standing, ro.byPeer["p3"].standing = cert.Pending, cert.ShutOut
	ro.Subnets.owners = ro.Subnets.subnetOwners()
	if peers := ro.Subnets.Overlay().Peers; len(peers) != 1 || peers[0].Subnet != ro.Subnets.Of("n2") || !ro.Subnets.Of("n3").IsValid() {
		t.Errorf("the tunnel's peers: %+v", peers)
	}
	if !ro.Known("p2") || ro.Known("p3") {
		t.Errorf("frames are taken of the pending member: %v, of the one that is shut out: %v", ro.Known("p2"), ro.Known("p3"))
	}
}
