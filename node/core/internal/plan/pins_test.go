package plan

import (
	"slices"
	"strings"
	"testing"

	"holon/crdt/state"
	"holon/node/core/internal/parttest"
)

var data = parttest.Key(state.Claims, "data")

// withClaims makes a cluster of three, and a Deployment whose pod has some claims of a class.
func withClaims(t *testing.T, class string, names ...string) (*parttest.Node, *Planner, *state.Workload) {
	n, pl := newPlanner(t, 3)
	n.Readers[state.Claims] = pl.storage.ReadClaim
	var volumes []string
	for _, name := range names {
		n.Apply(parttest.Key(state.Claims, name), "spec: {storageClassName: "+class+", accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}")
		volumes = append(volumes, "{name: "+name+", persistentVolumeClaim: {claimName: "+name+"}}")
	}
	return n, pl, n.Workload(state.Deployments, "db", 1, "spec: {template: {spec: {volumes: ["+strings.Join(volumes, ", ")+"]}}}")
}

// bind puts the data of a claim on n1. With copies, it is a replicated volume.
func bind(t *testing.T, n *parttest.Node, pl *Planner, key state.Key, copies ...string) {
	t.Helper()
	claim := pl.storage.Locate(key).Claim
	b, values := state.Binding{Node: "n1", Volume: claim.NextVolume()}, map[string][]byte{}
	if len(copies) > 0 {
		b.Volume = state.FoundedBy(b.Volume, "p1")
		values[state.CustodyPath(b.Volume)] = state.EncodeRegister(state.Custody{Term: 1, Primary: "n1", Copies: copies})
	}
	values[state.ClaimBinding] = state.EncodeRegister(b)
	if err := n.Env.Set(key, claim.UID, values); err != nil {
		t.Fatal(err)
	}
}

func TestAReplicatedVolumeBeginsOnANodeThatCanServeIt(t *testing.T) {
	for _, able := range []string{"n0", "n1", "n2"} {
		n, pl, w := withClaims(t, "replicated", "data")
		n.Settle(lostAfter)
		if why := pl.Reason(w, 0); !strings.Contains(why, "3 node(s) cannot have replicated volumes") {
			t.Errorf("while no node can serve it, the reason is %q", why)
		}
		n.Say(able, state.NodeStatus{Disks: state.Disks{Able: true}})
		n.Settle(lostAfter)
		n.Settle(lostAfter)
		if home := n.Catalog.Slots(w.UID)[0].Home.Node; home != able {
			t.Errorf("the home is %q, although only %s can serve the volume", home, able)
		}
	}
}

func TestOnlyDataWithoutCopiesIsWaitedFor(t *testing.T) {
	for want, copies := range map[string][]string{"the pod follows when a copy takes over": {"n2"}, "holon volume abandon default/logs": nil} {
		n, pl, w := withClaims(t, "local", "data", "logs")
		bind(t, n, pl, data, "n2")
		bind(t, n, pl, parttest.Key(state.Claims, "logs"), copies...)
		n.Home(w, 0, "n1")
		n.Loses("n1")
		if n.Settle(lostAfter); !strings.Contains(pl.Reason(w, 0), want) {
			t.Errorf("the reason is %q, want %q", pl.Reason(w, 0), want)
		}
	}
}

// A slot that was evicted from its data has no home. If the data is given up, each side of a split could
// give it one, with an empty volume. That another slot of the claim has a home, or is getting one, changes nothing.
func TestOnlyAMajorityPlacesASlotWhoseDataWasGivenUp(t *testing.T) {
	for _, test := range []struct {
		name     string
		replicas int    // the last one was evicted
		first    string // the home of slot 0
	}{{"alone", 1, ""}, {"another slot has a home", 2, "n0"}, {"another slot is new", 2, ""}} {
		t.Run(test.name, func(t *testing.T) {
			n, pl, _ := withClaims(t, "local", "data")
			w, evicted := n.Workload(state.Deployments, "db", test.replicas), state.SlotIndex(test.replicas-1)
			if test.first != "" {
				n.Home(w, 0, test.first)
			}
			n.Home(w, evicted, "n1")
			n.Home(w, evicted, "")
			n.Loses("n1")
			n.Loses("n2")
			n.Settle(lostAfter)
			if home := n.Catalog.Slot(w, evicted).Home; home.Node != "" || !strings.Contains(pl.Reason(w, evicted), "given up") {
				t.Fatalf("in a minority its home is %+v: %s", home, pl.Reason(w, evicted))
			}
			n.Regains("n2")
			n.Runs("n2")
			n.Settle(lostAfter)
			n.Settle(lostAfter)
			if n.Catalog.Slot(w, evicted).Home.Node == "" {
				t.Errorf("in a majority it has no home: %s", pl.Reason(w, evicted))
			}
		})
	}
}

func TestAPodFollowsItsVolumeInAWhatIf(t *testing.T) {
	n, pl, w := withClaims(t, "replicated", "data")
	bind(t, n, pl, data, "n2")
	n.Home(w, 0, "n1")
	n.Settle(lostAfter)
	check := func(lose string, v VolumeFate, want ...string) {
		t.Helper()
		v.Claim, v.Why = data, "so"
		fates, err := pl.WhatIf([]string{lose}, []VolumeFate{v})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, f := range fates.Slots {
			why, _, _ := strings.Cut(f.Why, " follow:")
			got = append(got, f.State+" "+f.To+": "+why)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", v.State, got, want)
		}
	}
	check("n1", VolumeFate{State: VolumeFailsOver, To: "n2"}, "moves n2: volume data: so")
	check("n1", VolumeFate{State: VolumeNeedsPromotion}, "stays : volume data: so")
	check("n2", VolumeFate{State: VolumeGoesOn})
	check("n2", VolumeFate{State: VolumeHeld}, "stopped : volume data: so")
	n.Apply(state.MakeKey(state.Nodes, "", "n2"), "spec: {unschedulable: true}")
	n.Settle(0)
	check("n1", VolumeFate{State: VolumeFailsOver, To: "n2"}, "waits : volume data: so, but the pod could not")
}
