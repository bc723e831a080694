package alerts

import (
	"encoding/json"
	"slices"
	"time"

	"holon/crdt/state"
)

const (
	// A round of attempts is by the sender and then by up to HelpersMax other nodes. The pause between rounds doubles.
	HelpersMax = 2
	retryFirst = 5 * time.Second
	retryMax   = 5 * time.Minute

	// failingAfter is how long nothing must get through before that is a problem.
	failingAfter = time.Minute

	// The queue drops its oldest messages beyond these bounds. The bytes keep several ledgers within one record.
	queueMax      = 32
	queueBytesMax = 64 << 10

	errorBytesMax = 300
)

// enqueue adds a message, and notes in it how many others had to go.
func enqueue(d *draft, n state.Notification) {
	for len(d.Queue) > 0 {
		text, _ := json.Marshal(append(slices.Clip(d.Queue), n)) // plain data
		if len(d.Queue) < queueMax && len(text) <= queueBytesMax {
			break
		}
		n.Dropped, d.Queue = n.Dropped+1+d.Queue[0].Dropped, d.Queue[1:]
	}
	d.Queue = append(d.Queue, n)
}

// courier paces the attempts of the sender.
type courier struct {
	// The order that is out, and its answer.
	message  state.Edition
	answered bool
	failure  string

	due         time.Duration // of the next attempt
	began       time.Duration // this round
	tries       int           // failed in this round
	lastTry     bool          // the order that is out ends the round
	rounds      int           // failed in a row
	failedSince time.Duration
	firstError  string // of this round
	noted       bool   // the ledger has the failure
}

func (c *courier) hurry() {
	if c.rounds > 0 {
		c.due, c.noted = 0, false
	}
}

// account enters the answer to the last order in the ledger.
func (c *courier) account(m *Moment, spec *state.ReceiverSpec, d *draft) {
	if !c.answered {
		return
	}
	beats := spec.Type == state.ReceiverHeartbeat
	if c.answered = false; c.failure == "" {
		if !beats || len(d.Failing) > 0 { // a heartbeat that arrives writes nothing
			d.edit()
			d.Failing = nil
		}
		if beats {
			*c = courier{due: c.began + spec.Period()}
			return
		}
		d.Queue, d.Last = slices.DeleteFunc(d.Queue, func(n state.Notification) bool { return n.By == c.message }), m.stamp(0)
		*c = courier{}
		return
	}
	if c.tries++; c.tries == 1 {
		c.firstError = c.failure
	}
	if !c.lastTry {
		return
	}
	if c.rounds == 0 {
		c.failedSince = c.began
	}
	pause := min(retryFirst<<min(c.rounds, 10), retryMax)
	if beats {
		pause = min(pause, spec.Period())
	}
	c.tries, c.rounds, c.due = 0, c.rounds+1, m.Now+pause
	if m.Now-c.failedSince >= failingAfter && (!c.noted || len(d.Failing) == 0) {
		c.noted = true
		d.Failing = []state.DeliveryFailure{{By: d.edit(), Since: m.stamp(m.Now - c.failedSince), Error: Plain(c.firstError, errorBytesMax)}}
	}
}

// next is the attempt that is due, or else the time of the next one.
func (c *courier) next(m *Moment, spec *state.ReceiverSpec, d *draft, line []string) (*Order, time.Duration) {
	beats := spec.Type == state.ReceiverHeartbeat
	if !beats && len(d.Queue) == 0 {
		if *c = (courier{}); len(d.Failing) > 0 { // the other side of a split has delivered what failed here
			d.edit()
			d.Failing = nil
		}
		return nil, Never
	}
	if m.Now < c.due {
		return nil, c.due
	}
	order, helpers := &Order{Via: line[0]}, line[1:]
	if c.tries == 0 {
		c.began = m.Now
	} else if len(helpers) > 0 { // each round asks the next ones, so that any node with a way out gets its turn
		order.Via = helpers[(c.rounds*HelpersMax+c.tries-1)%len(helpers)]
	}
	c.lastTry = c.tries >= min(len(helpers), HelpersMax)
	if !beats {
		order.Message, c.message = new(d.Queue[0]), d.Queue[0].By
	}
	return order, m.Now
}
