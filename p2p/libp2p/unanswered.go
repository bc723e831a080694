package libp2p

import (
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/quic-go/quic-go"
)

// QUIC ties its keep-alives to its idle timeout. On slow links that is long, so that an idle connection sends little. But one that has
// died, as when an address changes, must not hold up the next dial for so long. So it is closed once its packets have gone unanswered
// for the usual idleTimeout.

// unansweredMin is how many packets prove that an answer is due. The first may be a mere acknowledgement, and QUIC soon repeats any other.
const unansweredMin = 3

// unanswered tracks how long a connection has been sending without receiving anything.
type unanswered struct {
	received, sent uint64    // the counts of packets then
	since          time.Time // when an answer became due; zero: none is
}

func (u unanswered) after(stats quic.ConnectionStats, now time.Time) unanswered {
	switch {
	case stats.PacketsReceived != u.received:
		return unanswered{received: stats.PacketsReceived, sent: stats.PacketsSent}
	case u.since.IsZero() && stats.PacketsSent >= u.sent+unansweredMin:
		u.since = now
	}
	return u
}

func (u unanswered) dead(now time.Time) bool {
	return !u.since.IsZero() && now.Sub(u.since) >= idleTimeout
}

// closeUnanswered takes what it returned the last time.
func (m *Mesh) closeUnanswered(before map[network.Conn]unanswered) map[network.Conn]unanswered {
	if !m.cfg.SlowLinks || m.gate.size() > busyMax {
		return nil
	}
	all, now := map[network.Conn]unanswered{}, time.Now()
	for _, c := range m.end.net.Conns() {
		var q *quic.Conn
		if !c.As(&q) {
			continue
		}
		if all[c] = before[c].after(q.ConnectionStats(), now); all[c].dead(now) {
			c.Close()
		}
	}
	return all
}
