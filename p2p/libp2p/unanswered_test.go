package libp2p

import (
	"testing"
	"time"

	"github.com/quic-go/quic-go"
)

func TestOnlyAConnectionThatOwesAnAnswerDies(t *testing.T) {
	for name, c := range map[string]struct {
		at   func(second uint64) (sent, received uint64)
		dies uint64 // at this second; 0: never
	}{
		"idle after an acknowledgement": {func(s uint64) (uint64, uint64) { return 5 + min(s, 1), 5 }, 0},
		"answered every eight seconds":  {func(s uint64) (uint64, uint64) { return 5 + 10*s, 5 + s/8 }, 0},
		"silent from the fifth second":  {func(s uint64) (uint64, uint64) { return 5 + 3*s, 5 + min(s, 4) }, 15},
	} {
		var u unanswered
		var died uint64
		for s := uint64(0); s < 60 && died == 0; s++ {
			sent, received := c.at(s)
			now := time.Unix(int64(s), 0)
			if u = u.after(quic.ConnectionStats{PacketsSent: sent, PacketsReceived: received}, now); u.dead(now) {
				died = s
			}
		}
		if died != c.dies {
			t.Errorf("%s: it dies at second %d, want %d", name, died, c.dies)
		}
	}
}
