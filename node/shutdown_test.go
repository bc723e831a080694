package node

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holon/crdt/state"
	"holon/node/internal/pods"
	"holon/runtime"
	"holon/runtime/runtimetest"
)

// containers lists those on a member's host, whatever their state.
func (m *member) containers() (all []runtime.ContainerStatus) {
	m.host.Do(func(h *runtimetest.Host, now time.Duration) {
		for _, pod := range h.Statuses(now) {
			all = append(all, pod.Containers...)
		}
	})
	return all
}

func (m *member) running() int {
	return len(slices.DeleteFunc(m.containers(), func(c runtime.ContainerStatus) bool { return c.State != runtime.Running }))
}

// shutDown returns how much virtual time that took.
func (m *member) shutDown() time.Duration {
	m.c.t.Helper()
	began := time.Now()
	if err := m.ShutDown(m.c.t.Context(), func(string) {}); err != nil {
		m.c.t.Error(err)
	}
	return time.Since(began)
}

// shutDownAndLook also calls look, once that much of the shutdown has passed.
func (m *member) shutDownAndLook(after time.Duration, look func()) time.Duration {
	took := make(chan time.Duration, 1)
	go func() { took <- m.shutDown() }()
	time.Sleep(after)
	look()
	return <-took
}

func (m *member) reboot() {
	m.down()
	m.host.Do(func(h *runtimetest.Host, now time.Duration) { h.Crash(now) })
	time.Sleep(20 * time.Second)
	m.up()
}

func podSpecOf(workload map[string]any) map[string]any {
	return workload["spec"].(map[string]any)["template"].(map[string]any)["spec"].(map[string]any)
}

func firstContainerOf(workload map[string]any) map[string]any {
	return podSpecOf(workload)["containers"].([]any)[0].(map[string]any)
}

func (c *cluster) runAll(resource string, workload map[string]any, pods int) {
	c.t.Helper()
	if err := c.nodes[0].create(resource, "app", workload); err != nil {
		c.t.Fatal(err)
	}
	c.await("every pod is ready", func() bool { return len(c.nodes[0].readyPods()) == pods })
}

func TestAShutdownHonoursHooksAndGracePeriods(t *testing.T) {
	const hook, grace = 7 * time.Second, 200 * time.Second
	for image, want := range map[string]struct {
		takes time.Duration
		code  int
	}{"web": {hook, 143}, "stubborn": {grace, 137}} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 1)
			defer c.close()
			n, app := c.nodes[0], deploymentOf(image, 2)
			podSpecOf(app)["terminationGracePeriodSeconds"] = int64(grace.Seconds())
			firstContainerOf(app)["lifecycle"] = map[string]any{"preStop": map[string]any{"sleep": map[string]any{"seconds": int64(hook.Seconds())}}}
			c.runAll(state.Deployments, app, 2)
			before := n.readyPods()
			took := n.shutDownAndLook(hook/2, func() {
				if ready := n.readyPods(); len(ready) > 0 {
					t.Errorf("%s: ready during their hooks: %v", image, ready)
				}
			})
			if took.Truncate(time.Second) != want.takes {
				t.Errorf("%s took %v of virtual time, want %v", image, took, want.takes)
			}
			time.Sleep(time.Minute)
			ended := n.containers()
			if len(ended) != 2 || slices.ContainsFunc(ended, func(c runtime.ContainerStatus) bool { return c.ExitCode != want.code || c.Attempt != 0 }) {
				t.Errorf("%s: want two containers that are kept with code %d, have %+v", image, want.code, ended)
			}
			n.reboot()
			c.await("the same pods are back", func() bool { return slices.Equal(n.readyPods(), before) })
		})
	}
}

func TestAShutdownHandsOverAndTakesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		defer c.close()
		app := deployment(3)
		app["spec"].(map[string]any)["minReadySeconds"] = int64(10) // so a stand-in takes a while
		c.runAll(state.Deployments, app, 3)
		time.Sleep(20 * time.Second)
		n, other := c.nodes[2], c.nodes[0]
		before := other.readyPods()
		took := n.shutDownAndLook(8*time.Second, func() {
			if n.running() != 1 || len(other.readyPods()) != 4 {
				t.Errorf("the pod does not serve until its stand-in is available: %v", other.readyPods())
			}
		})
		if took < 10*time.Second || took >= drainPatience {
			t.Errorf("it waited %v of virtual time for a stand-in that needs 10 s", took)
		}
		ready := other.readyPods()
		if len(ready) != 3 || n.running() != 0 || strings.Contains(strings.Join(ready, "\n"), " on "+n.id.Name) {
			t.Errorf("%d containers run on %s, and ready are %v", n.running(), n.id.Name, ready)
		}
		n.reboot()
		c.await("every pod is where it was", func() bool { return slices.Equal(other.readyPods(), before) })
	})
}

// Nobody can take over when all machines shut down together, or from a DaemonSet.
func TestAShutdownWaitsForNobodyInVain(t *testing.T) {
	for resource, together := range map[string]int{state.Deployments: 3, state.DaemonSets: 1, state.StatefulSets: 1} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 3)
			defer c.close()
			c.runAll(resource, deployment(3), 3)
			took := make(chan time.Duration)
			for _, n := range c.nodes[:together] {
				go func() { took <- n.shutDown() }()
			}
			for range together {
				if d := <-took; d >= drainPatience {
					t.Errorf("%s: it waited %v of virtual time", resource, d)
				}
			}
			if left := c.nodes[0].running(); left > 0 {
				t.Errorf("%s: %d containers still run", resource, left)
			}
		})
	}
}

func TestAShutdownFailsNoJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		defer c.close()
		n, job := c.nodes[0], deployment(1)
		podSpecOf(job)["restartPolicy"] = "Never"
		job["spec"] = map[string]any{"backoffLimit": int64(0), "template": job["spec"].(map[string]any)["template"]}
		c.runAll(state.Jobs, job, 1)
		if n.shutDown(); n.running() > 0 {
			t.Error("the Job's pod still runs")
		}
		n.reboot()
		c.await("the Job runs again", func() bool { return len(n.readyPods()) == 1 })
	})
}

func TestADrainWaitsForLongGracePeriods(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		defer c.close()
		app := deploymentOf("stubborn", pods.OrdersMax+1)
		podSpecOf(app)["terminationGracePeriodSeconds"] = int64(120)
		c.runAll(state.Deployments, app, pods.OrdersMax+1)
		if err := c.nodes[0].Drain(t.Context(), func(string) {}); err != nil {
			t.Error(err)
		}
	})
}
