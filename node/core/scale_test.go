package core

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/clock"
	"holon/node/core/internal/plan"
	"holon/node/core/internal/report"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
	"holon/p2p/swim"
)

// fleet is a crowd whose other nodes run one Deployment, all of whose pods are ready.
type fleet struct {
	*crowd
	uid crdt.UID
}

func newFleet(t fataler, nodes, replicas int, served bool) *fleet {
	x := &fleet{newCrowd(t, nodes, state.Resources{CPU: 1 << 30, Memory: 1 << 50, Pods: state.RunsMax}), crdt.UID{7}}
	x.neverDoubt()
	for i, name := range x.nodes {
		x.put(state.MakeKey(state.Nodes, "", name), crdt.UID{2, byte(i)}, map[string]any{"spec": map[string]any{"unschedulable": i == 0}})
	}
	labels := map[string]any{"app": "web"}
	x.put(state.MakeKey(state.Deployments, "default", "web"), x.uid, map[string]any{"spec": map[string]any{
		"replicas": int64(replicas), "selector": map[string]any{"matchLabels": labels},
		"template": map[string]any{
			"metadata": map[string]any{"labels": labels},
			"spec":     map[string]any{"containers": []any{map[string]any{"name": "app", "image": "app"}}},
		},
	}})
	if served {
		x.put(state.MakeKey(state.Services, "default", "web"), crdt.UID{3}, map[string]any{"spec": map[string]any{
			"selector": labels, "ports": []any{map[string]any{"port": int64(80)}},
		}})
	}
	x.takeTurn()
	for _, name := range x.nodes[1:] {
		x.report(name, x.homedAt(name))
	}
	x.takeTurn()
	return x
}

// takeTurn waits until this node has written what the others leave undone.
func (x *fleet) takeTurn() {
	x.rest()
	x.now += time.Duration(len(x.nodes)*plan.DelaysMax) * x.roster.Spaced(x.cfg.RankDelay)
	x.rest()
}

// homedAt lists a ready run for each slot whose home is a node.
func (x *fleet) homedAt(node string) (runs []state.RunStatus) {
	for i, s := range x.catalog.Slots(x.uid) {
		if s.Home.Node == node {
			runs = append(runs, state.RunStatus{
				Slot: s.ID, Run: state.MakeRunID(s.ID, s.Run.Revision, node, s.Run.Nonce), Revision: s.Run.Revision,
				Phase: state.Running, Ready: true, IP: fmt.Sprintf("10.1.%d.%d", i/256, i%256),
			})
		}
	}
	slices.SortFunc(runs, func(a, b state.RunStatus) int { return cmp.Compare(a.Run, b.Run) })
	return runs
}

func (x *fleet) report(node string, runs []state.RunStatus) {
	x.resay(node, func(s *state.NodeStatus) { s.Runs, s.Server = runs, "https://192.0.2.1:1"+node[1:] })
	x.rest()
}

// flip has one pod of another node become ready, or cease to be.
func (x *fleet) flip() {
	runs := slices.Clone(x.statusOf("n0001").Runs)
	runs[0].Ready = !runs[0].Ready
	x.report("n0001", runs)
}

// outage has another node become suspect, then unreachable, and return with its status.
func (x *fleet) outage() {
	for _, to := range []swim.State{swim.Suspect, swim.Unreachable, swim.Alive} {
		x.roster.Observe(swim.Change{ID: "p0001", To: to})
		x.rest()
	}
	x.report("n0001", x.statusOf("n0001").Runs)
}

// suspicion has another node become suspect and refute it.
func (x *fleet) suspicion() {
	for _, to := range []swim.State{swim.Suspect, swim.Alive} {
		x.roster.Observe(swim.Change{ID: "p0001", To: to})
		x.rest()
	}
}

func (x *fleet) audit() {
	for _, bad := range x.AuditPlan() {
		x.t.Fatal(bad)
	}
}

func TestWorkDoesNotGrowWithTheWorkload(t *testing.T) {
	small, large, wide := newFleet(t, 10, 30, true), newFleet(t, 10, 600, true), newFleet(t, 100, 300, true)
	small.deaf, large.deaf, wide.deaf = true, true, true
	for _, c := range []struct {
		name  string
		event func(*fleet)
		in    *fleet
	}{
		{"a status among 600 replicas", (*fleet).flip, large},
		{"a status among 100 nodes", (*fleet).flip, wide},
		{"a suspicion among 600 replicas", (*fleet).suspicion, large},
	} {
		base, got := testing.AllocsPerRun(10, func() { c.event(small) }), testing.AllocsPerRun(10, func() { c.event(c.in) })
		if t.Logf("%s: %v allocations, and %v with 30 replicas on 10 nodes", c.name, got, base); got > 2*base {
			t.Errorf("%s takes more than twice as many", c.name)
		}
		c.in.audit()
	}
}

// testnet/costs_test.go counts the frames and syncs of the same write.
func TestWhatACreateAllocates(t *testing.T) {
	const most = 85 // a little above what is counted today
	x := newFleet(t, 3, 30, true)
	x.deaf = true
	registers, err := state.Builtin().Of(state.MakeKey(state.ConfigMaps, "default", "a")).Flatten(object{"data": object{"key": strings.Repeat("v", 1000)}})
	if err != nil {
		t.Fatal(err)
	}
	id := uint64(0)
	got := testing.AllocsPerRun(200, func() {
		id++
		name := fmt.Sprint("c", id)
		create := Mutate{Key: state.MakeKey(state.ConfigMaps, "default", name), New: registers, Create: true, NewUID: state.DerivedUID(name)}
		if acks := x.Step(x.now, Asked{ID: id, Op: create}).Acks; len(acks) != 1 || acks[0].Err != nil {
			t.Fatalf("the answers are %+v", acks)
		}
		x.Spread()
	})
	if got > most {
		t.Errorf("a create and its frames take %v allocations, want at most %d", got, most)
	}
}

func TestALargeServiceDelaysOnlyNewPods(t *testing.T) {
	const replicas, pacePerEndpoint = 200, time.Millisecond
	x := newFleet(t, 10, replicas, true)
	ready := func() (n int) {
		for _, e := range x.told[[2]string{"default", "web"}].Endpoints {
			n += step.Count(e.Ready)
		}
		return n
	}
	all := ready()
	for range 2 { // the second loss falls into a pause
		if x.flip(); ready() != all-1 {
			t.Fatalf("%d of %d pods get traffic when one has failed", ready(), all)
		}
		if x.flip(); ready() != all-1 {
			t.Fatal("a new pod has not waited for its batch")
		}
		for until := x.now + replicas*pacePerEndpoint; ready() != all; x.now = x.Step(x.now, Woke{}).Wake {
			if x.now > until {
				t.Fatal("the batch is late")
			}
		}
		x.now = x.env.Now
	}
}

func TestTheAPIOfALargeClusterIsListedInBatches(t *testing.T) {
	const nodes, apiPacePerNode = 32, 50 * time.Millisecond
	x := newFleet(t, nodes, 1, false)
	both := func() (listed, carried int) { // each API has another port, and so an EndpointSlice of its own
		x.rest()
		for key := range x.shown {
			listed += step.Count(key.Resource() == state.EndpointSlices)
		}
		return listed, len(x.told[[2]string{"default", state.APIService}].Endpoints)
	}
	listed, carried := both()
	x.roster.Observe(swim.Change{ID: "p0001", To: swim.Unreachable})
	if l, c := both(); l != listed || c != carried-1 {
		t.Fatalf("at once, %d of %d are listed and %d of %d get traffic", l, listed, c, carried)
	}
	x.now += nodes * apiPacePerNode
	if l, _ := both(); l != listed-1 {
		t.Fatalf("after the pause, %d of %d are listed", l, listed)
	}
}

func TestAPodShowsWhenItsNamesakeGoes(t *testing.T) {
	x := newFleet(t, 2, 0, false)
	w, names := x.catalog.Workload(x.uid), map[string]state.RunStatus{}
	for i := state.SlotIndex(0); ; i++ { // names have 25 bits, so this takes some thousand tries
		r := state.RunStatus{Slot: state.SlotID{Workload: x.uid, Index: i}, Run: state.RunID(fmt.Sprintf("%08d", i)), Revision: w.Revision}
		name := workload.PodName(w, &state.Slot{ID: r.Slot}, r.Revision, r.Run)
		first, taken := names[name]
		if names[name] = r; !taken {
			continue
		}
		x.report("n0001", []state.RunStatus{first, r})
		x.report("n0001", []state.RunStatus{first})
		if got := x.shown[state.MakeKey(state.Pods, "default", name)].Pod; got == nil || got.Run != first.Run {
			t.Fatalf("%s shows %+v, want the run %q", name, got, first.Run)
		}
		return
	}
}

func TestOneOfTwoNamesakesIsReplaced(t *testing.T) {
	const replicas = 500
	x := newFleet(t, 3, replicas, false)
	w, last := x.catalog.Workload(x.uid), x.catalog.Slots(x.uid)[replicas-1]
	for taken := false; !taken; { // as if its pod had been deleted until a successor drew the name of another
		last.Run.Nonce++
		name := workload.PodName(w, &last, w.Revision, state.MakeRunID(last.ID, w.Revision, last.Home.Node, last.Run.Nonce))
		other, shown := x.shown[state.MakeKey(state.Pods, "default", name)]
		taken = shown && other.Pod.Slot != last.ID
	}
	if err := (workload.SetRun{Key: state.SlotKey(w.Namespace, last.ID), Slot: last.UID, Run: last.Run}).Apply(x.env); err != nil {
		t.Fatal(err)
	}
	x.takeTurn()
	x.report(last.Home.Node, x.homedAt(last.Home.Node))
	x.audit()
	maps.DeleteFunc(x.shown, func(_ state.Key, d Derived) bool { return d.Pod == nil })
	if len(x.shown) != replicas {
		t.Errorf("%d pods are listed, want %d", len(x.shown), replicas)
	}
	for _, s := range x.catalog.Slots(x.uid) {
		if s.ID != last.ID && s.Run.Nonce != 0 {
			t.Errorf("the pod of slot %d was replaced too", s.ID.Index)
		}
	}
}

func TestALargeClusterRepeatsStatusesLessOften(t *testing.T) {
	for nodes, want := range map[int][]int{9: {30, 30, 30}, 10: {30, 60, 60}, 120: {30, 300, 300}} {
		x := newCrowd(t, nodes, state.Resources{Pods: 1})
		x.Step(x.now, HostChanged{Host: Host{Wall: clock.First}})
		x.now += x.roster.Spaced(report.StatusSoon)
		x.rest()
		var pauses []int
		for seq, last := x.statusOf(x.cfg.Node).Seq, x.now; len(pauses) < len(want) && x.now-last < time.Hour; x.now += 100 * time.Millisecond {
			if x.rest(); x.statusOf(x.cfg.Node).Seq != seq {
				pauses, seq, last = append(pauses, int((x.now-last)/time.Second)), x.statusOf(x.cfg.Node).Seq, x.now
			}
		}
		if !slices.Equal(pauses, want) {
			t.Errorf("%d nodes: pauses of %v s, want %v", nodes, pauses, want)
		}
	}
}

func BenchmarkReplicas(b *testing.B) {
	for _, size := range []struct{ nodes, replicas int }{{10, 1000}, {100, 300}} {
		for _, served := range []bool{false, true} {
			run := func(name string, event func(*fleet)) {
				b.Run(fmt.Sprintf("%s/%don%d/service=%v", name, size.replicas, size.nodes, served), func(b *testing.B) {
					x := newFleet(b, size.nodes, size.replicas, served)
					x.deaf = true
					b.ReportAllocs()
					for b.Loop() {
						event(x)
					}
				})
			}
			run("status", (*fleet).flip)
			run("suspicion", (*fleet).suspicion)
			run("outage", (*fleet).outage)
		}
	}
}
