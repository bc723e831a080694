package testnet

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/core"
)

// containersStarted counts all starts of containers so far.
func (s *stage) containersStarted() (n int) {
	for _, count := range s.starts() {
		n += count
	}
	return n
}

// ownersAre holds when every node shows only ready pods, and their owners are of these kinds, sorted.
func (s *stage) ownersAre(want ...string) func() bool {
	return s.everywhere(func(n *Node) bool {
		var kinds []string
		for _, p := range shownPods(n) {
			if p.DeletionTimestamp != nil || len(p.Status.ContainerStatuses) == 0 || !p.Status.ContainerStatuses[0].Ready {
				return false
			}
			if kinds = append(kinds, "none"); len(p.OwnerReferences) > 0 {
				kinds[len(kinds)-1] = p.OwnerReferences[0].Kind
			}
		}
		return slices.Equal(slices.Sorted(slices.Values(kinds)), want)
	})
}

func identities(n *Node) map[string]string {
	uids := map[string]string{}
	for _, p := range shownPods(n) {
		uids[p.Name] = string(p.UID)
	}
	return uids
}

func TestOrphanedPodsGoOnAndAreAdoptedWithoutARestart(t *testing.T) {
	for resource, kinds := range map[string][2]string{
		state.Deployments: {"ReplicaSet", "ReplicaSet"}, state.ReplicaSets: {"ReplicaSet", "none"}, state.StatefulSets: {"StatefulSet", "none"},
	} {
		t.Run(resource, func(t *testing.T) {
			s, key := newStage(t, 3), state.MakeKey(resource, "default", "web")
			s.node(1).choose(defaults.Adopted, defaults.AdoptPods, defaults.Preemption)
			s.Run(3 * time.Second)
			s.put(s.node(1), key, labelled("web", "web", 2))
			s.within(10*time.Second, "two pods", s.ownersAre(kinds[0], kinds[0]))
			before, started := identities(s.node(2)), s.containersStarted()
			unmoved := func() bool {
				return s.audited() && s.containersStarted() == started && s.everywhere(func(n *Node) bool { return maps.Equal(identities(n), before) })()
			}
			s.ask(s.node(2), core.Mutate{Key: key, UID: s.uid(key), Delete: true, Cascade: state.Orphan})
			s.always(5*time.Second, "the same pods, orphaned", unmoved)
			s.within(time.Second, "pods without the workload", func() bool { return s.ownersAre(kinds[1], kinds[1])() && s.node(3).shown[key] == nil })
			s.put(s.node(3), key, labelled("web", "web", 2))
			s.always(5*time.Second, "the same pods, adopted", unmoved)
			s.within(time.Second, "pods of the new workload", func() bool { return s.ownersAre(kinds[0], kinds[0])() && s.whole(key, 2)() })

			s.put(s.node(3), key, labelled("web", "web", 0))
			s.within(time.Minute, "the end of the adopted pods", func() bool { return s.ownersAre()() && s.atOnce() == 0 })
		})
	}
}

// The records of a handover reach the pod's node in any order.
func TestAnOrphanIsNeverRestarted(t *testing.T) {
	for delay := range 20 {
		s, key := newStage(t, 3), state.MakeKey(state.ReplicaSets, "default", "web")
		s.put(s.node(1), key, labelled("web", "web", 3))
		s.within(10*time.Second, "three pods", s.ownersAre("ReplicaSet", "ReplicaSet", "ReplicaSet"))
		s.Run(time.Duration(delay) * 70 * time.Millisecond)
		s.ask(s.node(1+delay%3), core.Mutate{Key: key, UID: s.uid(key), Delete: true, Cascade: state.Orphan})
		if s.Run(5 * time.Second); s.containersStarted() != 3 || !s.ownersAre("none", "none", "none")() {
			t.Errorf("delay %d: %d starts\n%s", delay, s.containersStarted(), s.table())
		}
	}
}

// A runtime knows only the slot that a pod was made for, which may be gone or still on its way out.
func TestAStopIsJudgedByTheSlotThatHasThePodNow(t *testing.T) {
	s, key := newStage(t, 3), state.MakeKey(state.ReplicaSets, "default", "web")
	s.put(s.node(1), key, labelled("web", "web", 1))
	s.within(10*time.Second, "a pod", s.ownersAre("ReplicaSet"))
	pod := s.running(key)[0]
	s.ask(s.node(1), core.Mutate{Key: key, UID: s.uid(key), Delete: true, Cascade: state.Orphan})
	s.within(10*time.Second, "an orphan", func() bool { return s.ownersAre("none")() && pod.node.shown[key] == nil })
	s.auditor.order(pod.node, core.Order{Kind: core.Stop, Run: pod.ID})
	if len(s.bad) != 1 || !strings.Contains(s.bad[0], "of pods/default/"+pod.Name+", which is at home and wanted") {
		t.Errorf("stopping the orphan for no reason is judged as %q", s.bad)
	}
	s.bad = nil
}

func TestAPodLeavesItsDeploymentByALabel(t *testing.T) {
	s, key := newStage(t, 3), deployment("web")
	s.put(s.node(1), key, labelled("web", "web", 2))
	s.within(10*time.Second, "two pods", s.ownersAre("ReplicaSet", "ReplicaSet"))
	pod, started := shownPods(s.node(1))[0], s.containersStarted()
	s.ask(s.node(1), amending(pod, func(p *corev1.Pod) { delete(p.Labels, "app") }))
	s.always(3*time.Second, "nothing, in a cluster that has not adopted this", s.ownersAre("ReplicaSet", "ReplicaSet"))
	s.node(1).choose(defaults.Adopted, defaults.AdoptPods, defaults.Preemption)
	s.Run(3 * time.Second)
	s.within(10*time.Second, "a pod of its own, and its successor", s.ownersAre("ReplicaSet", "ReplicaSet", "none"))
	if s.containersStarted() != started+1 || identities(s.node(3))[pod.Name] != string(pod.UID) {
		t.Errorf("%d containers have started, and the pods are %v", s.containersStarted()-started, identities(s.node(3)))
	}
	s.node(2).remove(state.MakeKey(state.Pods, "default", pod.Name))
	s.within(time.Minute, "its end", s.ownersAre("ReplicaSet", "ReplicaSet"))
}

func TestAStatefulSetWaitsForAPodThatHasItsName(t *testing.T) {
	s, key := newStage(t, 3), state.MakeKey(state.StatefulSets, "default", "db")
	s.put(s.node(1), key, labelled("db", "web", 1))
	s.within(10*time.Second, "a pod", s.ownersAre("StatefulSet"))
	s.ask(s.node(1), core.Mutate{Key: key, UID: s.uid(key), Delete: true, Cascade: state.Orphan})
	s.within(5*time.Second, "an orphan", func() bool { return s.ownersAre("none")() && s.node(1).shown[key] == nil })
	s.put(s.node(2), key, labelled("db", "web", 1))
	s.always(10*time.Second, "one database", func() bool { return s.containersStarted() == 1 })
	s.node(1).remove(state.MakeKey(state.Pods, "default", "db-0"))
	s.within(time.Minute, "the set's own pod", s.ownersAre("StatefulSet"))
}

// taking is a Deployment whose pods each take more than half of a node.
func taking(app, class string, replicas int) map[string]any {
	value := labelled(app, "web", replicas)
	spec := value["spec"].(map[string]any)["template"].(map[string]any)["spec"].(map[string]any)
	spec["priorityClassName"], spec["terminationGracePeriodSeconds"] = class, int64(1)
	spec["containers"].([]any)[0].(map[string]any)["resources"] = map[string]any{"requests": map[string]any{"memory": room.Memory*2/3 + 1}}
	return value
}

func TestAClusterThatLosesANodeKeepsWhatMattersMost(t *testing.T) {
	for _, adopted := range []bool{false, true} {
		s := newStage(t, 3)
		if adopted {
			s.node(1).choose(defaults.Adopted, defaults.AdoptPods, defaults.Preemption)
			s.Run(3 * time.Second)
		}
		for name, value := range map[string]int64{"high": 100, "medium": 50} {
			s.put(s.node(1), state.MakeKey(state.PriorityClasses, "", name), map[string]any{"value": value})
		}
		for _, class := range []string{"high", "medium", "low"} {
			s.put(s.node(1), deployment(class), taking(class, class, 1))
			s.within(10*time.Second, "a pod", s.whole(deployment(class), 1))
		}
		lost, medium := s.running(deployment("high"))[0].node, s.running(deployment("medium"))[0].ID
		s.crash(lost, true)
		if !adopted {
			s.always(20*time.Second, "the others", func() bool { return s.whole(deployment("low"), 1)() && s.whole(deployment("high"), 0)() })
			continue
		}
		s.within(20*time.Second, "the important pod in place of the least", func() bool { return s.whole(deployment("high"), 1)() && s.whole(deployment("low"), 0)() })
		s.always(2*time.Minute, "calm", func() bool {
			return s.whole(deployment("high"), 1)() && s.running(deployment("medium"))[0].ID == medium
		})
		lost.start()
		s.within(2*time.Minute, "all three again", func() bool { return s.whole(deployment("high"), 1)() && s.whole(deployment("low"), 1)() })
	}
}

func TestAQuotaHoldsBackThePodsOfAWorkload(t *testing.T) {
	s, quota := newStage(t, 3), state.MakeKey(state.Quotas, "default", "small")
	s.put(s.node(1), quota, map[string]any{"spec": map[string]any{"hard": map[string]any{"pods": "2"}}})
	s.put(s.node(1), deployment("web"), labelled("web", "web", 3))
	s.within(10*time.Second, "two pods", s.ownersAre("ReplicaSet", "ReplicaSet"))
	s.always(5*time.Second, "no third", s.ownersAre("ReplicaSet", "ReplicaSet"))
	s.within(time.Second, "the reason", func() bool {
		return strings.Contains(fmt.Sprint(s.node(1).why[deployment("web")]), "exceeded quota: small, requested: pods=1, used: pods=2, limited: pods=2")
	})
	s.node(2).remove(quota)
	s.within(10*time.Second, "the third", s.ownersAre("ReplicaSet", "ReplicaSet", "ReplicaSet"))
}

func TestAPodIsDebuggedAndResizedInPlace(t *testing.T) {
	s := newStage(t, 3)
	s.deploy(s.node(1), "web", "web", nil)
	s.within(10*time.Second, "a pod", s.ownersAre("ReplicaSet"))
	change := func(do func(*corev1.PodSpec)) {
		s.ask(s.node(2), amending(shownPods(s.node(2))[0], func(p *corev1.Pod) { do(&p.Spec) }))
	}
	shows := func(ok func(*corev1.PodStatus) bool) func() bool {
		return s.everywhere(func(n *Node) bool { return ok(&shownPods(n)[0].Status) })
	}
	cpu := func(milli int64) func(*corev1.PodSpec) {
		return func(spec *corev1.PodSpec) {
			spec.Containers[0].Resources.Requests[corev1.ResourceCPU] = *resource.NewMilliQuantity(milli, resource.DecimalSI)
		}
	}
	change(cpu(room.CPU + 1))
	s.within(time.Second, "a refusal", shows(func(st *corev1.PodStatus) bool {
		return slices.ContainsFunc(st.Conditions, func(c corev1.PodCondition) bool { return c.Reason == state.ResizeInfeasible }) &&
			st.ContainerStatuses[0].Resources.Requests.Cpu().MilliValue() == 100
	}))
	change(cpu(200))
	s.within(10*time.Second, "the new size", shows(func(st *corev1.PodStatus) bool {
		return st.ContainerStatuses[0].Resources.Requests.Cpu().MilliValue() == 200 && len(st.Conditions) == 4 && st.ObservedGeneration == 3
	}))
	change(func(spec *corev1.PodSpec) {
		spec.EphemeralContainers = []corev1.EphemeralContainer{{EphemeralContainerCommon: corev1.EphemeralContainerCommon{Name: "look", Image: "crash"}}}
	})
	s.within(10*time.Second, "the end of the debugger", shows(func(st *corev1.PodStatus) bool {
		return len(st.EphemeralContainerStatuses) == 1 && st.EphemeralContainerStatuses[0].State.Terminated != nil
	}))
	s.always(time.Minute, "a pod that is no worse for it", func() bool {
		return s.containersStarted() == 2 && shows(func(st *corev1.PodStatus) bool { return st.Conditions[3].Status == corev1.ConditionTrue })()
	})
}

func TestThePoliciesOfAJobDecideHowItEnds(t *testing.T) {
	exits := func(action string) map[string]any {
		return map[string]any{"rules": []any{map[string]any{"action": action, "onExitCodes": map[string]any{"operator": "NotIn", "values": []any{int64(42)}}}}}
	}
	for reason, c := range map[string]struct {
		image, condition string
		spec             map[string]any
		starts           int
	}{
		"PodFailurePolicy":         {"crash", "Failed", map[string]any{"podFailurePolicy": exits("FailJob")}, 1},
		"FailedIndexes":            {"crash", "Failed", map[string]any{"backoffLimitPerIndex": int64(1)}, 6},
		"MaxFailedIndexesExceeded": {"crash", "Failed", map[string]any{"backoffLimitPerIndex": int64(5), "maxFailedIndexes": int64(1), "podFailurePolicy": exits("FailIndex")}, 2},
		"SuccessPolicy":            {"done", "Complete", map[string]any{"successPolicy": map[string]any{"rules": []any{map[string]any{"succeededIndexes": "0-1"}}}}, 2},
	} {
		s := newStage(t, 3)
		maps.Copy(c.spec, map[string]any{"completions": int64(3), "completionMode": "Indexed", "backoffLimit": int64(20)})
		s.employ(s.node(1), "work", c.image, c.spec)
		s.within(3*time.Minute, reason, s.everywhere(func(n *Node) bool { return n.has("work", c.condition, reason) }))
		if s.Run(time.Minute); s.containersStarted() != c.starts {
			t.Errorf("%s: %d starts, want %d", reason, s.containersStarted(), c.starts)
		}
	}
}

func TestAJobThatIgnoresEvictionsLeavesADrainedNode(t *testing.T) {
	s, key := newStage(t, 3), state.MakeKey(state.Jobs, "default", "work")
	s.employ(s.node(1), "work", "web", map[string]any{"backoffLimit": int64(0), "podFailurePolicy": map[string]any{"rules": []any{
		map[string]any{"action": "Ignore", "onPodConditions": []any{map[string]any{"type": "DisruptionTarget", "status": "True"}}},
	}}})
	s.within(10*time.Second, "a pod", s.ownersAre("Job"))
	first := s.running(key)[0]
	s.put(s.node(1), state.MakeKey(state.Nodes, "", first.node.name), map[string]any{"spec": map[string]any{"unschedulable": true}})
	s.Run(time.Second)
	s.ask(s.node(1), core.Evict{Slot: first.slot, Node: first.node.name})
	s.within(time.Minute, "its successor on another node", func() bool {
		pods := s.running(key)
		return len(pods) == 1 && pods[0].node != first.node
	})
	s.always(time.Minute, "a Job that goes on", func() bool { return s.containersStarted() == 2 && !s.node(1).has("work", "Failed", "") })
}
