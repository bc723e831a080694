package health

import (
	"sync"
	"time"
)

const (
	// tick is the unit in which waits are counted. A pause of the daemon or of the whole machine is only one.
	tick = time.Second
	// A part hangs after hungTicks without progress. That outlasts the reset of a SATA link, and leaves time to hand over within 30 s.
	hungTicks = 20
	// slowTicks is how long something waits for a part that is slow.
	slowTicks = 2
	// blindTicks is how long the runtime lists nothing before the kernel is asked about its containers.
	blindTicks = 5
)

// Part is something that a node waits for. The zero value is ready, and safe for concurrent use.
type Part struct {
	mu      sync.Mutex
	waits   map[string]int // ticks, by who waits
	stalled int            // ticks since the last sign of progress
	hung    bool
}

// Waiting starts or ends a caller's wait for the part. Repeating the call does not reset the time waited.
func (p *Part) Waiting(who string, waits bool) {
	if waits {
		p.WaitingFor(who, 0)
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.waits, who)
}

// WaitingFor is Waiting for a wait that has lasted some time already.
func (p *Part) WaitingFor(who string, waited time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.waits == nil {
		p.waits = map[string]int{}
	}
	if _, known := p.waits[who]; !known {
		p.waits[who] = int(waited / tick)
		p.stalled = max(p.stalled, p.waits[who])
	}
}

// Progress says that the part has got some other work done, so those who wait are merely in its queue.
func (p *Part) Progress() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stalled = 0
}

// judge counts one tick, and returns the longest wait. A part that hangs does so until the long waits have ended,
// so that a stray sign of life changes nothing.
func (p *Part) judge() (longest int, hung bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for who := range p.waits {
		p.waits[who]++
		longest = max(longest, p.waits[who])
	}
	p.stalled = min(p.stalled+1, longest)
	p.hung = p.stalled >= hungTicks || p.hung && longest >= hungTicks
	return longest, p.hung
}
