package live

import (
	"cmp"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"holon/testnet/testenv"
)

// TestManyNodes runs three replicas per node on a large testnet, cuts it three to two, and heals it. False verdicts are only counted:
// with fifty nodes on a core, some really do not answer in time.
func TestManyNodes(t *testing.T) {
	text := os.Getenv("HOLON_TEST_NODES")
	if text == "" {
		testenv.Need(t, testenv.Hours) // and the whole machine
	}
	size, err := strconv.Atoi(cmp.Or(text, "100"))
	if err != nil || size < 2 {
		t.Fatalf("HOLON_TEST_NODES=%s is not a number of at least 2", text)
	}
	f := upFleet(t, holonProgram, size)
	want := sleepers{replicas: 3 * size}
	large, small := f.nodes[:size*3/5], f.nodes[size*3/5:]
	_, wrong := f.verdicts(nil)
	t.Logf("%d false verdicts so far; next: %d replicas, and a cut into %d and %d", len(wrong), want.replicas, len(large), len(small))

	phase := func(what string, away []string, act func(), sides ...side) {
		began := time.Now()
		act()
		took := f.settle(what, sides...).Sub(began)
		right, wrong := f.verdicts(away)
		t.Logf("%s: %.1f s, %d true and %d false verdicts", what, took.Seconds(), right, len(wrong))
	}
	phase("all replicas", nil, func() { f.deploy("n1", want) }, side{f.nodes, want})
	phase("all replicas on each side", small, func() { f.do("partition", strings.Join(small, ",")) }, side{large, want}, side{small, want})
	phase("each replica once after the heal", small, func() { f.do("heal") }, side{f.nodes, want})
}
