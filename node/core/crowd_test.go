package core

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/network"
	"holon/p2p"
	"holon/p2p/swim"
	"holon/runtime"
	"holon/scheduler"
)

// crowd is a core among other nodes that exist only in what it is told.
type crowd struct {
	*Core
	t     fataler
	now   Instant
	nodes []string
	count int // of pods made
	cfg   Config

	seen   []runtime.Status      // what it was last told that the runtime sees
	stored memory                // what it has persisted
	told   network.Services      // what its data path has heard
	shown  map[state.Key]Derived // what its cache holds of derived objects
	deaf   bool                  // the last three are not kept, so that only the core is measured
}

type fataler interface{ Fatal(args ...any) }

func newCrowd(t fataler, nodes int, room state.Resources) *crowd {
	x := &crowd{t: t, now: time.Hour, stored: memory{}, shown: map[state.Key]Derived{}}
	x.cfg = Config{Node: "n0000", Peer: "p0000", Cluster: "c", Replica: crdt.ReplicaID{1}}
	x.boot(nodes)
	x.Step(x.now, HostChanged{Host: Host{Runtime: runtime.Info{Name: "r"}, Allocatable: room}})
	x.Step(x.now, Observed{})
	for _, name := range x.nodes[1:] {
		x.say(name, room, nil)
	}
	x.rest()
	return x
}

// boot begins a core from what is stored, among nodes that are all alive.
func (x *crowd) boot(nodes int) {
	x.cfg.Epoch++
	c, err := New(x.cfg, x.now, x.stored.load)
	if err = cmp.Or(err, x.cfg.validate()); err != nil {
		x.t.Fatal(err)
	}
	x.Core, x.nodes = c, nil
	for i := range nodes {
		x.nodes = append(x.nodes, fmt.Sprintf("n%04d", i))
		x.roster.Assume(state.Member{Name: x.nodes[i], Peer: string(peerOf(x.nodes[i]))}, x.now)
	}
}

// restart boots again on the same host, with the present configuration. No status of the others is known then.
func (x *crowd) restart() {
	host := x.env.Host
	x.Step(x.now, Woke{}) // persists what was put
	x.boot(len(x.nodes))
	x.Step(x.now, HostChanged{Host: host})
}

func peerOf(node string) p2p.PeerID { return p2p.PeerID("p" + node[1:]) }

// neverDoubt makes every member count however much time passes, as if it were heard all the time.
func (x *crowd) neverDoubt() {
	for _, name := range x.nodes {
		x.roster.Assume(state.Member{Name: name, Peer: string(peerOf(name))}, math.MaxInt64)
	}
}

// Step also does what a disk, a data path and a cache do.
func (x *crowd) Step(now Instant, ev Event) Ready {
	if o, ok := ev.(Observed); ok {
		x.seen = o.Pods
	}
	ready := x.Core.Step(now, ev)
	if x.deaf {
		return ready
	}
	if x.stored.keep(ready); ready.Services != nil {
		x.told.Learn(ready.Services)
	}
	for _, ch := range ready.Changed { // the cache takes back what is stored no more
		if ch.Record.Live() == nil {
			delete(x.shown, ch.Key)
		}
	}
	for _, d := range ready.Derived {
		if x.shown[d.Key] = d; d.Value == nil {
			delete(x.shown, d.Key)
		}
	}
	return ready
}

func (x *crowd) statusOf(node string) *state.NodeStatus { return x.roster.Statuses.Of(node) }

// reportOf is what the node would say of one of its runs now.
func (x *crowd) reportOf(id state.RunID) *state.RunStatus {
	return (&state.NodeStatus{Runs: x.run.Report()}).Find(id)
}

// resay gives the core the next status of another node, which differs from the last as change says.
func (x *crowd) resay(node string, change func(*state.NodeStatus)) {
	next := *x.statusOf(node)
	next.Seq++
	change(&next)
	x.roster.Statuses.Put(peerOf(node), &next)
}

// say gives the core a status of another node.
func (x *crowd) say(node string, room state.Resources, runs []state.RunStatus) {
	seq := uint64(1)
	if before := x.statusOf(node); before != nil {
		seq = before.Seq + 1
	}
	x.roster.Statuses.Put(peerOf(node), &state.NodeStatus{Node: node, Epoch: 1, Seq: seq, Allocatable: room, Runs: runs})
}

// create makes one bare pod whose scheduler has a rank here, without planning it.
func (x *crowd) create(rank int, container map[string]any) {
	uid := crdt.UID{1}
	for {
		x.count++
		uid[1], uid[2], uid[3], uid[4] = byte(x.count>>24), byte(x.count>>16), byte(x.count>>8), byte(x.count)
		if scheduler.Rank(uid, x.nodes, x.cfg.Node) == rank {
			break
		}
	}
	container["name"], container["image"] = "app", "app"
	x.put(state.MakeKey(state.Pods, "default", fmt.Sprintf("p%08d", x.count)), uid, map[string]any{
		"metadata": map[string]any{"labels": map[string]any{"third": fmt.Sprint(x.count % 3)}},
		"spec":     map[string]any{"containers": []any{container}},
	})
}

func (x *crowd) put(key state.Key, uid crdt.UID, value map[string]any) {
	registers, err := state.Builtin().Of(key).Flatten(value)
	if err != nil {
		x.t.Fatal(err)
	}
	if _, err := x.mutate(Mutate{Key: key, New: registers, Upsert: true, NewUID: uid}); err != nil {
		x.t.Fatal(err)
	}
}

// serve stores a Service, and one ready pod behind it for each pair of a node and an address.
func (x *crowd) serve(name string, spec object, nodesAndAddresses ...string) (told func() network.Service) {
	spec["selector"], spec["ports"] = object{"app": "web"}, []any{object{"port": int64(80)}}
	x.put(state.MakeKey(state.Services, "default", name), crdt.UID{9}, object{"spec": spec})
	address := map[string]string{}
	for i := 0; i < len(nodesAndAddresses); i += 2 {
		pod := fmt.Sprint("web-", i)
		x.pod(pod, on(nodesAndAddresses[i]))
		address[pod] = nodesAndAddresses[i+1]
	}
	x.rest()
	for _, node := range x.nodes {
		runs := x.runsAt(node, "")
		for i := range runs {
			runs[i].IP = address[runs[i].Name]
		}
		slices.SortFunc(runs, func(a, b state.RunStatus) int { return cmp.Compare(a.Run, b.Run) })
		if node != x.cfg.Node {
			x.resay(node, func(s *state.NodeStatus) { s.Runs = runs })
		} else if len(runs) > 0 {
			x.seen[0].IP = runs[0].IP
			x.Step(x.now, Observed{Pods: x.seen})
		}
	}
	x.hear()
	return func() network.Service { return *x.told[[2]string{"default", name}] }
}

// live lists the keys of a resource's objects.
func (x *crowd) live(resource string) []state.Key {
	return slices.DeleteFunc(slices.Clone(x.replica.Keys()), func(key state.Key) bool {
		return key.Resource() != resource || x.replica.Record(key).Live() == nil
	})
}

// rest steps until nothing is to be planned at once, answers every order, and
// gives how many Steps that were.
func (x *crowd) rest() (steps int) {
	for again := true; again; again = x.plan.Pending() {
		x.now += time.Millisecond
		orders := x.Step(x.now, Woke{}).Run
		for steps++; len(orders) > 0; steps++ {
			o := orders[0]
			orders = append(orders[1:], x.Step(x.now, Observed{Pods: x.pods(o)}).Run...)
			orders = append(orders, x.Step(x.now, Ordered{Order: o}).Run...)
		}
	}
	return steps
}

// pods are those that were seen here, after an order was carried out.
func (x *crowd) pods(o Order) (pods []runtime.Status) {
	for _, s := range x.seen {
		if s.ID != o.Run {
			pods = append(pods, s)
		}
	}
	if o.Kind != Stop {
		pods = append(pods, runtime.Status{ID: o.Run, Slot: o.Spec.Slot, HostIPs: []string{o.Spec.HostIP}, Containers: []runtime.ContainerStatus{{Name: "app", State: runtime.Running}}})
	}
	return pods
}

// runsAt are the runs that a node has by its slots, all ready or refused.
func (x *crowd) runsAt(node, refused string) (runs []state.RunStatus) {
	for _, uid := range step.SortedUIDs(x.catalog.Workloads()) {
		if s, ok := x.catalog.Slots(uid)[0]; ok && s.Home.Node == node {
			runs = append(runs, state.RunStatus{
				Slot: s.ID, Run: state.MakeRunID(s.ID, s.Run.Revision, node, s.Run.Nonce), Revision: s.Run.Revision, Phase: state.Running,
				Ready: refused == "", Refused: refused, Namespace: "default", Name: x.catalog.Workload(uid).Name, IP: "10.0.0.1",
			})
		}
	}
	return runs
}

// What is kept from Step to Step is what a core would make that begins from
// nothing, in a cluster that is too small for what it is to run.
func TestWhatIsKeptIsWhatIsThere(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		small := state.Resources{CPU: 1000, Memory: 1 << 30, Pods: 4}
		x := newCrowd(t, 4, small)
		if rapid.Bool().Draw(t, "heard") { // or the majority is lost whenever time passes
			x.neverDoubt()
		}
		other := rapid.SampledFrom(x.nodes[1:])
		room := rapid.SampledFrom([]state.Resources{small, small, {CPU: 400, Memory: 1 << 30, Pods: 4}, {}})
		create := func(t *rapid.T) {
			x.create(rapid.SampledFrom([]int{0, 0, 0, 1, 2}).Draw(t, "rank"), map[string]any{
				"resources": map[string]any{"requests": map[string]any{"cpu": rapid.SampledFrom([]string{"100m", "300m", "700m", "9e18"}).Draw(t, "cpu")}},
				"ports":     []any{map[string]any{"containerPort": int64(80), "hostPort": rapid.Int64Range(1, 4).Draw(t, "port")}},
			})
		}
		for range rapid.IntRange(0, 12).Draw(t, "pods") {
			create(t)
		}
		do := map[string]func(*rapid.T){
			"create": create,
			"remove": func(t *rapid.T) {
				if keys := x.live(state.Pods); len(keys) > 0 {
					if err := x.env.Edits.Bury(rapid.SampledFrom(keys).Draw(t, "pod")); err != nil {
						t.Fatal(err)
					}
				}
			},
			"serve": func(t *rapid.T) {
				third := fmt.Sprint(rapid.IntRange(0, 3).Draw(t, "third"))
				x.count++
				x.put(state.MakeKey(state.Services, "default", "s"+third), crdt.UID{3, byte(x.count >> 8), byte(x.count)}, map[string]any{"spec": map[string]any{
					"selector": map[string]any{"third": third}, "ports": []any{map[string]any{"port": rapid.Int64Range(80, 81).Draw(t, "port")}},
				}})
			},
			"unserve": func(t *rapid.T) {
				if keys := x.live(state.Services); len(keys) > 0 {
					if err := x.env.Edits.Bury(rapid.SampledFrom(keys).Draw(t, "service")); err != nil {
						t.Fatal(err)
					}
				}
			},
			"report": func(t *rapid.T) {
				node := other.Draw(t, "node")
				x.say(node, x.statusOf(node).Allocatable, x.runsAt(node, rapid.SampledFrom([]string{"", "", "PortTaken"}).Draw(t, "refused")))
			},
			"refuse": func(t *rapid.T) { // one run, and forget it
				node := other.Draw(t, "node")
				if runs := x.runsAt(node, ""); len(runs) > 0 {
					i, room := rapid.IntRange(0, len(runs)-1).Draw(t, "run"), x.statusOf(node).Allocatable
					runs[i].Ready, runs[i].Refused = false, "PortTaken"
					x.say(node, room, runs)
					x.rest()
					x.say(node, room, slices.Delete(slices.Clone(runs), i, i+1))
				}
			},
			"resize": func(t *rapid.T) {
				node := other.Draw(t, "node")
				x.say(node, room.Draw(t, "room"), x.runsAt(node, ""))
			},
			"cordon": func(t *rapid.T) {
				node := rapid.SampledFrom(x.nodes).Draw(t, "node")
				next := map[string]any{"spec": map[string]any{"unschedulable": rapid.Bool().Draw(t, "on")}}
				if rapid.Bool().Draw(t, "drain") {
					next["metadata"] = map[string]any{"annotations": map[string]any{state.DrainAnnotation: "true"}}
				}
				x.put(state.MakeKey(state.Nodes, "", node), crdt.UID{2}, next)
			},
			"reach": func(t *rapid.T) {
				peer := peerOf(other.Draw(t, "node"))
				x.roster.Observe(swim.Change{ID: swim.ID(peer), To: rapid.SampledFrom([]swim.State{swim.Alive, swim.Suspect, swim.Unreachable}).Draw(t, "state")})
			},
			"wait": func(t *rapid.T) {
				x.now += time.Duration(rapid.SampledFrom([]int{0, 1, 400, 900, 30_000, 400_000}).Draw(t, "ms")) * time.Millisecond
			},
			"": func(t *rapid.T) {
				x.rest()
				for _, bad := range x.AuditPlan() {
					t.Fatal(bad)
				}
			},
		}
		t.Repeat(do)
	})
}
