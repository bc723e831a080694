package problems

import (
	"testing"
	"time"

	"holon/crdt/state"
	"holon/node/core"
)

// after lets time pass, with a look in each minute as a node takes it.
func (c *cluster) after(d time.Duration) *cluster {
	for end := c.Now.Add(d); c.Now.Before(end); c.Now = c.Now.Add(min(time.Minute, end.Sub(c.Now))) {
		c.find()
	}
	return c
}

func wants(replicas, ready int64) fields {
	return fields{"spec": fields{"replicas": replicas}, "status": fields{"readyReplicas": ready}}
}

// podless adds a slot that shows no pod.
func (c *cluster) podless(resource, name, why string) {
	key := state.MakeKey(resource, "shop", name)
	slot := state.Slot{ID: state.SlotID{Index: state.SlotIndex(len(c.slots[key]))}}
	c.slots[key] = append(c.slots[key], core.SlotExplanation{Slot: slot, Pending: true, Reasons: []string{why}})
}

func TestAWorkloadWithoutAnyPodIsListed(t *testing.T) {
	c := newCluster(t)
	c.workload(state.Deployments, "web", wants(1, 0))
	c.podless(state.Deployments, "web", "exceeded quota: small")
	c.workload(state.Jobs, "once", nil)
	c.podless(state.Jobs, "once", "exceeded quota: small")
	c.workload(state.StatefulSets, "db", wants(2, 1), run{node: "n1", status: serving()})
	c.podless(state.StatefulSets, "db", "starts once db-0 is ready") // which has minReadySeconds
	c.workload(state.Deployments, "off", wants(0, 0))
	c.has()
	c.after(placePatience).has("critical deployments/shop/web ... is down | exceeded quota", "warning jobs/shop/once ... is stuck | exceeded quota")
	c.workload(state.Deployments, "web", wants(1, 1), run{node: "n1", status: serving()})
	c.workload(state.Jobs, "once", jobThat("Complete", "", 0))
	c.after(2 * longestStart).has()
}

func TestNothingIsDownForLongWithoutAProblem(t *testing.T) {
	ended := func(code int, message string) *state.RunStatus {
		s := containerIn(state.ContainerStatus{State: "terminated", Reason: "Completed", ExitCode: code, Restarts: 3, Spared: 4})
		s.Message = message
		return s
	}
	stopping := serving()
	stopping.Stopping, stopping.Ready = true, false
	for name, tc := range map[string]struct {
		run   run
		after time.Duration
		says  string
	}{
		"its Secret is gone after a reboot": {run{status: ended(143, `secret "key" not found`)}, readyPatience, `cannot be started again: secret "key" not found`},
		"its volume is not mounted again":   {run{status: ended(0, `persistentvolumeclaim "data" is not mounted`)}, readyPatience, "is not mounted"},
		"it is not started again":           {run{status: ended(0, "")}, readyPatience, "has not started them again"},
		"it never passes its startup probe": {run{status: containerIn(state.ContainerStatus{State: "running", Starting: true})}, longestStart, "startup probe"},
		"its restore hangs":                 {run{status: waits(state.Restoring, "")}, longestStart, "still being restored"},
		"its last pod does not end":         {run{status: stopping}, createPatience, "no pod that could get ready"},
		"no copy takes over":                {run{status: serving(), lost: true, pending: `the primary of persistentvolumeclaim "data" is away`}, createPatience, "The primary of"},
	} {
		for _, resource := range []string{state.Deployments, state.StatefulSets} {
			t.Run(name+" "+resource, func(t *testing.T) {
				c := newCluster(t)
				tc.run.node = "n1"
				c.workload(resource, "web", wants(1, 0), tc.run)
				if c.after(tc.after - time.Second).has(); !c.finder.Undecided(idOf(c.store.Now().List(resource, "")[0].Key)) {
					t.Error("it counts as well")
				}
				c.after(time.Second).has("critical ... shop/web is down ... " + tc.says)
				c.workload(resource, "web", wants(1, 1), run{node: "n1", status: serving()})
				c.has()
			})
		}
	}
}

func TestABarePodThatIsNotStartedAgainIsListed(t *testing.T) {
	c := newCluster(t)
	c.workload(state.Pods, "lone", nil, run{node: "n1", status: containerIn(state.ContainerStatus{State: "terminated", Reason: "Completed"})})
	c.has()
	c.after(readyPatience).has("critical pods/shop/lone ... is down")
}

func TestRebootsAreNoCrashes(t *testing.T) {
	c := newCluster(t)
	restarted := func(restarts, spared int) run {
		return run{node: "n1", status: containerIn(state.ContainerStatus{
			State: "running", Ready: true, Restarts: restarts, Spared: spared, Started: stamp(0),
			Last: state.Termination{ExitCode: 143, Reason: "Error", Started: stamp(3 * time.Minute), Finished: stamp(time.Minute)},
		})}
	}
	c.workload(state.Deployments, "web", nil, restarted(3, 3))
	c.has()
	c.workload(state.Deployments, "web", nil, restarted(4, 3)) // one crash is no loop
	c.has()
	c.workload(state.Deployments, "web", nil, restarted(5, 3))
	c.has("it keeps crashing")
	c.workload(state.Deployments, "web", nil, restarted(5, 5)) // its daemon has restarted, and does not know
	if c.has(); !c.finder.Undecided("deployments/shop/web") {
		t.Error("the crash loop counts as over")
	}
	if c.Now = c.due; len(c.find()) > 0 || c.finder.Undecided("deployments/shop/web") {
		t.Error("it never counts as well")
	}
}

func TestAWorkloadIsWellOnceItsStandInIsReady(t *testing.T) {
	c := newCluster(t)
	c.kill(2)
	away := run{node: "n2", lost: true, status: waits("CrashLoopBackOff", "")}
	for _, ready := range []bool{false, true} {
		c.workload(state.Deployments, "web", nil, away, run{node: "n1", status: containerIn(state.ContainerStatus{State: "running", Ready: ready, Started: stamp(0)})})
		if c.has("node/n2/down"); c.finder.Undecided("deployments/shop/web") == ready {
			t.Errorf("its stand-in is ready: %v, and it is undecided: %[1]v", ready)
		}
	}
}

func TestWhatWasOnlyAnEvent(t *testing.T) {
	c := newCluster(t)
	scaler := func(name, reason string) {
		c.put(state.Autoscalers, "shop", name, fields{"status": fields{"conditions": []any{
			fields{"type": "ScalingActive", "status": "False", "reason": reason, "message": "missing request for cpu"},
		}}})
	}
	scaler("web", "FailedGetResourceMetric")
	scaler("off", "ScalingDisabled")
	for _, name := range []string{"a", "b"} {
		c.put(state.Services, "shop", name, fields{"spec": fields{"ports": []any{fields{"nodePort": int64(30080)}}}})
	}
	c.put(state.Services, "shop", "dns", fields{"spec": fields{"ports": []any{fields{"nodePort": int64(30053)}, fields{"nodePort": int64(30053)}}}})
	c.has()
	c.put(state.Deployments, "shop", "torn", fields{"status": fields{"conditions": []any{fields{"type": "MergedInvalid", "message": "two ports"}}}})
	c.node(2).Status.Troubles = []state.Trouble{{Reason: "FailedMount", About: state.MakeKey(state.Pods, "shop", "web-0"), Text: `configmap "site" not found`}}
	c.after(readyPatience).has("deployments/shop/torn/merge ... runs an earlier version", "The autoscaler shop/web does not scale | missing request",
		"The files of Pod shop/web-0 are not updated ... configmap", "services/shop/a/node-port ... 30080", "services/shop/b/node-port")
}
