package node

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/runtime"
	"holon/runtime/runtimetest"
)

// withUsage makes hosts whose machine computes with so many cores, and whose pods use
// 250 millicores and 8 MiB each.
func withUsage(cores float64) func(*member) {
	return func(m *member) {
		m.used = func() (HostUsage, error) {
			return HostUsage{CPU: time.Duration(cores * float64(time.Since(m.c.start))), Memory: 1 << 29}, nil
		}
		m.host = runtimetest.NewSimulated(runtimetest.HostConfig{
			Node: m.id.Name, StartDelay: 100 * time.Millisecond,
			Program: func(runtime.Spec, runtime.Container, int) (runtimetest.Program, error) {
				return runtimetest.Program{RunFor: runtimetest.Never, CPU: 250, Memory: 8 << 20}, nil
			},
		})
	}
}

// told is an answer in words.
func told(usage []holonv1.NodeUsage) (lines []string) {
	for _, u := range usage {
		line := fmt.Sprintf("%s: %.2f cores, %d MiB", u.Node, float64(u.CPU)/1e9, u.Memory>>20)
		for _, r := range u.Runs {
			for _, c := range r.Containers {
				line += fmt.Sprintf("; %s %.2f cores, %d MiB", c.Name, float64(c.CPU)/1e9, c.Memory>>20)
			}
		}
		lines = append(lines, line)
	}
	slices.Sort(lines)
	return lines
}

func TestEveryNodeTellsWhatAllUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, 3, withUsage(1.5))
		defer c.close()
		c.runWeb(3)
		time.Sleep(time.Second)
		pods := []string{}
		for _, name := range []string{"n1", "n2", "n3"} {
			pods = append(pods, name+": 1.50 cores, 512 MiB; app 0.25 cores, 8 MiB")
		}
		for _, n := range c.nodes {
			usage, missing, err := n.Usage(t.Context(), holonv1.UsageQuery{Pods: true})
			if got := told(usage); err != nil || len(missing) > 0 || !slices.Equal(got, pods) {
				t.Errorf("%s says %q (missing %v, error %v), want %q", n.id.Name, got, missing, err, pods)
			}
		}
		one, missing, err := c.nodes[0].Usage(t.Context(), holonv1.UsageQuery{Node: "n3"})
		if got := told(one); err != nil || len(missing) > 0 || !slices.Equal(got, []string{"n3: 1.50 cores, 512 MiB"}) {
			t.Errorf("of n3 alone: %q, missing %v, error %v", got, missing, err)
		}

		// Who is gone, or cannot say, is left out and named.
		c.nodes[2].down()
		c.nodes[1].host.Do(func(h *runtimetest.Host, _ time.Duration) { h.SetDown(true) })
		time.Sleep(10 * time.Second) // for so long an answer is given again
		usage, missing, err := c.nodes[0].Usage(t.Context(), holonv1.UsageQuery{Pods: true})
		if got := told(usage); err != nil || strings.Join(missing, " ") != "n2 n3" || len(got) != 1 || !strings.HasPrefix(got[0], "n1") {
			t.Errorf("with n2's runtime and n3 gone: %q, missing %v, error %v", got, missing, err)
		}
		usage, missing, err = c.nodes[0].Usage(t.Context(), holonv1.UsageQuery{})
		if got := told(usage); err != nil || strings.Join(missing, " ") != "n3" || len(got) != 2 {
			t.Errorf("nodes with n2's runtime and n3 gone: %q, missing %v, error %v", got, missing, err)
		}
		c.nodes[1].host.Do(func(h *runtimetest.Host, _ time.Duration) { h.SetDown(false) })
		c.nodes[2].up()
	})
}

// An autoscaler may have asked just before the pod began.
func TestUsageHasAPodThatBeganAfterTheLastAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, 1, withUsage(0))
		defer c.close()
		expect := func(pods int) {
			t.Helper()
			usage, _, err := c.nodes[0].Usage(t.Context(), holonv1.UsageQuery{Pods: true})
			if err != nil || len(usage) != 1 || len(usage[0].Runs) != pods {
				t.Fatalf("%q, error %v; want %d pods", told(usage), err, pods)
			}
		}
		expect(0)
		c.runWeb(1)
		time.Sleep(time.Second)
		expect(1)
	})
}

// A restart within the window takes nothing from what the container has used in it.
func TestUsageOverARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, 1, withUsage(0))
		defer c.close()
		c.runWeb(1)
		n := c.nodes[0]
		time.Sleep(time.Hour)
		if _, _, err := n.Usage(t.Context(), holonv1.UsageQuery{}); err != nil {
			t.Fatal(err)
		}
		n.host.Do(func(h *runtimetest.Host, now time.Duration) {
			h.Kill(now, h.Statuses(now)[0].ID, "app")
		})
		time.Sleep(20 * time.Second)
		usage, _, err := n.Usage(t.Context(), holonv1.UsageQuery{Pods: true})
		if err != nil || len(usage) != 1 || len(usage[0].Runs) != 1 || usage[0].Took != 20*time.Second {
			t.Fatalf("%+v, error %v", usage, err)
		}
		if cpu := usage[0].Runs[0].Containers[0].CPU; cpu < 245e6 || cpu > 250e6 {
			t.Errorf("a container that always uses a quarter of a core, and was away for a moment, used %d billionths", cpu)
		}
	})
}

// TestAShellEvicts: what the shell samples and measures ends a pod that uses more than it
// asks for, and later one that writes more than it may. Both have failed for good.
func TestAShellEvicts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var free atomic.Int64
		free.Store(1 << 30)
		c := newClusterOf(t, 1, func(m *member) {
			withUsage(1)(m)
			m.spare = func(...string) core.Spare { return core.Spare{Memory: core.Gauge{Free: free.Load(), Total: 1 << 31}} }
		})
		defer c.close()
		n := c.nodes[0]
		put := func(name string, volumes []any) (status func() map[string]any) {
			spec := map[string]any{"volumes": volumes, "containers": []any{map[string]any{"name": "app", "image": "app"}}}
			if err := n.create(state.Pods, name, map[string]any{"spec": spec}); err != nil {
				t.Fatal(err)
			}
			status = func() map[string]any {
				pod, ok := n.cfg.Cache.Get(cache.Key{Resource: state.Pods, Namespace: "default", Name: name})
				if !ok {
					return nil
				}
				s, _ := pod.Value()["status"].(map[string]any)
				return s
			}
			c.await(name+" runs", func() bool { return status()["phase"] == string(state.Running) })
			return status
		}
		status := put("greedy", []any{})
		free.Store(1 << 20)
		c.await("it is evicted", func() bool { return status()["reason"] == state.Evicted && status()["phase"] == string(state.Failed) })
		c.await("nothing is left of it", func() (gone bool) {
			n.host.Do(func(h *runtimetest.Host, now time.Duration) { gone = len(h.Statuses(now)) == 0 })
			return gone
		})
		free.Store(1 << 30)
		time.Sleep(40 * time.Second)
		status = put("writer", []any{map[string]any{"name": "x", "emptyDir": map[string]any{"sizeLimit": "1Mi"}}})
		time.Sleep(time.Minute)
		if got := status()["phase"]; got != string(state.Running) {
			t.Errorf("it is %v before it has written anything", got)
		}
		n.host.Do(func(h *runtimetest.Host, now time.Duration) {
			for _, p := range h.Statuses(now) {
				h.Write(p.ID, "x", 1<<20+1)
			}
		})
		c.await("it is evicted, too", func() bool { return status()["message"] == `Usage of EmptyDir volume "x" exceeds the limit "1Mi".` })
	})
}
