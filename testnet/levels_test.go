package testnet

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core"
)

// hostNetwork is the template of a pod that nodes of the first level would run without it.
func hostNetwork(image string) map[string]any {
	return map[string]any{"template": map[string]any{
		"metadata": map[string]any{"labels": map[string]any{"app": "web"}},
		"spec":     map[string]any{"hostNetwork": true, "containers": []any{map[string]any{"name": "app", "image": image}}},
	}}
}

// downgrade has a node run a holon of another level from now on.
func (s *stage) downgrade(i, level int) {
	n := s.node(i)
	s.crash(n, false)
	n.level = level
	n.start()
	s.Run(3 * time.Second)
}

func (s *stage) waiting(n *Node) (nodes []string) {
	for _, a := range n.core.View().Awaiting {
		nodes = append(nodes, a.Nodes...)
	}
	return nodes
}

// What a member would misread runs nowhere, and what it replaces runs on, until that member
// has been updated; all say who is waited for.
func TestWhatAnOlderMemberWouldMisreadWaits(t *testing.T) {
	s, web := newStage(t, 3), deployment("web")
	s.downgrade(3, state.FirstLevel)
	s.deploy(s.node(1), "web", "old", map[string]any{"replicas": int64(3)})
	s.within(10*time.Second, "three pods", s.whole(web, 3))
	uid := s.uid(web)
	s.put(s.node(1), web, map[string]any{"spec": hostNetwork("new")})
	fresh := state.MakeKey(state.DaemonSets, "default", "agent")
	s.put(s.node(2), fresh, map[string]any{"spec": hostNetwork("agent")})
	s.always(30*time.Second, "the former template, and nothing of what is new", func() bool {
		return s.serving(uid, "old") == 3 && len(s.runningSlots(s.uid(fresh))) == 0
	})
	for _, n := range s.nodes {
		if waits := s.waiting(n); !slices.Equal(waits, []string{"n3", "n3"}) {
			t.Errorf("%s waits for %v", n.name, waits)
		}
	}
	s.crash(s.node(3), true)
	s.Run(10 * time.Second)
	s.crash(s.node(1), false) // who remembers what n3 was
	s.node(1).start()
	s.always(10*time.Second, "the former template while n3 is out of reach", func() bool { return s.serving(uid, "new") == 0 })
	s.node(3).level = 0
	s.node(3).start()
	s.within(time.Minute, "what was written, everywhere", func() bool {
		return s.serving(uid, "new") == 3 && s.serving(uid, "old") == 0 && len(s.runningSlots(s.uid(fresh))) == 3
	})
	for _, n := range s.nodes {
		if waits := s.waiting(n); len(waits) > 0 {
			t.Errorf("%s still waits for %v", n.name, waits)
		}
	}
}

// An older member would apply the branch's head with ${NAME} as it stands, also if it is out of reach now.
func TestValuesAreRefusedWhileAMemberIsOlder(t *testing.T) {
	s, key := newStage(t, 2), state.MakeKey(state.GitSources, "default", "till")
	s.downgrade(2, state.ValuesLevel-1)
	s.put(s.node(1), key, map[string]any{"spec": map[string]any{"url": "git://git.example/till"}})
	s.crash(s.node(2), true)
	spec := map[string]any{"url": "git://git.example/till", "values": map[string]any{"A": "1"}}
	var ack *core.Ack
	s.node(1).ask(core.Mutate{Key: key, UID: s.uid(key), New: map[string][]byte{"/spec": state.EncodeRegister(spec)}}, func(a core.Ack) { ack = &a })
	s.within(time.Second, "an answer", func() bool { return ack != nil })
	if !errors.Is(ack.Err, core.ErrInvalid) || !strings.Contains(ack.Err.Error(), "on n2") {
		t.Fatalf("the answer is %v", ack.Err)
	}
	s.node(2).level = 0
	s.node(2).start()
	s.Run(10 * time.Second)
	s.put(s.node(1), key, map[string]any{"spec": spec})
}

// A ReplicationController rolls nothing out: a new template is for new pods.
func TestANewTemplateIsForNewPods(t *testing.T) {
	s := newStage(t, 2)
	old, uid := s.control("old", "first")
	s.within(time.Minute, "two pods", s.whole(old, 2))
	s.control("old", "second")
	s.always(20*time.Second, "the former template", func() bool { return s.serving(uid, "first") == 2 })
	s.ask(s.node(2), core.DeletePod{Slot: s.slot(s.node(2), old, 1).ID})
	s.within(time.Minute, "one of each", func() bool { return s.serving(uid, "first") == 1 && s.serving(uid, "second") == 1 })
}

// control writes a ReplicationController of two pods.
func (s *stage) control(name, image string) (state.Key, crdt.UID) {
	key := state.MakeKey(state.ReplicationControllers, "default", name)
	s.put(s.node(1), key, map[string]any{"spec": map[string]any{"replicas": int64(2), "template": map[string]any{
		"metadata": map[string]any{"labels": map[string]any{"app": name}},
		"spec":     map[string]any{"containers": []any{map[string]any{"name": "app", "image": image}}},
	}}})
	return key, s.uid(key)
}

// Of a kind that a member does not know there is not even a slot until that member has been
// updated: it would take the slots of nobody's workload for leftovers.
func TestAKindThatAnOlderMemberDoesNotKnowWaits(t *testing.T) {
	s := newStage(t, 3)
	s.downgrade(3, state.FirstLevel)
	old, uid := s.control("old", "old")
	s.always(10*time.Second, "no slot of it", func() bool {
		for _, n := range s.nodes {
			for key := range n.seen {
				if _, _, name := key.Split(); key.Resource() == state.Slots && strings.HasPrefix(name, uid.String()) {
					return false
				}
			}
		}
		return true
	})
	if waits := s.waiting(s.node(2)); !slices.Equal(waits, []string{"n3"}) {
		t.Errorf("n2 waits for %v", waits)
	}
	s.crash(s.node(3), true)
	s.node(3).level = 0
	s.node(3).start()
	s.within(time.Minute, "its two pods", s.whole(old, 2))
}

// Who has left is not waited for, and a template without the field needs nobody's update.
func TestWhoHasLeftIsNotWaitedFor(t *testing.T) {
	s, web := newStage(t, 3), deployment("web")
	s.downgrade(3, state.FirstLevel)
	s.put(s.node(1), web, map[string]any{"spec": hostNetwork("new")})
	s.always(5*time.Second, "nothing", func() bool { return len(s.runningSlots(s.uid(web))) == 0 })
	s.put(s.node(2), web, map[string]any{"spec": map[string]any{"template": map[string]any{"spec": map[string]any{"hostNetwork": false}}}})
	s.within(5*time.Second, "the pod without it", s.whole(web, 1))
	s.put(s.node(2), web, map[string]any{"spec": hostNetwork("newer")})
	s.ask(s.node(1), core.EvictMember{Member: "n3"})
	s.within(time.Minute, "the pod with it", func() bool { return s.serving(s.uid(web), "newer") == 1 })
}

// A node of level 4 would start such a pod with an empty volume, or as another user.
func TestAnnotationsOfComposeWaitForOlderMembers(t *testing.T) {
	s := newStage(t, 2)
	s.downgrade(2, state.PoliciesLevel)
	for _, name := range []string{"populate", "user"} {
		spec := hostNetwork("app")
		spec["template"].(map[string]any)["metadata"].(map[string]any)["annotations"] = map[string]any{"holon.dev/" + name: "app"}
		s.put(s.node(1), deployment(name), map[string]any{"spec": spec})
	}
	s.within(10*time.Second, "both wait for n2", func() bool { return slices.Equal(s.waiting(s.node(1)), []string{"n2", "n2"}) })
}
