package libp2p

import "time"

// timing is how long dials and TCP connections wait, which depends on the kind of links.
type timing struct {
	dial, dialMax time.Duration // of most dials, and of every patientEvery-th
	headStart     time.Duration // of the end that dials first
	backoff       time.Duration // the pause between dials grows at least to this
	accept        time.Duration // for the handshakes of an inbound TCP connection
	idle          time.Duration // for the answer to a keep-alive over TCP
}

// slowTCPTimeout is for a link with a full queue. A round trip takes seconds there, and TCP delivers nothing for several of
// those when it loses the same packet twice.
const slowTCPTimeout = 30 * time.Second

var (
	usualTiming = timing{dial: dialQuick, dialMax: dialPatient, headStart: headStart, accept: acceptTimeout, idle: idleTimeout}
	// A QUIC handshake repeats its first 2.5 kB from 200 ms on, and so does the answer. On a thin link those of several peers queue
	// behind each other, and if they are given up after dialQuick the next ones keep the link full. QUIC itself gives up after
	// 5 s of silence, and so does TCP until it is connected.
	slowTiming = timing{
		dial: slowTCPTimeout, dialMax: slowTCPTimeout, headStart: 3 * time.Second, backoff: 5 * time.Second,
		accept: slowTCPTimeout, idle: slowTCPTimeout,
	}
)

func (m *Mesh) timing() *timing {
	if m.cfg.SlowLinks {
		return &slowTiming
	}
	return &usualTiming
}

// silence is how long a TCP connection lasts without receiving anything.
func (t *timing) silence() time.Duration { return keepAlive(idleTimeout) + t.idle }
