package alerts

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"holon/crdt/state"
)

var epoch = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// world is some nodes and one receiver, in ticks of a second. A node is stepped only when its Moment or the ledgers have
// changed, or at its Wake.
type world struct {
	t        *testing.T
	rng      *rand.Rand
	now      time.Duration
	wroteAt  time.Duration
	spec     state.ReceiverSpec
	nodes    []*node
	problems []Problem
	// The IDs of the one problem whose end is not evident, and of one that is unsettled.
	hearsay, unsettled string
	down               bool                // the receiver
	answers            func(*Order) Answer // nil: it takes everything

	got           []state.Notification
	beats, writes int
}

type register struct {
	version int
	ledger  *state.Ledger // nil: removed
}

type node struct {
	name              string
	side              int
	teller            *Teller // nil: off
	boot, skew, wake  time.Duration
	syncAt            time.Duration // it hears no ledgers before
	walled, full, old bool          // has no way out; cannot write; sends nothing
	leaving           bool
	epoch             uint64
	frozen            []Problem // that only it sees
	store             map[string]register
	last              any
}

func newWorld(t *testing.T, seed uint64, nodes int) *world {
	w := &world{t: t, rng: rand.New(rand.NewPCG(seed, 0)), spec: state.ReceiverSpec{Type: state.ReceiverWebhook, After: "1m"}}
	for i := range nodes {
		w.nodes = append(w.nodes, &node{name: fmt.Sprint("n", i+1), store: map[string]register{}})
		w.start(w.nodes[i])
	}
	return w
}

func (w *world) start(n *node) {
	n.epoch++
	n.boot = time.Duration(w.rng.IntN(1e6))*time.Second - w.now
	n.teller, n.last, n.syncAt = NewTeller(n.name, w.now+n.boot), nil, w.now+5*time.Second
}

func (w *world) begin(id string) {
	w.problems = append(w.problems, Problem{ID: id, Severity: "warning", Summary: id + " is broken"})
}

func (w *world) end(id string) {
	w.problems = slices.DeleteFunc(w.problems, func(p Problem) bool { return p.ID == id })
}

func (n *node) reaches(o *node) bool { return o.teller != nil && o.side == n.side }

func (w *world) moment(n *node) *Moment {
	m := &Moment{Problems: slices.Clone(n.frozen)}
	m.Evident, m.Unsettled = func(id string) bool { return id != w.hearsay }, func(id string) bool { return id == w.unsettled }
	for _, o := range w.nodes {
		m.Members = append(m.Members, Member{Name: o.name, InReach: n.reaches(o), NoDisk: o.full, Mute: o.old, Leaving: o.leaving, Epoch: o.epoch})
		if !n.reaches(o) {
			m.Problems = append(m.Problems, Problem{ID: o.name, Node: o.name, Severity: "warning", Summary: o.name + " is unreachable"})
		}
	}
	for _, p := range w.problems {
		if !m.outOfReach(p.Node) {
			m.Problems = append(m.Problems, p)
		}
	}
	return m
}

func (n *node) status() state.ReceiverStatus {
	s := state.ReceiverStatus{Ledgers: map[string]state.Ledger{}}
	for name, r := range n.store {
		if r.ledger != nil {
			s.Ledgers[name] = r.ledger.Clone()
		}
	}
	return s
}

func (w *world) run(d time.Duration) {
	began := w.now
	for end := w.now + d; w.now < end; w.now = w.next(began, end) {
		for _, n := range w.nodes {
			for steps := 0; n.teller != nil && w.step(n); steps++ {
				if steps > 200 {
					w.t.Fatalf("%s does not come to rest at %v", n.name, w.now)
				}
			}
		}
		for _, n := range w.nodes {
			for _, o := range w.nodes {
				for name, r := range o.store {
					if n.teller != nil && n.reaches(o) && !n.full && w.now >= n.syncAt && r.version > n.store[name].version {
						n.store[name] = r
					}
				}
			}
		}
	}
}

// next skips to the earliest Wake once the ledgers have had time to spread.
func (w *world) next(began, end time.Duration) time.Duration {
	if w.now < max(began, w.wroteAt)+10*time.Second {
		return w.now + time.Second
	}
	for _, n := range w.nodes {
		if n.teller != nil && n.wake != Never {
			end = min(end, n.wake-n.boot)
		}
	}
	return end
}

func (w *world) step(n *node) bool {
	m := w.moment(n)
	seen := []any{m.Members, m.Problems, maps.Clone(n.store)}
	if m.Now, m.Time = w.now+n.boot, epoch.Add(w.now+n.skew); m.Now < n.wake && reflect.DeepEqual(seen, n.last) {
		return false
	}
	ready := n.teller.Step(m, &state.Receiver{Spec: w.spec, Status: n.status()})
	n.last, n.wake = seen, ready.Wake
	write := func(name string, l *state.Ledger) {
		if !n.full {
			n.store[name], w.writes = register{n.store[name].version + 1, l}, w.writes+1
			w.wroteAt = w.now
		}
	}
	if ready.Write != nil {
		write(n.name, ready.Write)
	}
	for _, name := range ready.Remove {
		write(name, nil)
	}
	if o := ready.Send; o != nil {
		var answer Answer
		if w.answers != nil {
			answer = w.answers(o)
		}
		switch via := w.nodes[slices.IndexFunc(w.nodes, func(n *node) bool { return n.name == o.Via })]; {
		case w.down || via.walled:
			answer = Answer{Failure: "no route"}
		case answer.Failure != "":
		case o.Message == nil:
			w.beats++
		default:
			w.got = append(w.got, *o.Message)
		}
		n.teller.Sent(answer)
	}
	return true
}

// expect runs for a while, and compares the messages that arrive, in any order: "n1: +web -db !worse".
func (w *world) expect(d time.Duration, want ...string) []state.Notification {
	w.t.Helper()
	w.got = nil
	w.run(d)
	var have []string
	for _, n := range w.got {
		var words []string
		for _, item := range n.Items {
			words = append(words, map[string]string{state.ProblemBegan: "+", state.ProblemWorsened: "!", state.ProblemEnded: "-"}[item.Change]+item.ID)
		}
		have = append(have, n.By.Node+": "+strings.Join(words, " "))
	}
	if slices.Sort(have); !slices.Equal(have, want) {
		w.t.Fatalf("by %v the receiver got %q, want %q", w.now, have, want)
	}
	return w.got
}

func (w *world) ledger() state.Ledger {
	status := w.nodes[len(w.nodes)-1].status()
	return status.Merged()
}

// TestHistories breaks and mends things at random. Without splits, the receiver hears of each problem's beginning and end in turn.
// With them it may hear twice. Either way it has the truth once things are calm, and then nothing is written.
func TestHistories(t *testing.T) {
	for seed := range uint64(40) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w, splits := newWorld(t, seed, 2+int(seed%4)), seed%8 >= 4
			w.spec.After = "20s"
			for range 25 {
				w.fault(splits)
				w.run(time.Duration(10+w.rng.IntN(50)) * time.Second)
			}
			w.down = false
			for _, n := range w.nodes {
				if n.side, n.walled = 0, false; n.teller == nil {
					w.start(n)
				}
			}
			w.run(holdMax + retryMax)
			open := w.heard(splits)
			for _, p := range w.problems {
				if !open[p.ID] {
					t.Errorf("%s lasts, and was not told", p.ID)
				}
				delete(open, p.ID)
			}
			if len(open) > 0 {
				t.Errorf("the ends of %v were not told", open)
			}
			writes := w.writes
			if w.expect(10 * time.Minute); w.writes > writes || len(w.nodes[0].status().Ledgers) > 1 && !splits {
				t.Errorf("at rest there were %d writes, and there are %d ledgers", w.writes-writes, len(w.nodes[0].status().Ledgers))
			}
		})
	}
}

func (w *world) fault(splits bool) {
	n, id := w.nodes[w.rng.IntN(len(w.nodes))], fmt.Sprint("p", w.rng.IntN(4))
	switch w.rng.IntN(8) {
	case 0, 1:
		if n.teller == nil {
			w.start(n)
		} else if slices.ContainsFunc(w.nodes, func(o *node) bool { return o != n && o.teller != nil }) {
			n.teller = nil
		}
	case 2:
		n.walled, n.skew = !n.walled, time.Duration(w.rng.IntN(2000)-1000)*24*time.Hour
	case 3:
		w.down = !w.down
	case 4:
		if splits {
			n.side = 1 - n.side
		}
	default:
		before := len(w.problems)
		if w.end(id); len(w.problems) == before {
			w.begin(id)
		}
	}
}

// heard is what the receiver believes to be open.
func (w *world) heard(repeats bool) map[string]bool {
	open := map[string]bool{}
	for _, n := range w.got {
		for _, item := range n.Items {
			began := item.Change != state.ProblemEnded
			if open[item.ID] == began && !repeats {
				w.t.Errorf("%s told again that %s %s", n.By.Node, item.ID, item.Change)
			}
			if open[item.ID] = true; !began {
				delete(open, item.ID)
			}
		}
	}
	return open
}
