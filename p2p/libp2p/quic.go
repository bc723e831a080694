package libp2p

import (
	"context"
	"errors"
	"reflect"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/transport"
	"github.com/libp2p/go-libp2p/p2p/transport/quicreuse"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/quic-go/quic-go"
)

// pacedQUIC gives each connection the idle timeout that suits the cluster's size when it is dialled.
// The dialler's choice holds for both ends.
type pacedQUIC struct {
	transport.Transport
	idle func() time.Duration

	mu     sync.RWMutex // libp2p reads config during a dial
	config *quic.Config
}

func (q *pacedQUIC) Dial(ctx context.Context, addr ma.Multiaddr, id peer.ID) (transport.CapableConn, error) {
	q.mu.RLock()
	if idle := q.idle(); idle != q.config.MaxIdleTimeout {
		q.mu.RUnlock()
		q.mu.Lock()
		q.config.MaxIdleTimeout, q.config.KeepAlivePeriod = idle, keepAlive(idle)
		q.mu.Unlock()
		q.mu.RLock()
	}
	defer q.mu.RUnlock()
	return q.Transport.Dial(ctx, addr, id)
}

// keepAlive is a little before the other end would send its own, which is at half the timeout.
func keepAlive(idle time.Duration) time.Duration { return idle/2 - time.Second }

// packetBytes fills the smallest MTU that IPv6 allows, 1280, which is also that of common VPNs.
const packetBytes = 1280 - 40 - 8

// fixPacketSize has all packets fit any path. quic-go finds the largest that a path carries and never lowers that (its
// issue 3955), so after a router has changed to a tunnel only small frames would get through, and the peer would seem well.
//
// libp2p v0.51 has no option for the listeners' configuration, so this reaches into it.
func fixPacketSize(m *quicreuse.ConnManager) error {
	server := reflect.ValueOf(m).Elem().FieldByName("serverConfig")
	if !server.IsValid() || server.Type() != reflect.TypeFor[*quic.Config]() {
		return errors.New("this version of libp2p keeps the configuration of its listeners elsewhere")
	}
	for _, c := range []*quic.Config{m.ClientConfig(), (*quic.Config)(server.UnsafePointer())} {
		c.DisablePathMTUDiscovery, c.InitialPacketSize = true, packetBytes
	}
	return nil
}
