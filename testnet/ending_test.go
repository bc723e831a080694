package testnet

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/node/core"
)

// pictures are the pods that a node shows, by name.
func (n *Node) pictures() map[string]map[string]any {
	found := map[string]map[string]any{}
	for key, value := range n.shown {
		if _, _, name := key.Split(); key.Resource() == state.Pods && value != nil {
			found[name] = value
		}
	}
	return found
}

func (s *stage) stubbornPods(key state.Key, replicas int64) {
	template := map[string]any{
		"metadata": map[string]any{"labels": map[string]any{"app": "web"}},
		"spec": map[string]any{"terminationGracePeriodSeconds": int64(20), "containers": []any{
			map[string]any{"name": "app", "image": "stubborn"},
		}},
	}
	if key.Resource() == state.Pods {
		s.put(s.node(1), key, template)
		return
	}
	s.put(s.node(1), key, map[string]any{"spec": map[string]any{"replicas": replicas, "template": template}})
}

// remains fails unless pods are what they were, but for being on their way out.
func remains(t *testing.T, who string, was, is map[string]map[string]any) {
	t.Helper()
	for name, before := range was {
		now := is[name]
		if now == nil {
			t.Fatalf("%s does not show %s while its program runs", who, name)
		}
		old, meta := before["metadata"].(map[string]any), now["metadata"].(map[string]any)
		for _, field := range []string{"uid", "labels", "creationTimestamp", "ownerReferences"} {
			if !reflect.DeepEqual(old[field], meta[field]) {
				t.Fatalf("%s shows %s of %s as %v, it was %v", who, field, name, meta[field], old[field])
			}
		}
		if !reflect.DeepEqual(before["spec"], now["spec"]) {
			t.Fatalf("%s shows another spec of %s: %v", who, name, now["spec"])
		}
		if meta["deletionTimestamp"] == nil {
			t.Fatalf("%s does not say that %s ends", who, name)
		}
	}
}

// A pod that is deleted, by itself or with its workload, is shown as what it was until its
// program has ended, and then no more: by the node that was asked, and by all others.
func TestAPodIsShownUntilItHasEnded(t *testing.T) {
	for _, key := range []state.Key{
		state.MakeKey(state.Pods, "default", "web"), deployment("web"),
		state.MakeKey(state.StatefulSets, "default", "web"), state.MakeKey(state.DaemonSets, "default", "web"),
	} {
		t.Run(key.Resource(), func(t *testing.T) {
			s := newStage(t, 3)
			s.stubbornPods(key, 2)
			s.Run(15 * time.Second)
			was := s.node(2).pictures()
			if len(was) == 0 {
				t.Fatal("no pods")
			}
			s.node(1).remove(key)
			for range 18 {
				s.Run(time.Second)
				for _, n := range s.nodes {
					remains(t, n.name, was, n.pictures())
				}
			}
			s.within(10*time.Second, "nothing", func() bool {
				return !slices.ContainsFunc(s.nodes, func(n *Node) bool { return len(n.pictures()) > 0 })
			})
		})
	}
}

// The name of a set's pod goes to the next one when the program of the last one has ended.
func TestASetsPodIsReplacedOnceItHasEnded(t *testing.T) {
	s, key := newStage(t, 2), state.MakeKey(state.StatefulSets, "default", "web")
	s.stubbornPods(key, 1)
	s.Run(10 * time.Second)
	was := s.node(2).pictures()
	s.ask(s.node(1), core.DeletePod{Slot: s.slot(s.node(1), key, 0).ID})
	for range 18 {
		for _, n := range s.nodes {
			remains(t, n.name, was, n.pictures())
		}
		s.Run(time.Second)
	}
	s.within(10*time.Second, "the next one", func() bool {
		is := s.node(2).pictures()["web-0"]
		meta, _ := is["metadata"].(map[string]any)
		return meta != nil && meta["deletionTimestamp"] == nil && meta["uid"] != was["web-0"]["metadata"].(map[string]any)["uid"]
	})
}

// On a node out of reach a deleted pod stays, and says why. Who does not wait for it is not
// shown it any more.
func TestADeletedPodOnALostNode(t *testing.T) {
	s, key := newStage(t, 3), state.MakeKey(state.Pods, "default", "web")
	s.stubbornPods(key, 1)
	s.Run(5 * time.Second)
	home := s.slot(s.node(1), key, 0).Home.Node
	rest := slices.DeleteFunc(slices.Clone(s.nodes), func(n *Node) bool { return n.name == home })
	was := rest[0].pictures()
	for _, n := range s.nodes {
		if n.name == home {
			s.crash(n, true)
		}
	}
	s.Run(5 * time.Second)
	rest[0].remove(key)
	s.Run(time.Minute)
	for _, n := range rest {
		remains(t, n.name, was, n.pictures())
		if status := n.pictures()["web"]["status"].(map[string]any); status["reason"] != "NodeUnreachable" {
			t.Errorf("%s says %v", n.name, status["reason"])
		}
	}
	s.ask(rest[0], core.Dismiss{Pod: key})
	s.Run(time.Second)
	if left := rest[0].pictures(); len(left) > 0 {
		t.Errorf("dismissed, and still shown: %v", left)
	}
}

// A pod is replaced and its set deleted before its node has reported it. The late report must not bring the pod back:
// watchers have seen its successor come and go.
func TestALateReportDoesNotBringBackAReplacedPod(t *testing.T) {
	for _, home := range []string{"n1", "n2"} {
		t.Run("on "+home, func(t *testing.T) {
			s, key := newStage(t, 2), state.MakeKey(state.StatefulSets, "default", "web")
			n := s.node(1)
			uid := func() any {
				meta, _ := n.pictures()["web-0"]["metadata"].(map[string]any)
				return meta["uid"]
			}
			for _, each := range s.nodes { // a status goes out now, so the next one has to wait
				each.place.moves++
				each.tellHost()
			}
			s.put(n, key, map[string]any{"spec": map[string]any{"replicas": int64(1), "template": map[string]any{
				"spec": map[string]any{
					"nodeSelector": map[string]any{"kubernetes.io/hostname": home},
					"containers":   []any{map[string]any{"name": "app", "image": "stubborn"}},
				},
			}}})
			s.Run(5 * time.Millisecond)
			for _, each := range s.nodes { // and the pod is slow to go
				each.host.SetDown(true)
			}
			first := uid()
			s.ask(n, core.DeletePod{Slot: s.slot(n, key, 0).ID})
			if second := uid(); first == nil || second == nil || second == first {
				t.Fatalf("the pod was %v and is %v, want two pods", first, second)
			}
			n.remove(key)
			s.always(time.Second, "the first pod stays away", func() bool { return uid() != first })
		})
	}
}
