package fences

import (
	"fmt"
	"testing"

	"holon/testnet/golden"
)

func startedAt(t *testing.T, now int64, starts ...start) (data []byte) {
	for _, s := range starts {
		var ok bool
		if data, ok = admitStart(data, s, now); !ok {
			t.Fatalf("%+v is refused", s)
		}
	}
	return data
}

func TestADueTimeStartsOnce(t *testing.T) {
	const now = 1000
	var past, future []start
	for i := range int64(startsMax + 5) {
		past, future = append(past, start{Due: 100 + i}), append(future, start{Due: 5000 + i})
	}
	for name, c := range map[string]struct {
		before []start
		next   start
		ok     bool
	}{
		"again":                      {[]start{{60, 0}}, start{60, 0}, false},
		"a retry":                    {[]start{{60, 0}}, start{60, 1}, true},
		"before a retry":             {[]start{{60, 1}}, start{60, 0}, false},
		"one that was passed over":   {[]start{{120, 0}}, start{60, 0}, true},
		"too long ago to know":       {past, start{100, 0}, false},
		"after a clock that ran off": {future, start{now, 0}, true},
	} {
		if _, ok := admitStart(startedAt(t, now, c.before...), c.next, now); ok != c.ok {
			t.Errorf("%s: admitted: %v", name, ok)
		}
	}
}

func TestGolden(t *testing.T) {
	golden.Check(t, golden.Format{
		Name: "starts.v1", Text: true, Make: func(t *testing.T) []byte { return startedAt(t, 0, start{60, 0}, start{120, 1}) },
		Read: func(data []byte) (text string, _ error) {
			for _, s := range []start{{60, 0}, {120, 1}, {120, 2}} {
				_, ok := admitStart(data, s, 0)
				text += fmt.Sprintf("%+v may start: %v\n", s, ok)
			}
			return text, nil
		},
	})
}

func FuzzStarts(f *testing.F) {
	f.Add([]byte(`[{"due":60},{"due":120,"failures":1}]`), int64(180))
	f.Fuzz(func(t *testing.T, data []byte, due int64) {
		if next, ok := admitStart(data, start{Due: due}, due); ok {
			if _, again := admitStart(next, start{Due: due}, due); again {
				t.Fatalf("%d starts twice after %s", due, data)
			}
		}
	})
}
