package alerts

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"holon/crdt/state"
)

const (
	// News waits for other news that is due within half of the Receiver's period, but within these bounds.
	gatherMin = 5 * time.Second
	gatherMax = time.Minute

	// A problem that is back within flapMemory must be gone flapFactor times as long as before to count as ended, up to holdMax.
	flapMemory = 2 * time.Hour
	flapFactor = 3
	holdMax    = time.Hour

	// effectsPatience is for how many periods the end of a cause waits for the ends of its effects.
	effectsPatience = 3

	// toldMax bounds the problems in a ledger; see room.
	toldMax = 128
)

// room is how many open problems a ledger may have before one like p is left out. What matters most has room of its own,
// so that a hundred broken workloads cannot hide a dead node.
func room(p *Problem) int {
	switch {
	case p.CausedBy != "":
		return toldMax / 2
	case p.Namespaced && p.Severity != critical:
		return toldMax * 3 / 4
	case p.Namespaced:
		return toldMax * 7 / 8
	}
	return toldMax
}

const critical = "critical"

func rank(severity string) int {
	return slices.Index([]string{"notice", "warning", critical}, severity)
}

// watch measures how long problems have lasted and have been gone.
type watch struct {
	node    string
	at      time.Duration       // of the last look
	untold  map[string]*lasting // problems that would be news
	present map[string]*absence // problems in the ledger
	lives   lives
	polls   bool // one of them is unsettled
}

// lasting adds up the time for which a problem was there, so that one which comes and goes is told too.
type lasting struct {
	first, last, total time.Duration
	there              bool
}

type absence struct {
	since time.Duration // when the problem was last there, and open; in the future while it may yet come back
	there bool

	listed   time.Duration // when it was last in the list, or else first seen in the ledger
	inList   bool
	suspects []string // the members that may have taken it along
}

// toldByID has one entry for each problem. After a split there may be two, and then an open one counts.
func toldByID(l *state.Ledger) map[string]state.ToldProblem {
	told := make(map[string]state.ToldProblem, len(l.Told))
	for _, e := range l.Told {
		if other, twice := told[e.ID]; !twice || other.Ended && !e.Ended || other.Ended == e.Ended && rank(e.Severity) > rank(other.Severity) {
			told[e.ID] = e
		}
	}
	return told
}

func isNews(p *Problem, spec *state.ReceiverSpec, told map[string]state.ToldProblem) bool {
	if rank(p.Severity) < rank(cmp.Or(spec.Severity, state.DefaultReceiverSeverity)) {
		return false
	}
	if e, known := told[p.ID]; known && !e.Ended {
		return rank(p.Severity) > rank(e.Severity)
	}
	cause, known := told[p.CausedBy]
	return !known || cause.Ended || p.Severity == critical // a small late effect of a known cause is not worth a message
}

func (w *watch) observe(m *Moment, spec *state.ReceiverSpec, l *state.Ledger) {
	told, listed := toldByID(l), make(map[string]bool, len(m.Problems))
	untold := map[string]*lasting{}
	for _, t := range w.untold {
		if t.there {
			t.total, t.last, t.there = t.total+m.Now-w.at, m.Now, false
		}
	}
	maps.DeleteFunc(w.untold, func(_ string, t *lasting) bool { return m.Now-t.last >= spec.Period() })
	for i := range m.Problems {
		p := &m.Problems[i]
		if listed[p.ID] = true; isNews(p, spec, told) {
			untold[p.ID] = cmp.Or(w.untold[p.ID], &lasting{first: m.Now, last: m.Now})
			untold[p.ID].there = true
		}
	}
	for id, t := range w.untold {
		if e, known := told[id]; untold[id] == nil && (!known || e.Ended) {
			untold[id] = t // it may come back
		}
	}
	present := make(map[string]*absence, len(told))
	w.lives.follow(m)
	w.polls = false
	for id, e := range told {
		a := cmp.Or(w.present[id], &absence{since: m.Now, listed: m.Now})
		there := !e.Ended && (listed[id] || w.unseen(m, &e))
		if a.there || there {
			a.since = m.Now
		}
		if a.inList || listed[id] {
			a.listed, a.suspects = m.Now, nil
		}
		if a.there, a.inList, present[id] = there, listed[id], a; !e.Ended && !listed[id] {
			w.doubt(m, &e, a)
		}
	}
	w.at, w.untold, w.present = m.Now, untold, present
}

// unseen reports whether this node cannot know if a problem has ended: it is about a node out of reach, or such a node told it
// of this one.
func (w *watch) unseen(m *Moment, e *state.ToldProblem) bool {
	return m.outOfReach(e.Node) || e.Node == w.node && m.outOfReach(e.By.Node)
}

func hold(period time.Duration, returns int32) time.Duration {
	d := period
	for ; returns > 0 && d < holdMax; returns-- {
		d = min(d*flapFactor, holdMax)
	}
	return d
}

// A candidate is a change that will be told if it holds for another wait, which is negative once it is due.
type candidate struct {
	wait    time.Duration
	problem *Problem          // nil: an end
	entry   state.ToldProblem // what was told before, if anything
}

func (w *watch) candidates(m *Moment, period time.Duration, told map[string]state.ToldProblem) (all []candidate) {
	open, effects := 0, map[string]time.Duration{} // the longest wait among the effects of each cause
	waitOf := func(e *state.ToldProblem) time.Duration {
		if a := w.present[e.ID]; !a.there {
			return a.since + hold(period, e.Returns) - m.Now
		}
		return Never
	}
	for _, e := range told {
		if e.Ended {
			continue
		}
		open++
		if before, has := effects[e.CausedBy]; !has || waitOf(&e) > before {
			effects[e.CausedBy] = waitOf(&e)
		}
	}
	for _, causes := range []bool{true, false} {
		for i := range m.Problems {
			p := &m.Problems[i]
			e, known := told[p.ID]
			t, worse := w.untold[p.ID], known && !e.Ended
			if causes != (p.CausedBy == "") || t == nil || !t.there || !worse && open >= room(p) {
				continue
			}
			if all = append(all, candidate{period - t.total, p, e}); !worse {
				open++
			}
		}
	}
	ids := slices.Sorted(maps.Keys(told))
	for _, causes := range []bool{true, false} {
		for _, id := range ids {
			e := told[id]
			wait := waitOf(&e)
			if causes != (e.CausedBy == "") || e.Ended || wait == Never {
				continue
			}
			if longest, has := effects[id]; has {
				wait = min(max(wait, longest), wait+effectsPatience*period)
			}
			all = append(all, candidate{wait, nil, e})
		}
	}
	return all
}

// tell queues a message if one is due, and returns when to look again.
func (w *watch) tell(m *Moment, spec *state.ReceiverSpec, d *draft) time.Duration {
	told := toldByID(&d.Ledger)
	all := w.candidates(m, spec.Period(), told)
	if len(all) == 0 {
		return Never
	}
	wait := slices.MinFunc(all, func(a, b candidate) int { return cmp.Compare(a.wait, b.wait) }).wait
	window := wait + min(max(spec.Period()/2, gatherMin), gatherMax)
	for _, c := range all {
		if c.wait <= window {
			wait = max(wait, c.wait)
		}
	}
	if wait > 0 {
		return m.Now + wait
	}
	var news []state.ProblemNews
	for _, c := range all {
		if c.wait <= 0 {
			item, entry := w.note(m, &c)
			entry.By = d.edit()
			news, told[entry.ID] = append(news, item), entry
		}
	}
	d.Told = w.prune(m, told)
	enqueue(d, compose(m, d, news))
	w.observe(m, spec, &d.Ledger)
	return w.tell(m, spec, d) // nothing else is due, so this only finds the next time
}

// note turns a change that is due into its line in the message and its entry in the ledger.
func (w *watch) note(m *Moment, c *candidate) (state.ProblemNews, state.ToldProblem) {
	e, p := c.entry, c.problem
	if p == nil {
		e.Ended = true
		return state.ProblemNews{
			ID: e.ID, Change: state.ProblemEnded, Time: m.stamp(m.Now - w.present[e.ID].since), Severity: e.Severity, Summary: e.Summary, CausedBy: e.CausedBy,
		}, e
	}
	item := state.ProblemNews{
		ID: p.ID, Change: state.ProblemBegan, Time: m.stamp(m.Now - w.untold[p.ID].first), Severity: p.Severity, CausedBy: p.CausedBy,
		Summary: Plain(p.Summary, summaryBytesMax), Cause: Plain(p.Cause, causeBytesMax), Next: Plain(p.Next, nextBytesMax),
	}
	if len(p.Command) <= commandBytesMax { // half a command may do harm
		item.Command = Plain(p.Command, commandBytesMax)
	}
	switch {
	case e.ID != "" && !e.Ended:
		item.Change = state.ProblemWorsened
	case e.ID != "" && m.Now-w.present[e.ID].since < flapMemory:
		item.Flapping, e.Returns = true, e.Returns+1
	default:
		e.Returns = 0
		if !p.Since.IsZero() && !m.Time.IsZero() && m.Time.Sub(p.Since) > m.Now-w.untold[p.ID].first {
			item.Time = m.stamp(m.Time.Sub(p.Since))
		}
	}
	return item, state.ToldProblem{ID: p.ID, Severity: p.Severity, Summary: item.Summary, Node: p.Node, CausedBy: p.CausedBy, Returns: e.Returns}
}

// prune keeps all open problems, and as many of those that ended recently as there is room for.
func (w *watch) prune(m *Moment, told map[string]state.ToldProblem) (kept []state.ToldProblem) {
	var ended []state.ToldProblem
	for _, id := range slices.Sorted(maps.Keys(told)) {
		if e := told[id]; !e.Ended {
			kept = append(kept, e)
		} else if m.Now-w.present[id].since < flapMemory {
			ended = append(ended, e)
		}
	}
	slices.SortStableFunc(ended, func(a, b state.ToldProblem) int { return cmp.Compare(b.By.Seq, a.By.Seq) })
	return append(kept, ended[:min(len(ended), max(0, toldMax-len(kept)))]...)
}
