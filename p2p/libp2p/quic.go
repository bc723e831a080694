package libp2p

import (
	"context"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/transport"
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
