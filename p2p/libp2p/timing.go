package libp2p

import "time"

// timing is how long dials and TCP connections wait, which depends on the kind of links.
type timing struct {
	dial, dialMax time.Duration // of most dials, and of every patientEvery-th
	headStart     time.Duration // of the end that dials first
	backoff       time.Duration // the pause between dials grows at least to this
	accept        time.Duration // for the handshakes of an inbound TCP connection
	idle          time.Duration // for a sign of life; keep-alives go by it
}

// slowTCPTimeout is for a link with a full queue. A round trip takes seconds there, and TCP delivers nothing for several of
// those when it loses the same packet twice.
const slowTCPTimeout = 30 * time.Second

var (
	usualTiming = timing{dial: dialQuick, dialMax: dialPatient, headStart: headStart, accept: acceptTimeout, idle: idleTimeout}
	// On a thin link, dials wait longer and come less often. Both ends of a QUIC handshake send 2.5 kB, and start resending it
	// after 200 ms. If we gave up after dialQuick and dialled again, a few peers would fill the link with handshakes that never
	// finish. A dial to a dead peer still ends soon: QUIC gives up after 5 s of silence, and so does TCP's connect.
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
func (t *timing) silence() time.Duration { return keepAlive(t.idle) + t.idle }
