package testnet

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/crdt/state/valid"
)

// waysToAskFor a node are the rules of a pod that name one.
var waysToAskFor = map[string]func(node string) map[string]any{
	"nodeName": func(node string) map[string]any { return map[string]any{"nodeName": node} },
	"nodeSelector": func(node string) map[string]any {
		return map[string]any{"nodeSelector": map[string]any{corev1.LabelHostname: node}}
	},
	"nodeAffinity": func(node string) map[string]any {
		term := map[string]any{"matchExpressions": []any{map[string]any{"key": corev1.LabelHostname, "operator": "In", "values": []any{node}}}}
		return map[string]any{"affinity": map[string]any{"nodeAffinity": map[string]any{
			"requiredDuringSchedulingIgnoredDuringExecution": map[string]any{"nodeSelectorTerms": []any{term}},
		}}}
	},
}

// editPods changes the spec of a workload's pods.
func (s *stage) editPods(key state.Key, spec map[string]any) {
	s.t.Helper()
	s.put(s.node(1), key, map[string]any{"spec": map[string]any{"template": map[string]any{"spec": spec}}})
}

// allOn holds when a workload has so many pods, and a node has all of them.
func (s *stage) allOn(key state.Key, count int, n *Node) func() bool {
	return func() bool {
		pods := s.running(key)
		return len(pods) == count && !slices.ContainsFunc(pods, func(p live) bool { return p.node != n })
	}
}

func TestAnEditedSelectorMovesThePods(t *testing.T) {
	for way, askFor := range waysToAskFor {
		for _, resource := range []string{state.Deployments, state.StatefulSets} {
			t.Run(way+" of "+resource, func(t *testing.T) {
				s, key := newStage(t, 3), state.MakeKey(resource, "default", "web")
				s.put(s.node(1), key, labelled("web", "web", 0))
				s.editPods(key, askFor("n1"))
				s.put(s.node(1), key, map[string]any{"spec": map[string]any{"replicas": int64(2)}})
				s.within(10*time.Second, "two pods on n1", s.allOn(key, 2, s.node(1)))
				s.Run(time.Second)
				started := s.containersStarted()
				s.editPods(key, askFor("n2"))
				s.within(time.Minute, "two pods on n2", func() bool {
					if len(s.running(key)) == 0 {
						t.Fatal("no pod runs")
					}
					return s.allOn(key, 2, s.node(2))()
				})
				if s.Run(time.Minute); s.containersStarted() != started+2 {
					t.Errorf("it took %d starts", s.containersStarted()-started)
				}
			})
		}
	}
}

func TestAMistypedSelectorLeavesTheOldPodServing(t *testing.T) {
	s, key := newStage(t, 3), deployment("web")
	s.deploy(s.node(1), "web", "web", only("n1", 1, container("web")))
	s.within(10*time.Second, "a pod", s.allOn(key, 1, s.node(1)))
	s.Run(time.Second)
	old := s.running(key)[0].ID
	serves := func() bool { return s.allOn(key, 1, s.node(1))() && s.running(key)[0].ID == old }
	s.editPods(key, waysToAskFor["nodeSelector"]("n9"))
	s.always(2*time.Minute, "the old pod alone", serves)
	if list := fmt.Sprint(s.node(2).problems()); !strings.Contains(list, "cannot replace its pods") || !strings.Contains(list, "selector") {
		t.Errorf("the problems are %s", list)
	}
	s.editPods(key, waysToAskFor["nodeSelector"]("n1"))
	s.always(time.Minute, "the old pod alone", serves)
	if list := s.node(2).problems(); len(list) > 0 {
		t.Errorf("once it is taken back, the problems are %v", list)
	}
}

func TestALostLabelMovesOnlyNewPods(t *testing.T) {
	s, key := newStage(t, 3), deployment("web")
	s.node(1).setZone("n2", shopZone)
	s.put(s.node(1), key, labelled("web", "web", 0))
	s.editPods(key, map[string]any{"nodeSelector": map[string]any{corev1.LabelTopologyZone: shopZone}})
	s.put(s.node(1), key, map[string]any{"spec": map[string]any{"replicas": int64(1)}})
	s.within(10*time.Second, "a pod", s.allOn(key, 1, s.node(2)))
	s.node(1).setZone("n2", "elsewhere")
	s.node(1).setZone("n3", shopZone)
	s.always(time.Minute, "it stays", s.allOn(key, 1, s.node(2)))
	s.crash(s.node(2), false)
	s.node(2).start()
	s.always(time.Minute, "it outlasts its daemon", s.allOn(key, 1, s.node(2)))
	s.editPods(key, map[string]any{"terminationGracePeriodSeconds": int64(7)})
	s.within(time.Minute, "its successor is in the zone", s.allOn(key, 1, s.node(3)))
}

func TestAPodStaysWithItsLocalVolumeAndSaysSo(t *testing.T) {
	m := newMoving(t)
	old := m.running(m.set)[0].ID
	m.editPods(m.set, waysToAskFor["nodeSelector"](m.to.name))
	m.within(time.Minute, "the new pod runs", func() bool { return m.runsOn(m.from)() && m.running(m.set)[0].ID != old })
	if why := fmt.Sprint(m.to.why[m.set]); m.count("StaysWithVolume") != 1 || !strings.Contains(why, "does not match") {
		t.Errorf("there are %d Events, and the explanation is %s", m.count("StaysWithVolume"), why)
	}
	m.begin()
	m.within(time.Minute, "it has moved with its data", m.runsOn(m.to))
}

func TestAReplicatedVolumeFollowsAnEditedSelector(t *testing.T) {
	for _, copies := range []string{"1", "2"} {
		t.Run(copies, func(t *testing.T) {
			v := newVault(t, 3, map[string]any{valid.CopiesAnnotation: copies})
			primary, _, other := v.cast()
			v.editPods(database, waysToAskFor["nodeSelector"]("n9"))
			v.Run(time.Minute)
			v.commits(2*time.Second, primary) // as it would with a local volume
			v.editPods(database, waysToAskFor["nodeSelector"](other.name))
			v.commits(time.Minute, other)
		})
	}
}

func TestALostLabelDoesNotMoveAReplicatedVolume(t *testing.T) {
	v := newShop(t, 3, nil, 1, 2, 3)
	primary, _, _ := v.cast()
	starts := v.Counts.ClaimStarts
	primary.setZone(primary.name, "elsewhere")
	v.Run(2 * time.Minute)
	if v.commits(2*time.Second, primary); v.Counts.ClaimStarts != starts {
		t.Error("the pod was started again")
	}
}
