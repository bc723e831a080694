package alerts

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"holon/crdt/state"
)

const (
	// A round of attempts is by the sender and then by up to HelpersMax other nodes. The pause between rounds doubles.
	HelpersMax = 2
	retryFirst = 5 * time.Second
	retryMax   = 5 * time.Minute
	// waitMax bounds the pause that a receiver can ask for.
	waitMax = time.Hour
	// repeatsMax is how often an e-mail is offered again to an address that could not take it: for about an hour.
	repeatsMax = 16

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

// Answer is what became of an Order. The zero value says that it arrived. Nodes that deliver for each other exchange it as JSON.
type Answer struct {
	Failure string `json:"error,omitempty"`
	// With a Failure: the receiver has asked for a pause, or it objects to this message and may take others.
	Wait    time.Duration `json:"wait,omitempty"`
	Refused bool          `json:"refused,omitempty"`
	// Without one: the addresses that did not get an e-mail which others got.
	Missed []Miss `json:"missed,omitempty"`
}

// Miss is an address that a mail server has refused.
type Miss struct {
	Address string `json:"address"`
	Why     string `json:"why"`
	Passing bool   `json:"passing,omitempty"` // the server says to try again
}

// Misses puts Missed into words.
func (a *Answer) Misses() string {
	var texts []string
	for _, miss := range a.Missed {
		texts = append(texts, "the address "+miss.Address+" was refused: "+miss.Why)
	}
	return Plain(strings.Join(texts, "; "), errorBytesMax)
}

// courier paces the attempts of the sender.
type courier struct {
	pace
	answer *Answer // to the order that is out
	mended bool    // see Teller.Mended

	// repeats are kept in memory only. If the sender dies, the ledger still says that an address has missed a message.
	repeats   []repeat
	repeating bool // the order that is out is the first of them
}

// pace is the state of the attempts at the queue. It starts afresh with each delivery.
type pace struct {
	message state.Edition // of the order that is out

	due         time.Duration   // of the next attempt
	began       time.Duration   // this round
	tries       int             // failed in this round
	lastTry     bool            // the order that is out ends the round
	refused     []state.Edition // the messages that this round has passed over
	allRefused  bool            // the last round ended because it had no other message
	rounds      int             // failed in a row
	failedSince time.Duration
	firstError  string // of this round
	noted       bool   // the ledger has the failure
}

// A repeat is a delivered e-mail that some addresses could not take just then. It holds up no message for the others.
type repeat struct {
	message state.Notification
	to      []string
	lost    bool // another address has refused it for good
	tries   int
	due     time.Duration
}

func (c *courier) hurry() {
	if c.rounds > 0 {
		c.due, c.noted = 0, false
	}
}

func pause(failures int) time.Duration { return min(retryFirst<<min(failures, 10), retryMax) }

// keepFailures removes the other failures from the ledger.
func keepFailures(d *draft, keep func(state.DeliveryFailure) bool) {
	kept := slices.DeleteFunc(slices.Clone(d.Failing), func(f state.DeliveryFailure) bool { return !keep(f) })
	if len(kept) < len(d.Failing) {
		d.edit()
		d.Failing = append([]state.DeliveryFailure(nil), kept...)
	}
}

func partial(f state.DeliveryFailure) bool { return f.Partial }
func total(f state.DeliveryFailure) bool   { return !f.Partial }

// account enters the answer to the last order in the ledger.
func (c *courier) account(m *Moment, spec *state.ReceiverSpec, d *draft) {
	if c.mended {
		c.mended = false
		keepFailures(d, total)
	}
	a := c.answer
	switch c.answer = nil; {
	case a == nil:
	case c.repeating:
		c.repeated(m, d, a)
	case a.Failure != "":
		c.failed(m, spec, d, a)
	case spec.Type == state.ReceiverHeartbeat:
		keepFailures(d, partial) // a heartbeat that arrives writes nothing otherwise
		c.pace = pace{due: c.began + spec.Period()}
	default:
		c.delivered(m, d, a)
	}
}

// delivered also drops the messages that the receiver has refused: it works, so it will never take them.
func (c *courier) delivered(m *Moment, d *draft, a *Answer) {
	by := d.edit()
	if d.Failing = nil; len(a.Missed) > 0 {
		d.Failing = []state.DeliveryFailure{{By: by, Since: m.stamp(0), Error: a.Misses(), Partial: true}}
	}
	if at := slices.IndexFunc(d.Queue, func(n state.Notification) bool { return n.By == c.message }); at >= 0 {
		r := repeat{message: d.Queue[at], due: m.Now + retryFirst}
		if r.note(a.Missed); len(r.to) > 0 && len(c.repeats) < queueMax {
			c.repeats = append(c.repeats, r)
		}
	}
	d.Queue = slices.DeleteFunc(d.Queue, func(n state.Notification) bool { return n.By == c.message || slices.Contains(c.refused, n.By) })
	d.Last, c.pace = m.stamp(0), pace{}
}

func (r *repeat) note(missed []Miss) {
	r.to = nil
	for _, miss := range missed {
		if r.lost = r.lost || !miss.Passing; miss.Passing {
			r.to = append(r.to, miss.Address)
		}
	}
}

func (c *courier) repeated(m *Moment, d *draft, a *Answer) {
	r := &c.repeats[0]
	if a.Failure == "" {
		r.note(a.Missed)
	}
	r.tries++
	if r.due = m.Now + pause(r.tries); len(r.to) > 0 && r.tries < repeatsMax {
		return
	}
	if len(r.to) == 0 && !r.lost && len(c.repeats) == 1 {
		keepFailures(d, total)
	}
	c.repeats = c.repeats[1:]
}

func (c *courier) failed(m *Moment, spec *state.ReceiverSpec, d *draft, a *Answer) {
	if c.firstError == "" || a.Refused || a.Wait > 0 { // what the receiver says counts for more than one node's lack of a route
		c.firstError = a.Failure
	}
	switch {
	case a.Wait > 0: // for all nodes, since they use the same token
	case a.Refused && spec.Type != state.ReceiverHeartbeat:
		c.refused = append(c.refused, c.message)
		if c.allRefused = c.firstUnrefused(d) < 0; !c.allRefused {
			return
		}
	case !c.lastTry:
		c.tries++
		return
	}
	if c.rounds == 0 {
		c.failedSince = c.began
	}
	wait := pause(c.rounds)
	if spec.Type == state.ReceiverHeartbeat {
		wait = min(wait, spec.Period())
	}
	lasts := m.Now-c.failedSince >= failingAfter || a.Wait > failingAfter
	if lasts && (!c.noted || !slices.ContainsFunc(d.Failing, total)) {
		c.noted = true
		d.Failing = []state.DeliveryFailure{{By: d.edit(), Since: m.stamp(m.Now - c.failedSince), Error: Plain(c.firstError, errorBytesMax)}}
	}
	c.tries, c.rounds, c.firstError, c.due = 0, c.rounds+1, "", m.Now+max(wait, min(a.Wait, waitMax))
}

// firstUnrefused is an index into the queue, or -1.
func (c *courier) firstUnrefused(d *draft) int {
	return slices.IndexFunc(d.Queue, func(n state.Notification) bool { return !slices.Contains(c.refused, n.By) })
}

// next is the attempt that is due, or else the time of the next one.
func (c *courier) next(m *Moment, spec *state.ReceiverSpec, d *draft, line []string) (*Order, time.Duration) {
	beats := spec.Type == state.ReceiverHeartbeat
	if c.repeating = false; !beats && len(d.Queue) == 0 {
		c.pace = pace{}
		keepFailures(d, partial) // the other side of a split has delivered what failed here
		return c.nextRepeat(m, spec, line[0])
	}
	if news := c.allRefused && c.firstUnrefused(d) >= 0; m.Now < c.due && !news {
		return nil, c.due
	}
	if c.firstError == "" || c.firstUnrefused(d) < 0 { // a round starts at the oldest message, as the receiver may have been mended
		c.began, c.refused, c.allRefused, c.due = m.Now, nil, false, 0
	}
	order, helpers := &Order{Via: line[0]}, line[1:]
	if c.tries > 0 && len(helpers) > 0 { // each round asks the next ones, so that any node with a way out gets its turn
		order.Via = helpers[(c.rounds*HelpersMax+c.tries-1)%len(helpers)]
	}
	c.lastTry = c.tries >= min(len(helpers), HelpersMax)
	if !beats {
		at := c.firstUnrefused(d)
		order.Message, c.message = new(d.Queue[at]), d.Queue[at].By
		for i := range at {
			order.Message.Dropped += 1 + d.Queue[i].Dropped
		}
	}
	return order, m.Now
}

func (c *courier) nextRepeat(m *Moment, spec *state.ReceiverSpec, via string) (*Order, time.Duration) {
	for ; len(c.repeats) > 0; c.repeats = c.repeats[1:] {
		r := &c.repeats[0]
		switch r.to = slices.DeleteFunc(r.to, func(address string) bool { return !slices.Contains(spec.To, address) }); {
		case len(r.to) == 0:
		case m.Now < r.due:
			return nil, r.due
		default:
			c.repeating = true
			return &Order{Message: new(r.message), Via: via, To: slices.Clone(r.to)}, m.Now
		}
	}
	return nil, Never
}
