package float

import (
	"slices"
	"time"

	"holon/node/network"
)

// Taking an address.
const (
	probes     = 3
	probeEvery = 100 * time.Millisecond
	askEvery   = 500 * time.Millisecond // while the cluster knows of no holder, and yet somebody answers
	turnDelay  = 400 * time.Millisecond // longer than the probes take, so that the better node announces first
)

// Holding it.
const (
	beatEvery   = Lifetime / 3 // the holder renews the address and looks for a second one; the next in line looks for the holder
	answerEvery = probeEvery / 2
	// A holder that has defended its address gives it up if the other one is still there after defendGrace, and
	// defends it again only after defendEvery (DEFEND_INTERVAL of RFC 5227).
	defendGrace = time.Second
	defendEvery = 10 * time.Second
)

// announceAfter are the pauses between the announcements of a new holder. Some devices miss the first.
var announceAfter = [...]time.Duration{0, 250 * time.Millisecond, time.Second, 2 * time.Second}

// Handing it over.
const (
	countEvery = 100 * time.Millisecond
	pauseMax   = 2 * time.Second        // for open connections to get their answers
	offerFor   = 2 * time.Second        // for another node to take it
	lingerFor  = 100 * time.Millisecond // after that, for the last datagrams to get theirs
	// A handover that nobody took up has delayed clients for nothing, so it is tried again less and less often.
	retryMin, retryMax = 10 * time.Second, 10 * time.Minute
)

type phase uint8

// From holding on, the address is on the card.
const (
	waiting phase = iota
	probing
	holding
	pausing   // new connections wait, open ones finish
	leaving   // the cluster hears that another node may take it
	lingering // one has
)

// claim is this host's part in one address.
type claim struct {
	machine *Machine
	advice  network.Float
	card    Card // zero: none can have the address

	phase phase
	since time.Duration // of the phase; while waiting, since the last sign of a holder
	next  time.Duration // of the next probe or count
	sent  int           // probes
	other network.MAC   // the card that answered last

	fromUntil time.Duration // advice.From counts no longer: the daemon that gave it may have died

	beat      time.Duration // of the next renewal
	announce  time.Duration // of the next announcement; Never: none is due
	announced int           // of announceAfter
	answered  time.Duration // when the last one was sent
	defended  time.Duration // 0: never

	retry, pace time.Duration // when a handover may begin, and the pause after the next one that fails

	seizing            bool          // it has passed over the answer of a failed holder
	seized, seizePause time.Duration // when it last took the address from one, and how long it waits before it does again
}

func (c *claim) do(verb Verb) {
	c.machine.out = append(c.machine.out, Action{verb, c.advice.Address, c.card.Index})
}

func (c *claim) enter(now time.Duration, p phase) { c.phase, c.since, c.next, c.sent = p, now, now, 0 }

func (c *claim) advise(now time.Duration, f network.Float) {
	offered := len(f.From) > 0 && (c.fromUntil == 0 || !slices.Equal(f.From, c.advice.From))
	if offered {
		c.fromUntil = now + offerFor
	}
	if c.phase == waiting && (offered || c.advice.Vouched && !f.Vouched) {
		c.since, c.other = now, "" // the turns are counted from the news
	}
	if !f.Leave {
		c.retry, c.pace = 0, retryMin
	}
	c.advice = f
}

func (c *claim) offered(now time.Duration) bool { return len(c.advice.From) > 0 && now < c.fromUntil }

func (c *claim) yields() bool { return c.advice.Yields || c.machine.Unattended }

func (c *claim) hold(now time.Duration) {
	if c.seizing { // a holder that does not yield wins it back, which disturbs its clients each time
		if now > c.seized+2*c.seizePause {
			c.seizePause = 0
		}
		c.seizing, c.seized, c.seizePause = false, now, min(max(2*c.seizePause, retryMin), retryMax)
	}
	c.enter(now, holding)
	c.other, c.defended = "", 0
	c.beat, c.announce, c.announced = now+beatEvery, now, 0
	c.do(Put)
}

// release gives the address up, if this host has it, and waits.
func (c *claim) release(now time.Duration, to network.MAC) {
	if c.phase >= holding {
		c.do(Drop)
	}
	c.enter(now, waiting)
	c.other, c.fromUntil, c.seizing = to, min(c.fromUntil, now), false
}

func (c *claim) hear(now time.Duration, p Packet) {
	switch {
	case p.Probe:
		// The kernel answers the prober alone. An announcement also puts right the neighbours that believe in another holder.
		if c.phase == holding {
			c.announce = min(c.announce, max(now, c.answered+answerEvery))
		}
	case c.offered(now) && slices.Contains(c.advice.From, p.From):
	case c.phase < holding && slices.Contains(c.advice.Failed, p.From) && !c.yields() && now >= c.seized+c.seizePause:
		c.seizing = true
	case c.phase < holding:
		c.release(now, p.From)
	case c.phase == holding:
		c.contest(now, p.From)
	case c.phase != lingering:
		c.enter(now, lingering)
		c.other = p.From
	}
}

// contest settles a conflict. Of two holon nodes the one with the lower MAC stays, unless it has failed.
// Any other device stays by not giving way.
func (c *claim) contest(now time.Duration, other network.MAC) {
	lately := c.defended != 0 && now < c.defended+defendEvery
	switch {
	case c.machine.Stubborn:
	case c.yields(), other < c.card.MAC && !slices.Contains(c.advice.Failed, other), lately && now >= c.defended+defendGrace:
		c.release(now, other)
	case !lately:
		c.defended, c.announce = now, now
		c.beat = min(c.beat, now+2*defendGrace) // to see whether it has gone
	}
}

// step does what is due, and returns when more is.
func (c *claim) step(now time.Duration) time.Duration {
	switch {
	case c.card.Index == 0:
		return Never
	case c.phase < holding:
		return c.seek(now)
	}
	if now >= c.beat {
		c.beat = now + beatEvery
		c.do(Put)
		c.do(Probe)
	}
	if c.phase == holding {
		return min(c.beat, c.keep(now))
	}
	return min(c.beat, c.handOver(now))
}

func (c *claim) seek(now time.Duration) time.Duration {
	if c.phase == waiting {
		if due := c.since + c.patience(now); now < due {
			return due
		}
		c.enter(now, probing)
	}
	// The node that offers the address has defended it until now, so the first in line need not ask.
	if c.offered(now) && c.advice.Turn == 0 || c.sent == probes && now >= c.next {
		c.hold(now)
		return c.step(now)
	}
	if now >= c.next {
		c.sent, c.next = c.sent+1, now+probeEvery
		c.do(Probe)
	}
	return c.next
}

// patience is how long after the last sign of a holder this node asks again.
func (c *claim) patience(now time.Duration) time.Duration {
	turn := time.Duration(c.advice.Turn)
	switch {
	case c.offered(now):
		return turn * turnDelay
	case c.advice.Vouched:
		return (1 + turn) * beatEvery
	case c.other != "":
		return askEvery + turn*turnDelay
	}
	return turn * turnDelay
}

func (c *claim) keep(now time.Duration) time.Duration {
	if now >= c.announce {
		c.do(Announce)
		c.answered, c.announce = now, Never
		if c.announced++; c.announced < len(announceAfter) {
			c.announce = now + announceAfter[c.announced]
		}
	}
	if !c.advice.Leave {
		return c.announce
	}
	if now < c.retry {
		return min(c.announce, c.retry)
	}
	c.enter(now, pausing)
	c.next = now + countEvery
	return c.next
}

func (c *claim) handOver(now time.Duration) time.Duration {
	switch end := c.since + [...]time.Duration{pausing: pauseMax, leaving: offerFor, lingering: lingerFor}[c.phase]; {
	case c.phase == pausing && !c.advice.Leave:
		c.enter(now, holding)
	case c.phase == pausing && now < end:
		if now >= c.next {
			c.next = now + countEvery
			c.do(Count)
		}
		return min(c.next, end)
	case now < end:
		return end
	case c.phase == pausing:
		c.enter(now, leaving)
	case c.phase == leaving:
		c.retry, c.pace = now+c.pace, min(2*c.pace, retryMax)
		c.enter(now, holding)
		c.beat = now // in case the announcements of a successor were lost
	default:
		c.release(now, c.other)
	}
	return c.step(now)
}
