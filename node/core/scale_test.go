package core

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/p2p/swim"
)

// fleet is a crowd that runs one Deployment, all of whose pods are ready.
type fleet struct {
	*crowd
	uid crdt.UID
}

func newFleet(t fataler, nodes, replicas int, served bool) *fleet {
	x := &fleet{newCrowd(t, nodes, state.Resources{CPU: 1 << 30, Memory: 1 << 50, Pods: state.RunsMax}), crdt.UID{7}}
	for i, name := range x.nodes {
		x.members.byName[name].word = math.MaxInt64
		x.put(state.MakeKey(state.Nodes, "", name), crdt.UID{2, byte(i)}, map[string]any{"spec": map[string]any{"unschedulable": false}})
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
	x.now += time.Duration(len(x.nodes)) * x.cfg.RankDelay
	x.rest()
}

// homedAt lists a ready run for each slot whose home is a node.
func (x *fleet) homedAt(node string) (runs []state.RunStatus) {
	for i, s := range x.index.slots[x.uid] {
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
	next := *x.statusOf(node)
	next.Seq, next.Runs, next.Server = next.Seq+1, runs, "https://192.0.2.1:1"+node[1:]
	x.receiveStatus(x.members.byName[node].peer, &next)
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
		x.memberChanged(swim.Change{ID: "p0001", To: to})
		x.rest()
	}
	x.report("n0001", x.statusOf("n0001").Runs)
}

func BenchmarkReplicas(b *testing.B) {
	for _, size := range []struct{ nodes, replicas int }{{10, 1000}, {100, 300}} {
		for _, served := range []bool{false, true} {
			run := func(name string, event func(*fleet)) {
				b.Run(fmt.Sprintf("%s/%don%d/service=%v", name, size.replicas, size.nodes, served), func(b *testing.B) {
					x := newFleet(b, size.nodes, size.replicas, served)
					b.ReportAllocs()
					for b.Loop() {
						event(x)
					}
				})
			}
			run("status", (*fleet).flip)
			run("outage", (*fleet).outage)
		}
	}
}
