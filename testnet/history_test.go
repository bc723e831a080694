package testnet

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	goruntime "runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"holon/testnet/testenv"
)

var (
	seed      = flag.Uint64("seed", 0, "play only this history, and print what it did")
	histories = flag.Int("histories", 0, "how many histories to play; 0: as many as the tier has time for")
	ops       = flag.Int("ops", usualOps(), "client operations per history")
	first     = flag.Uint64("first", 1, "seed of the first history")
	planted   = flag.String("bug", "", "the bug to plant in the history of -seed")
	asked     = flag.String("features", "", "play these, with commas between them, in place of those that each seed draws")
)

// long is whether there is time (make test-long).
var long = testenv.Long()

func usualOps() int {
	if long {
		return 2 * usualPace.ops
	}
	return usualPace.ops
}

// historyOf draws a history from its seed. Unless features are named, it draws those too.
func historyOf(t *testing.T, seed uint64, named string) *history {
	t.Helper()
	names := drawFeatures(seed)
	if named != "" {
		names = strings.Split(named, ",")
	}
	h, err := drawHistory(seed, *ops, names)
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// playOrFail plays a history. If it breaks a rule, its log is kept, and the test says how to play it again.
func playOrFail(t *testing.T, h *history) *World {
	t.Helper()
	w := h.play()
	if bad := w.Violations(); len(bad) > 0 {
		name := filepath.Join(os.TempDir(), fmt.Sprintf("holon-history-%d-%x.log", h.Seed, w.Trace()))
		if err := os.WriteFile(name, []byte(strings.Join(append(w.Log(), bad...), "\n")+"\n"), 0o600); err != nil {
			t.Log(err)
		}
		t.Errorf("seed %d: %d violations, the first: %s\nlog: %s; again: go test ./testnet -run TestHistories -v -seed=%d -features=%s -ops=%d",
			h.Seed, len(bad), bad[0], name, h.Seed, namesOf(h.features), *ops)
	}
	return w
}

// How many histories are played by default: in the first tier, in the others, and under the race detector, which is ten times as slow.
const (
	fewHistories   = 10
	enough         = 100 // to ask that all counts have risen
	racedHistories = 8
)

func historiesWanted() int {
	count := fewHistories
	if testenv.System() {
		count = enough
	}
	if count = cmp.Or(*histories, count); testenv.FullSpeed() != nil {
		return min(count, racedHistories)
	}
	return count
}

// TestHistories plays histories of mixed features on all cores, and prints what they did. A failure names its seed.
func TestHistories(t *testing.T) {
	if *seed != 0 {
		h := historyOf(t, *seed, *asked)
		h.Bug = Bug(*planted)
		w := h.play()
		t.Logf("seed %d, %d nodes, %s: %+v trace %x", *seed, h.Nodes, namesOf(h.features), w.Counts, w.Trace())
		t.Logf("%s\n%s%s", strings.Join(w.Log(), "\n"), w.Dump(), w.table())
		for _, b := range w.Violations() {
			t.Error(b)
		}
		return
	}
	var (
		mu    sync.Mutex
		total Counts
		group sync.WaitGroup
		queue = make(chan *history)
	)
	for range goruntime.GOMAXPROCS(0) {
		group.Go(func() {
			for h := range queue {
				w := playOrFail(t, h)
				mu.Lock()
				total.Add(w.Counts)
				mu.Unlock()
			}
		})
	}
	count := historiesWanted()
	func() {
		defer group.Wait()
		defer close(queue)
		for s := range uint64(count) {
			queue <- historyOf(t, *first+s, *asked)
		}
	}()
	fmt.Printf("histories: %d from seed %d, %+v\n", count, *first, total)
	if count >= enough && *asked == "" {
		for _, f := range allFeatures {
			putToTheTest(t, f, &total)
		}
	}
}

// company is what is played with a feature, where its counts need more than itself.
var company = map[*feature]string{
	&basicsFeature:     ",partitions,clear-out",
	&votesFeature:      ",agreement",
	&replicatedFeature: ",backups,restores,trash,services",
	&setsFeature:       ",partitions",
	&volumesFeature:    ",partitions",
	&writtenFeature:    ",partitions",
	&servicesFeature:   ",probes,partitions",
	&balancersFeature:  ",partitions",
}

// featureSeeds bounds how many histories of its own a feature gets.
const featureSeeds = 200

// putToTheTest plays a feature until those of its counts have risen that the mixes left at zero. A rule that nothing has tried proves nothing.
func putToTheTest(t *testing.T, f *feature, total *Counts) {
	t.Helper()
	for s := uint64(1); len(total.zeros(f.rises)) > 0; s++ {
		if s > featureSeeds {
			t.Errorf("in %d histories of %s there was never any of %v", featureSeeds, f.name, total.zeros(f.rises))
			return
		}
		t.Logf("%s still lacks %v", f.name, total.zeros(f.rises))
		total.Add(playOrFail(t, historyOf(t, s, f.name+company[f])).Counts)
	}
}

// The mixes must reach every feature, and bring replicated volumes together with what handles their data.
func TestSeedsDrawEveryFeature(t *testing.T) {
	drawn, withReplicated := map[*feature]bool{}, map[*feature]bool{}
	for s := range uint64(enough) {
		h := historyOf(t, 1+s, "")
		if !h.Votes {
			t.Errorf("the nodes of seed %d do not vote", h.Seed)
		}
		for _, f := range h.features {
			drawn[f], withReplicated[f] = true, withReplicated[f] || h.Disks
		}
	}
	for _, f := range slices.Concat(features, weathers, settings) {
		if !drawn[f] || slices.Contains(keepers, f) && !withReplicated[f] {
			t.Errorf("%s is drawn: %v; with a replicated volume: %v", f.name, drawn[f], withReplicated[f])
		}
	}
}

// A count that no feature waits for could stay at zero unnoticed.
func TestEveryCountBelongsToAFeature(t *testing.T) {
	claimed := []string{"Core", "Excused", "Orphaned"} // the last is a misfortune that takes thousands of histories
	for _, f := range allFeatures {
		claimed = append(claimed, new(Counts).zeros(f.rises)...)
	}
	for _, field := range reflect.VisibleFields(reflect.TypeFor[Counts]()) {
		if !slices.Contains(claimed, field.Name) {
			t.Errorf("no feature names %s among the counts that must rise", field.Name)
		}
	}
}
