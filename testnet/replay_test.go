package testnet

import (
	goruntime "runtime"
	"testing"

	"holon/testnet/testenv"
)

// TestSameSeedSameRun plays seeds twice, on one and on all processors, and
// compares every step.
func TestSameSeedSameRun(t *testing.T) {
	last := uint64(6)
	if testenv.Missing(testenv.Time, testenv.FullSpeed) != nil {
		last = 2
	}
	for s := uint64(1); s <= last; s++ {
		h := historyOf(t, s, "")
		h.ops = min(h.ops, 100)
		var first []string
		h.onStep = func(line string) { first = append(first, line) }
		w := h.play()
		before := goruntime.GOMAXPROCS(1)
		at, said := 0, false
		h.onStep = func(line string) {
			if !said && (at >= len(first) || first[at] != line) {
				said = true
				t.Errorf("seed %d differs at step %d:\n%s\n%s", s, at, first[min(at, len(first)-1)], line)
			}
			at++
		}
		again := h.play()
		goruntime.GOMAXPROCS(before)
		if w.Trace() != again.Trace() {
			t.Errorf("seed %d: traces %x and %x", s, w.Trace(), again.Trace())
		}
	}
}
