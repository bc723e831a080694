// Package alerts decides what a Receiver is told, by which node and when. It is a state machine without I/O: every node steps a
// Teller for each Receiver, and the first node in line acts. What was told is in the Receiver's ledgers, which are replicated.
//
// All waiting is measured on a node's monotonic clock. The time of day is only ever shown.
package alerts

import (
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"holon/crdt/state"
)

// Never is a Wake that does not come.
const Never = time.Duration(math.MaxInt64)

const (
	// settleMax is how long a node that has just started leaves the ledgers alone, since its copy may be old.
	settleMax = 30 * time.Second
	// rewriteEvery is how often a ledger is written again while the store refuses it.
	rewriteEvery = 5 * time.Second
)

// Problem is an entry of the list of problems.
type Problem struct {
	ID, Severity, CausedBy        string
	Summary, Cause, Next, Command string
	Node                          string    // that it is about, if any
	Namespaced                    bool      // users who are no administrators can cause it
	Since                         time.Time // zero: not known
}

// Member is a node of the cluster as this one sees it.
type Member struct {
	Name    string
	InReach bool
	Mute    bool   // it sends nothing: its version is too old, or it is leaving
	NoDisk  bool   // its store takes no writes, so the others would not learn what it told
	Leaving bool   // its machine shuts down
	Epoch   uint64 // changes when its daemon restarts
}

// Moment is all that a node knows at one step.
type Moment struct {
	Now      time.Duration // monotonic
	Time     time.Time     // zero: no clock is believed
	Members  []Member      // by name, with this node
	Problems []Problem     // the worst first
	// Of a problem that is not listed, Unsettled says that it is too early to tell, and Evident that every node can see its end by itself.
	// Both may be nil.
	Unsettled, Evident func(id string) bool
}

// stamp is the time of day a while ago, as a ledger holds it.
func (m *Moment) stamp(ago time.Duration) string {
	if m.Time.IsZero() {
		return ""
	}
	return m.Time.Add(-ago).UTC().Format(time.RFC3339)
}

func (m *Moment) member(name string) (Member, bool) {
	at, found := slices.BinarySearchFunc(m.Members, name, func(m Member, name string) int { return strings.Compare(m.Name, name) })
	if !found {
		return Member{}, false
	}
	return m.Members[at], true
}

func (m *Moment) outOfReach(name string) bool {
	member, found := m.member(name)
	return found && !member.InReach
}

// Line lists the nodes in reach that can send. The first is the sender.
func Line(members []Member) []string {
	var first, last []string
	for _, m := range members {
		switch {
		case !m.InReach || m.Mute:
		case m.NoDisk:
			last = append(last, m.Name)
		default:
			first = append(first, m.Name)
		}
	}
	return append(first, last...)
}

// Ready is what the node must do, in field order.
type Ready struct {
	// Write replaces this node's ledger, and Remove names ledgers that others have absorbed. If that fails, go on all the same:
	// a node with a full disk has the more reason to speak.
	Write  *state.Ledger
	Remove []string
	// Send is answered by Sent before the next Step.
	Send *Order
	Wake time.Duration
}

// Order is one attempt at a delivery.
type Order struct {
	Message *state.Notification // nil: a heartbeat
	Via     string              // the node that connects to the receiver
	To      []string            // nil: all addresses of an e-mail
}

// Teller is one node's part in telling one Receiver.
type Teller struct {
	node    string
	started time.Duration
	own     state.Ledger // as this node last changed it, which the store may not have taken
	stale   bool         // its disk fails, so its view and its ledgers stand still while another node sends
	watch   watch
	courier courier
}

// NewTeller makes the Teller of a node that has just started, or has just learned of the Receiver.
func NewTeller(node string, now time.Duration) *Teller {
	return &Teller{node: node, started: now, watch: watch{node: node, at: now, lives: lives{}}}
}

// Step looks at the world. Call it when anything in its arguments has changed, and at Ready.Wake.
func (t *Teller) Step(m *Moment, r *state.Receiver) Ready {
	stored := r.Status.Merged()
	d := draft{Ledger: t.own.Join(&stored), node: t.node}
	line, beats := Line(m.Members), r.Spec.Type == state.ReceiverHeartbeat
	sender, ready := len(line) > 0 && line[0] == t.node, Ready{Wake: Never}

	self, _ := m.member(t.node)
	if t.stale { // it starts afresh, so that what stood still does not count as lasting
		t.started, t.watch = m.Now, watch{node: t.node, at: m.Now, lives: t.watch.lives}
	}
	t.stale = self.NoDisk && !sender

	t.courier.account(m, &r.Spec, &d)
	settled := t.started
	if !beats {
		t.watch.observe(m, &r.Spec, &d.Ledger) // on every node, so that the next sender knows how long things have lasted
		settled += min(r.Spec.Period(), settleMax)
	}
	switch {
	case !sender:
		t.courier = courier{}
	case m.Now < settled:
		ready.Wake = settled
	default:
		if !beats {
			if ready.Wake = t.watch.tell(m, &r.Spec, &d); t.watch.polls {
				ready.Wake = min(ready.Wake, m.Now+recheck)
			}
		}
		order, wake := t.courier.next(m, &r.Spec, &d, line)
		ready.Send, ready.Wake = order, min(ready.Wake, wake)
	}

	if d.changed {
		t.own = d.Ledger
	}
	if !stored.Covers(&t.own) {
		ready.Write, ready.Wake = new(t.own.Clone()), min(ready.Wake, m.Now+rewriteEvery)
	} else {
		ready.Remove = t.absorbed(m, r.Status.Ledgers, sender)
	}
	return ready
}

// absorbed finds the ledgers that are no longer needed. A node removes only its own and those of former members: the removal of
// any other could win against a write on the far side of a split.
func (t *Teller) absorbed(m *Moment, ledgers map[string]state.Ledger, sender bool) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(ledgers)) {
		if _, member := m.member(name); name != t.node && (member || !sender) {
			continue
		}
		l := ledgers[name]
		for _, other := range ledgers {
			if other.Covers(&l) && !l.Covers(&other) {
				names = append(names, name)
				break
			}
		}
	}
	return names
}

// Sent reports what became of the last Order.
func (t *Teller) Sent(a Answer) { t.courier.answer = &a }

// Mended says that an address which missed the last message is no problem any more: a test has reached all, or the list has changed.
func (t *Teller) Mended() { t.courier.mended = true }

// Retry says that the Receiver or its Secret has changed, so that a failed delivery is tried again at once.
func (t *Teller) Retry() { t.courier.hurry() }

// A draft is the merged ledger during one step. All changes of the step share one edition.
type draft struct {
	state.Ledger
	node    string
	changed bool
	by      state.Edition
}

func (d *draft) edit() state.Edition {
	if !d.changed {
		d.changed, d.by = true, d.Advance(d.node)
	}
	return d.by
}
