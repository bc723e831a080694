package services

import (
	"net/netip"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/gc"
	"holon/node/core/internal/parttest"
	"holon/node/core/internal/plan"
	"holon/node/core/internal/show"
	"holon/node/core/internal/step"
	"holon/node/core/internal/storage"
	"holon/node/network"
)

var web = parttest.Key(state.Services, "web")

// node has the Service web, and a Deployment that it selects and that has no pods.
type node struct {
	*parttest.Node
	c     *Controller
	w     *state.Workload
	shown map[state.Key]map[string]any
}

func newNode(t *testing.T) *node {
	n := &node{Node: parttest.New(t, 2), shown: map[state.Key]map[string]any{}}
	collector, st := gc.New(n.Env, n.Roster, n.Catalog), storage.New(n.Env, n.Roster, n.Catalog, nil)
	pl := plan.New(n.Cluster, collector, st, plan.Config{LostAfter: time.Hour})
	pr := show.New(n.Cluster, collector, st, pl)
	n.c = New(n.Cluster, pl, pr, Config{ServiceRange: state.ServiceRange})
	n.Readers[state.Services], n.Parts = n.c.ReadService, []parttest.Part{st, pl, pr, n.c}
	n.w = n.Workload(state.Deployments, "web", 0)
	n.Apply(web, "spec: {selector: {app: web}, ports: [{port: 80, protocol: TCP}]}")
	n.Settle(0)
	return n
}

// started is a node whose data path has heard of all Services.
func started(t *testing.T) *node {
	n := newNode(t)
	n.Idle()
	n.Settle(0)
	n.c.Take()
	return n
}

// pod is a pod of the Deployment on n1, which is in no status and no slot.
func (n *node) pod(index state.SlotIndex, ready bool) state.PodFace {
	r := n.Ready(n.w, index, "n1")
	r.Ready = ready
	return n.Cluster.Face(n.w, r.Slot, "n1", &r)
}

func (n *node) note(kind step.Kind, index state.SlotIndex, pods ...state.PodFace) {
	n.Env.Journal.Add(step.Change{Kind: kind, Slot: state.SlotID{Workload: n.w.UID, Index: index}, Pods: pods})
}

// silent stands for a Step in which the data path hears nothing.
const silent = -1

// expect lets time pass, and checks how many ready endpoints the data path is told of.
func (n *node) expect(t *testing.T, after time.Duration, want int) {
	t.Helper()
	n.Settle(after)
	got := silent
	if update := n.c.Take(); update != nil {
		got = 0
		for _, e := range update.Services[0].Endpoints {
			got += step.Count(e.Ready)
		}
	}
	if got != want {
		t.Errorf("the data path hears of %d ready endpoints, want %d", got, want)
	}
}

func TestEndpointsFollowFromTheJournalAlone(t *testing.T) {
	n := started(t)
	n.note(step.PodsShown, 0, n.pod(0, true), n.pod(1, false))
	n.expect(t, 0, 1)
	n.note(step.SlotShown, 1, n.pod(1, true))
	n.expect(t, 0, 2)
	n.note(step.SlotShown, 1, n.pod(1, true))
	n.expect(t, 0, silent)
	n.note(step.SlotShown, 0)
	n.expect(t, 0, 1)
	if n.c.LeadTo(n.w, n.pod(0, true).Name) || !n.c.LeadTo(n.w, n.pod(1, true).Name) {
		t.Error("the runner is told of other pods behind the Service than the data path")
	}
	n.note(step.PodsShown, 0)
	n.expect(t, 0, 0)
}

func TestALargeServiceTakesPodsInLateAndOutAtOnce(t *testing.T) {
	const many = paceMin + 1
	n := started(t)
	var pods []state.PodFace
	for i := range state.SlotIndex(many) {
		pods = append(pods, n.pod(i, true))
	}
	n.note(step.PodsShown, 0, pods...)
	n.expect(t, 0, many)
	n.note(step.SlotShown, many, n.pod(many, true))
	n.expect(t, 0, silent)
	n.expect(t, many*pacePerEndpoint, many+1)
	n.note(step.SlotShown, 0, n.pod(0, false))
	n.expect(t, 0, many)
}

func TestTheDataPathHearsNothingBeforeTheNodeKnowsItsOwnPods(t *testing.T) {
	n := newNode(t)
	n.expect(t, time.Minute, silent)
	n.Idle()
	n.Settle(0)
	update := n.c.Take()
	if update == nil || !update.Whole || !state.ServiceRange.Contains(update.Services[0].Address) {
		t.Errorf("after its first status it hears %+v, want all Services with their addresses", update)
	}
}

func TestADeletedServiceIsGoneForTheDataPath(t *testing.T) {
	n := started(t)
	n.Delete(web)
	n.Settle(0)
	want := network.Service{Namespace: "default", Name: "web", Gone: true}
	if update := n.c.Take(); update == nil || len(update.Services) != 1 || !update.Services[0].Equal(&want) {
		t.Errorf("it hears %+v, want %+v", update, want)
	}
}

func TestAudit(t *testing.T) {
	for want, fault := range map[string]func(*node){
		"behind ":            func(n *node) { n.Unnoted(func() { n.Runs("n1", n.Ready(n.w, 0, "n1")) }) },
		"addresses and node": func(n *node) { n.c.table.Addresses[netip.Addr{}] = nil },
		"and is gone":        func(n *node) { n.c.about[parttest.Key(state.Endpoints, "web")] = web },
	} {
		n := started(t)
		parttest.Plant(t, n.c.Audit, want, func() { fault(n) })
	}
}

func TestTheDataPathHearsOfASuspicionAndOfItsEnd(t *testing.T) {
	n := started(t)
	n.note(step.SlotShown, 0, n.pod(0, true))
	n.expect(t, 0, 1)
	for _, suspect := range []bool{true, false} {
		if suspect {
			n.Suspects("n1")
		} else {
			n.Regains("n1")
		}
		n.c.Step() // alone, since the pod is in no status and the other parts would take it away
		if u := n.c.Take(); u == nil || len(u.Services) == 0 || u.Services[0].Endpoints[0].Suspect != suspect {
			t.Fatalf("suspected %v: the data path hears %+v", suspect, u)
		}
	}
}
