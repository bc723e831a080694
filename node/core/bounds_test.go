package core

import (
	"testing"
	"time"

	"holon/crdt/state"
	"holon/runtime"
)

// TestWhoFillsADirectoryIsEvicted, whatever memory there is, and taken back here after a
// while; who has no bound is not even asked.
func TestWhoFillsADirectoryIsEvicted(t *testing.T) {
	x := newCrowd(t, 1, state.Resources{CPU: 4000, Memory: 1 << 30, Pods: 8})
	for name, volume := range map[string]object{"free": {}, "bound": {"sizeLimit": "1Mi"}} {
		x.count++
		pod := object{"containers": []any{object{"name": "app", "image": "app"}}, "volumes": []any{object{"name": "x", "emptyDir": volume}}}
		x.put(state.MakeKey(state.Deployments, "default", name), [16]byte{byte(x.count)}, object{"spec": object{"replicas": int64(1), "template": object{"spec": pod}}})
	}
	x.hear()
	asked := 0
	sample := func(size int64) {
		x.now += 5 * time.Second
		ready := x.Step(x.now, HostChanged{Host: x.env.Host})
		orders := ready.Run
		if m := ready.Measure; m != nil {
			if asked++; m.Memory || len(m.Dirs) != 1 {
				t.Fatalf("it asks for %+v", m)
			}
			sizes := map[runtime.RunID]map[string]int64{m.Dirs[0].Run: {"x": size}}
			orders = append(orders, x.Step(x.now, Measured{Dirs: sizes}).Run...)
		}
		for len(orders) > 0 {
			o := orders[0]
			orders = append(orders[1:], x.Step(x.now, Observed{Pods: x.pods(o)}).Run...)
			orders = append(orders, x.Step(x.now, Ordered{Order: o}).Run...)
		}
		x.hear()
	}
	evicted := func() (says string) {
		for i := range x.roster.Statuses.Own().Runs {
			if r := &x.roster.Statuses.Own().Runs[i]; r.Refused == state.Evicted {
				says = r.Message
			}
		}
		return says
	}
	for range 6 {
		sample(1 << 20)
	}
	if asked != 3 || evicted() != "" {
		t.Errorf("in 30 s it was asked %d times, and is evicted: %q", asked, evicted())
	}
	sample(1<<20 + 1)
	if want := `Usage of EmptyDir volume "x" exceeds the limit "1Mi".`; evicted() != want {
		t.Fatalf("it says %q, want %q", evicted(), want)
	}
	for range 4 {
		if sample(0); evicted() == "" {
			t.Fatal("it is taken back at once")
		}
	}
	for range 3 {
		sample(0)
	}
	if evicted() != "" {
		t.Errorf("it is not taken back: %q", evicted())
	}
}
