package quorum

import (
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"holon/testnet/testenv"
)

var (
	histories = flag.Uint64("histories", 50, "how many histories to play")
	first     = flag.Uint64("first", 1, "the seed of the first history")
)

// checks is what is known to be true of a world.
type checks struct {
	violation string
	fences    map[string]uint64 // the newest that a program has started with
	// parents has the value that each one was written over, newest the last that any client was told, and emptied
	// when a client was told that one is gone.
	parents map[string]string
	newest  map[string]string
	emptied map[string]time.Duration

	runs, answers, recoveries int
	rested                    bool
}

func newChecks() checks {
	return checks{fences: map[string]uint64{}, parents: map[string]string{}, newest: map[string]string{}, emptied: map[string]time.Duration{}}
}

func (c *checks) fail(format string, args ...any) {
	if c.violation == "" {
		c.violation = fmt.Sprintf(format, args...)
	}
}

func (c *checks) started(nodes []*node, n *node, name string) {
	fence := n.guards[name].Fence
	for _, other := range nodes {
		if g := other.guards[name]; other != n && g != nil && g.running {
			c.fail("overlap: %s runs on %s with fence %d and on %s with %d", name, other.seat.Node, g.Fence, n.seat.Node, fence)
		}
	}
	if fence < c.fences[name] || fence == c.fences[name] && !n.guards[name].begun {
		c.fail("fence %d of %s comes after %d", fence, name, c.fences[name])
	}
	c.fences[name] = fence
	c.runs++
}

func (c *checks) follows(value, ancestor string) bool {
	for value != ancestor && value != "" {
		value = c.parents[value]
	}
	return value == ancestor
}

// operate reads or writes the register "chain", whose values have to form one, or the register "gap", which is also emptied.
func (w *world) operate(n *node) {
	name, writes, empties := "chain", w.rng.IntN(2) == 0, false
	if w.rng.IntN(2) == 0 {
		name, empties = "gap", w.rng.IntN(2) == 0
	}
	era := n.m.Config().Era
	history := fmt.Sprint(name, era.Origin)
	before, began, base := w.newest[history], w.now, ""
	ticket := n.m.Update(n.clock(), name, 5*time.Second, func(v Value, _ *Value) Value {
		if base = string(v.Data); !writes {
			return v
		}
		if empties {
			return Value{}
		}
		w.seq++
		w.parents[fmt.Sprint(w.seq)] = base
		return Value{Data: fmt.Append(nil, w.seq)}
	})
	n.waiting[ticket] = func(r Result) {
		got := string(r.Value.Data)
		if w.answers++; r.Err != nil || n.m.Config().Era.Origin != era.Origin {
			return
		}
		switch newest := w.newest[history]; {
		case name == "gap" && w.emptied[base] != 0 && w.emptied[base] < began:
			w.fail("lost value: %s is back after the register was emptied", base)
		case name == "gap":
			if writes && empties && base != "" {
				w.emptied[base] = w.now
			}
		case !w.follows(got, before):
			w.fail("lost value: %s does not follow %s, which was known before", got, before)
		case w.follows(got, newest):
			w.newest[history] = got
		case !w.follows(newest, got):
			w.fail("lost value: %s and %s were both chosen", got, newest)
		}
	}
}

func TestHistories(t *testing.T) {
	count := *histories
	if testenv.Long() {
		count = max(count, 10_000)
	}
	var runs, answers, recoveries, rested, changes int
	for seed := *first; seed < *first+count; seed++ {
		w := play(seed, "")
		if w.violation != "" {
			t.Fatalf("seed %d, at %v: %s", seed, w.now, w.violation)
		}
		runs, answers, recoveries, changes = runs+w.runs, answers+w.answers, recoveries+w.recoveries, changes+int(w.configs()[0].Era.Epoch)/2
		if w.rested {
			rested++
		}
	}
	t.Logf("%d histories: %d runs, %d answers, %d changes of voters, %d recoveries; %d came to rest", count, runs, answers, changes, recoveries, rested)
	if count >= 50 && (changes == 0 || recoveries == 0 || 2*rested < int(count)) {
		t.Error("the histories do not put the rules to the test")
	}
}

// TestEachRuleIsNeeded begins at a seed that failed when it was written, and looks further if the histories have changed.
func TestEachRuleIsNeeded(t *testing.T) {
	for rule, want := range map[Rule]struct {
		seed  uint64
		words string
	}{
		JointRule: {1, "overlap"}, CarryRule: {5, "overlap"}, EpochRule: {85, "lost value"}, LearnRule: {1, "stuck"}, DiskRule: {1, "lost value"},
		RestartRule: {1, "overlap"}, CountRule: {82, "overlap"}, MarginRule: {21, "overlap"}, CalmRule: {68, "overlap"}, WriteBackRule: {178, "lost value"},
	} {
		t.Run(string(rule), func(t *testing.T) {
			for seed := want.seed; seed < want.seed+3000; seed++ {
				if v := play(seed, rule).violation; v != "" && strings.HasPrefix(v, want.words) {
					t.Logf("seed %d: %s", seed, v)
					return
				}
			}
			t.Error("no history fails without it")
		})
	}
}
