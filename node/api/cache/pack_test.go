package cache

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"reflect"
	goruntime "runtime"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"holon/testnet/testenv"
)

// readSince is all that a client can learn from a past resourceVersion.
func readSince(t *testing.T, c *Cache, rv uint64) (seen []any) {
	page, err := c.Page(Query{Resource: "things", At: rv})
	check(t, err)
	for _, o := range page.Objects {
		seen = append(seen, o.Decoded())
	}
	w, err := c.Watch(t.Context(), "things", "", rv)
	check(t, err)
	defer w.Stop()
	for _, change := range w.Start {
		seen = append(seen, change.Type, change.Object.Decoded())
		if change.Prev != nil {
			seen = append(seen, change.Prev.Decoded())
		}
	}
	return seen
}

func TestPackingChangesNothingForReaders(t *testing.T) {
	data := rapid.OneOf(rapid.String().AsAny(), rapid.Int64().AsAny(),
		rapid.SampledFrom([]any{nil, true, 0.5, int64(math.MaxInt64), []any{}, map[string]any{}, "<\u2028>"}))
	word := rapid.SampledFrom([]string{"x", "y"})
	rapid.Check(t, func(r *rapid.T) {
		plain, packing := New(1, 1, nil), New(1, 1, nil)
		versions := []uint64{plain.RV()}
		apply := func(objects []Object, deletes []Key) {
			check(t, plain.Apply(objects, deletes))
			check(t, packing.Apply(objects, deletes))
			versions = append(versions, plain.RV())
		}
		r.Repeat(map[string]func(*rapid.T){
			"put": func(r *rapid.T) {
				apply([]Object{thing("a", word.Draw(r, "name"), word.Draw(r, "uid"), data.Draw(r, "data"))}, nil)
			},
			"store again": func(r *rapid.T) {
				if o, ok := plain.Get(Key{"things", "a", word.Draw(r, "name")}); ok {
					o.Token++
					apply([]Object{o}, nil)
				}
			},
			"delete": func(r *rapid.T) { apply(nil, []Key{{"things", "a", word.Draw(r, "name")}}) },
			"pack":   func(r *rapid.T) { packing.pack(rapid.SampledFrom(versions).Draw(r, "up to")) },
			"read": func(r *rapid.T) {
				rv := rapid.SampledFrom(versions).Draw(r, "since")
				if got, want := readSince(t, packing, rv), readSince(t, plain, rv); !reflect.DeepEqual(got, want) {
					r.Fatalf("got %v\nwant %v", got, want)
				}
			},
		})
	})
}

func liveHeap() int64 {
	var m goruntime.MemStats
	goruntime.GC()
	goruntime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestOldHistoryTakesLittleMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, empty := New(1, 1, nil), liveHeap()
		for i := range HistoryMax * 3 / 2 {
			var conditions []any
			for j := range 15 {
				conditions = append(conditions, map[string]any{"type": fmt.Sprint("condition", j), "since": int64(i)})
			}
			check(t, c.Apply([]Object{thing("a", fmt.Sprint(i%10), "1", conditions)}, nil))
		}
		go c.PackHistory(t.Context())
		young := liveHeap() - empty
		time.Sleep(packEvery + time.Second)
		if old := liveHeap() - empty; old > young/5 {
			t.Errorf("the history took %d bytes, and still takes %d", young, old)
		}
	})
}

func TestPackingBesideWriters(t *testing.T) {
	c, written := New(1, 1, nil), make(chan struct{})
	go func() {
		defer close(written)
		for i := range int64(2 * HistoryMax) {
			if err := c.Apply([]Object{thing("a", "x", "1", i)}, nil); err != nil {
				t.Error(err)
			}
		}
	}()
	for writing := true; writing; c.pack(c.RV()) {
		select {
		case <-written:
			writing = false
		default:
		}
	}
	w, err := c.Watch(t.Context(), "things", "", c.RV()-HistoryMax<<rvTagBits)
	check(t, err)
	for i := range int64(HistoryMax) {
		if was, is := w.Start[i].Prev.Value()["data"], w.Start[i].Object.Value()["data"]; was != HistoryMax+i-1 || is != HistoryMax+i {
			t.Fatalf("change %d is from %v to %v", i, was, is)
		}
	}
}

// The first pass finds a few changes of many resources. Its garbage once added 4 MB to every idle node.
func TestPackingManyResourcesTakesOneCompressor(t *testing.T) {
	allocated := func(resources int) uint64 {
		c := New(1, 1, nil)
		for i := range resources {
			o := thing("a", "x", "1", "data")
			o.Resource = fmt.Sprint("things", i)
			check(t, c.Apply([]Object{o}, nil))
			check(t, c.Apply(nil, []Key{o.Key}))
		}
		var before, after goruntime.MemStats
		goruntime.ReadMemStats(&before)
		c.pack(c.RV())
		goruntime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}
	if one, ten := allocated(1), allocated(10); ten > 2*one {
		t.Errorf("packing one resource allocates %d bytes, and packing ten %d", one, ten)
	}
}

// stored stands for a record of some size, which is not packed.
type stored struct {
	Source
	size int
}

func (s stored) Size() int { return s.size }

func TestOldHistoryIsBoundedInBytes(t *testing.T) {
	testenv.Need(t, testenv.FullSpeed) // it compresses for seconds, and for over a minute under the detector
	const size, fit = historyBytesMax / 16, 16
	for name, large := range map[string]func(i int) Object{
		"stored": func(i int) Object {
			o := thing("a", "x", "1", i)
			o.Source = stored{o.Source, size}
			return o
		},
		"decoded": func(int) Object {
			noise := make([]byte, size*9/10) // leaves room for what deflate cannot take out of base64
			_, _ = rand.Read(noise)
			return thing("a", "x", "1", base64.StdEncoding.EncodeToString(noise))
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := New(1, 1, nil)
			var versions []uint64
			var written []Object
			for i := range 2 * fit {
				written = append(written, large(i))
				check(t, c.Apply(written[i:], nil))
				versions = append(versions, c.RV())
			}
			readable := func(back int) bool {
				at := len(versions) - 1 - back
				page, err := c.Page(Query{Resource: "things", At: versions[at]})
				if errors.Is(err, ErrGone) {
					return false
				}
				if check(t, err); !reflect.DeepEqual(page.Objects[0].Value(), written[at].Value()) {
					t.Errorf("state %d is not as it was written", at)
				}
				return true
			}
			if c.pack(versions[fit]); !readable(2*fit - 1) {
				t.Error("recent changes count against the bound")
			}
			if c.pack(c.RV()); !readable(fit) || readable(fit+2) {
				t.Errorf("%d changes are kept, want about %d", len(c.backlogs["things"].changes), fit)
			}
		})
	}
}

// A state that outlived one pass was once packed again by the next, as the former state of its change.
func TestHistoryHoldsEachStateOnce(t *testing.T) {
	const rounds = 5
	c := New(1, 1, nil)
	for i := range rounds {
		check(t, c.Apply([]Object{thing("a", "x", "1", i)}, nil))
		c.pack(c.RV())
	}
	held := map[*Object]bool{c.Now().Find(Key{"things", "a", "x"}): true}
	for _, s := range c.backlogs["things"].changes[1:] {
		held[s.was], held[s.is] = true, true
		if _, ok := s.was.Source.(*packed); !ok {
			t.Errorf("the state before %d is a %T", s.rv, s.was.Source)
		}
	}
	if len(held) != rounds {
		t.Errorf("%d states are held as %d objects", rounds, len(held))
	}
}
