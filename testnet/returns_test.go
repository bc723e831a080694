package testnet

import (
	"slices"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/node/core"
)

// withData starts a pod that has a claim, and says on which node it is.
func (s *stage) withData() (claim, pod state.Key, at *Node) {
	claim, pod = state.MakeKey(state.Claims, "default", "v"), state.MakeKey(state.StatefulSets, "default", "db")
	s.volumes.putClaim(s.node(1), claim)
	s.put(s.node(1), pod, map[string]any{"spec": map[string]any{"replicas": int64(1), "template": map[string]any{"spec": claiming("v")}}})
	s.within(10*time.Second, "the database runs", func() bool { return len(s.running(pod)) == 1 })
	return claim, pod, s.running(pod)[0].node
}

func (s *stage) lacked(n *Node) (claims []state.Key) {
	for _, l := range n.core.View().Lacked {
		claims = append(claims, l.Claim)
	}
	return claims
}

func (s *stage) boundTo(claim state.Key, node string) func() bool {
	return func() bool {
		c, err := state.DecodeClaim(claim, s.node(1).newest[claim])
		return err == nil && c != nil && c.Node == node
	}
}

// A node whose disk with the volumes is not mounted at boot makes no empty ones: who uses them
// waits, all say so, and it goes on with its data once the disk is there.
func TestADiskThatIsNotMountedIsWaitedFor(t *testing.T) {
	s := newStage(t, 3)
	claim, pod, at := s.withData()
	s.crash(at, true)
	mount := at.host.Unmount()
	at.start()
	s.always(40*time.Second, "no database without its data", func() bool { return len(s.running(pod)) == 0 })
	for _, n := range s.nodes {
		if got := s.lacked(n); !slices.Equal(got, []state.Key{claim}) {
			t.Errorf("%s says that data of %v is missing", n.name, got)
		}
	}
	mount()
	s.within(40*time.Second, "the database runs again", func() bool { return len(s.running(pod)) == 1 })
	if got := s.lacked(s.node(1)); len(got) > 0 {
		t.Errorf("data of %v is still missing", got)
	}
}

// What is missing may be given up without force, though the node that should have it is there.
func TestMissingDataIsGivenUp(t *testing.T) {
	s := newStage(t, 3)
	claim, pod, at := s.withData()
	s.crash(at, true)
	at.host.Burn()
	at.start()
	s.within(10*time.Second, "the loss is known", func() bool { return len(s.lacked(s.node(1))) == 1 })
	s.ask(s.node(1), core.AbandonVolume{Claim: claim})
	s.within(40*time.Second, "the database begins anew", func() bool { return len(s.running(pod)) == 1 })
}

// replace has another machine join under the name of one that is off.
func (s *stage) replace(n *Node) (old *Node) {
	s.crash(n, true)
	s.returns.setAside(n)
	s.Run(10 * time.Second) // until nobody takes the old one for alive
	s.members.rejoin(n)
	s.within(30*time.Second, "the new machine is a member", func() bool { return n.up })
	return s.returns.formers[len(s.returns.formers)-1]
}

// A machine that was replaced stops when it is back, and leaves its successor what is its own.
// Under another name it brings its data back to the claims.
func TestAReplacedMachineBringsItsDataBack(t *testing.T) {
	s := newStage(t, 3)
	claim, pod, at := s.withData()
	if at == s.node(1) {
		t.Fatal("this is about another node than the first one: choose another seed")
	}
	old := s.replace(at)
	s.always(30*time.Second, "no database without its data", func() bool { return len(s.running(pod)) == 0 })
	old.w.returns.comeBack(old)
	s.within(20*time.Second, "the former machine ends", func() bool { return !old.up })
	s.Run(5 * time.Second)
	if s.node(1).seen[state.MakeKey(state.Nodes, "", at.name)].Live() == nil {
		t.Error("the Node of the new machine went with the old one")
	}
	if !s.boundTo(claim, at.name)() {
		t.Error("the claim is not bound as it was")
	}

	// The old machine takes the place of a third one, under its new name.
	third := s.nodes[3-at.index]
	s.crash(third, true)
	third.host, third.names, third.name = old.host, []string{at.name}, "again"
	old.host = newHost(s.World, old.name)
	s.members.rejoin(third)
	s.within(30*time.Second, "the old machine is a member again", func() bool { return third.up })
	s.within(40*time.Second, "the database runs where its data is", func() bool {
		running := s.running(pod)
		return len(running) == 1 && running[0].node == third
	})
	if !s.boundTo(claim, "again")() {
		t.Error("the claim is not bound to the name that its machine has now")
	}
}

// A daemon that boots replaced knows that before its runtime has told what runs, and ends only
// once that has stopped.
func TestAReplacedMachineWaitsForItsRuntime(t *testing.T) {
	s := newStage(t, 3)
	s.deploy(s.node(1), "web", "web", map[string]any{"replicas": int64(6)})
	s.within(10*time.Second, "web runs", s.whole(deployment("web"), 6))
	old := s.replace(s.node(3))
	old.w.returns.comeBack(old)
	s.within(20*time.Second, "it knows", func() bool { return old.core.View().Evicted })
	s.crash(old, false) // its pods go on
	old.host.SetDown(true)
	old.w.returns.comeBack(old)
	s.always(5*time.Second, "it waits", func() bool { return old.up })
	old.setRuntime("")
	s.within(20*time.Second, "it ends", func() bool { return !old.up })
	for _, p := range old.host.Statuses(s.now) {
		if alive(&p) {
			t.Errorf("%s runs on", p.Name)
		}
	}
}

// Where too few are left to decide whose a name is, both machines of it stay, and one has the pods
// of StatefulSets.
func TestTwoMachinesOfANameRunASlotOnce(t *testing.T) {
	s := newStage(t, 5)
	key := state.MakeKey(state.StatefulSets, "default", "db")
	s.put(s.node(1), key, map[string]any{"spec": map[string]any{"replicas": int64(5), "template": map[string]any{"spec": map[string]any{
		"containers": []any{map[string]any{"name": "app", "image": "web"}},
	}}}})
	s.within(20*time.Second, "the set runs", s.whole(key, 5))
	here := func() (names []string) {
		for _, r := range s.running(key) {
			if r.node.name == "n2" {
				names = append(names, r.Name)
			}
		}
		return names
	}
	want := here()
	if len(want) == 0 {
		t.Fatal("n2 has no pod of the set: choose another seed")
	}
	for _, i := range []int{3, 4, 5} {
		s.crash(s.node(i), true)
	}
	old := s.replace(s.node(2))
	s.within(20*time.Second, "the new machine runs them", func() bool { return slices.Equal(here(), want) })
	old.w.returns.comeBack(old)
	s.Run(twiceMax)
	s.always(20*time.Second, "each runs once", func() bool { return slices.Equal(here(), want) })
	if !old.up || old.core.View().Evicted {
		t.Error("two of five have decided whose the name is")
	}
}

// Data that was given up does not come back when the record of that is lost: the volume that was
// made after it is the claim's.
func TestALaterVolumeOutlivesItsRecord(t *testing.T) {
	s := newStage(t, 1)
	claim, pod, at := s.withData()
	volume := func() string {
		for _, r := range s.running(pod) {
			return r.Claims["data"]
		}
		return ""
	}
	first := volume()
	s.copyDisk(at)
	s.ask(at, core.AbandonVolume{Claim: claim, Force: true})
	s.within(40*time.Second, "the database begins anew", func() bool { v := volume(); return v != "" && v != first })
	second := volume()
	s.rollBack(at, true)
	at.start()
	s.within(40*time.Second, "the database runs again", func() bool { return volume() != "" })
	if got := volume(); got != second {
		t.Errorf("it runs on %s, and had %s", got, second)
	}
	s.within(10*time.Second, "the claim says so", func() bool {
		c, err := state.DecodeClaim(claim, at.newest[claim])
		return err == nil && c.Volume == second
	})
}

// With no pod left that has the later volume, the next one must not be made with the one that the old record names.
func TestNoPodIsMadeBeforeALaterVolumeIsBound(t *testing.T) {
	s := newStage(t, 3)
	for _, n := range s.nodes {
		s.copyDisk(n)
	}
	claim, pod, at := s.withData()
	first := s.running(pod)[0].Claims["data"]
	onLaterVolume := func() bool {
		pods := s.running(pod)
		return len(pods) == 1 && pods[0].Claims["data"] != first
	}
	s.Run(time.Second)
	s.net.isolate(at)
	s.ask(at, core.AbandonVolume{Claim: claim, Force: true})
	s.within(40*time.Second, "the database begins anew", onLaterVolume)
	run := s.running(pod)[0].ID
	s.rollBack(at, true)
	if err := at.host.Stop(s.now, run, 0); err != nil {
		t.Fatal(err)
	}
	at.start()
	s.Run(20 * time.Second)
	s.net.heal()
	s.within(40*time.Second, "the database runs again", onLaterVolume)
}
