package core

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/runtime"
)

// orders carries out all orders of a time, and gives them in words.
func (x *crowd) orders(ev Event, during time.Duration) (words []string) {
	orders := x.Step(x.now, ev).Run
	for end := x.now + during; x.now < end; x.now += 50 * time.Millisecond {
		for len(orders) > 0 {
			o := orders[0]
			word := map[OrderKind]string{Ensure: "start", Stop: "stop"}[o.Kind]
			words = append(words, fmt.Sprint(word, x.reportOf(state.RunID(o.Run)).Slot.Index))
			orders = append(orders[1:], x.Step(x.now, Observed{Pods: x.pods(o)}).Run...)
			orders = append(orders, x.Step(x.now, Ordered{Order: o}).Run...)
		}
		orders = x.Step(x.now, Woke{}).Run
	}
	return words
}

// at is this node's host with an address, and those that it has.
func (x *crowd) at(own string, all ...string) Event {
	host := x.env.Host
	host.HostIP, host.Addresses = own, append([]string{}, all...)
	return HostChanged{Host: host}
}

// settledAt is a node with a workload of three pods, which were made for 192.0.2.1.
func settledAt(t *testing.T, resource string, pod object) *crowd {
	x := newCrowd(t, 1, state.Resources{CPU: 4000, Memory: 1 << 30, Pods: 8})
	x.Step(x.now, x.at("192.0.2.1", "192.0.2.1"))
	key := "replicas"
	if resource == state.Jobs {
		key = "parallelism"
		pod["restartPolicy"] = "OnFailure"
	}
	x.put(state.MakeKey(resource, "default", "w"), crdt.UID{1}, object{"spec": object{key: int64(3), "template": object{"spec": pod}}})
	if made := x.orders(Woke{}, 10*time.Second); len(made) != 3 && resource != state.Jobs {
		t.Fatalf("the pods begin by %v", made)
	}
	return x
}

func appWith(more object) object {
	app := object{"name": "app", "image": "app"}
	for k, v := range more {
		app[k] = v
	}
	return object{"containers": []any{app}}
}

func TestPodsFollowTheirNodesAddress(t *testing.T) {
	x := settledAt(t, state.Deployments, appWith(nil))
	if did := x.orders(x.at("192.0.2.1"), time.Hour); len(did) > 0 {
		t.Errorf("while there is no address it orders %v", did)
	}
	if did := x.orders(x.at("192.0.2.1", "192.0.2.1"), time.Minute); len(did) > 0 {
		t.Errorf("with the old address back it orders %v", did)
	}
	if did := x.orders(x.at("198.51.100.1", "198.51.100.1", "192.0.2.1"), time.Minute); len(did) > 0 {
		t.Errorf("with one more address it orders %v", did)
	}
	did := x.orders(x.at("198.51.100.1", "198.51.100.1"), time.Minute)
	if len(did) != 6 {
		t.Fatalf("with another address it orders %v, want a stop and a start of each of three", did)
	}
	for i := 0; i < len(did); i += 2 {
		if slot, stops := strings.CutPrefix(did[i], "stop"); !stops || did[i+1] != "start"+slot {
			t.Errorf("it orders %v, want one pod after the other", did)
		}
	}
	for _, pod := range x.seen {
		if !slices.Equal(pod.HostIPs, []string{"198.51.100.1"}) {
			t.Errorf("%s is made for %v", pod.ID, pod.HostIPs)
		}
	}
}

// What a template names is wanted so, wherever its node is; and what has an end is at it.
func TestPodsThatStayWhereTheyAre(t *testing.T) {
	for name, x := range map[string]*crowd{
		"its own wish": settledAt(t, state.Deployments, appWith(object{"ports": []any{object{"containerPort": int64(80), "hostIP": "192.0.2.1"}}})),
		"a Job":        settledAt(t, state.Jobs, appWith(nil)),
	} {
		t.Run(name, func(t *testing.T) {
			if len(x.seen) == 0 {
				t.Fatal("no pod is there")
			}
			if did := x.orders(x.at("198.51.100.1", "198.51.100.1"), time.Minute); len(did) > 0 {
				t.Errorf("it orders %v", did)
			}
		})
	}
}

// A node's own address comes back or is replaced; one that a template names may be another
// node's, so the slot is refused here.
func TestWantOfAnAddress(t *testing.T) {
	for name, c := range map[string]struct {
		more    object
		refused string
	}{
		"the node's": {nil, ""},
		"a wish":     {object{"ports": []any{object{"containerPort": int64(80), "hostIP": "203.0.113.1"}}}, string(runtime.NoAddress)},
	} {
		t.Run(name, func(t *testing.T) {
			x := settledAt(t, state.Deployments, appWith(c.more))
			runs := x.run.Report()
			if len(runs) == 0 {
				t.Fatal("no run is there")
			}
			r := runs[0]
			x.Step(x.now, Observed{})
			x.Step(x.now, Ordered{Order: Order{Kind: Ensure, Run: runtime.RunID(r.Run)}, Err: &runtime.Error{Kind: runtime.NoAddress, Err: fmt.Errorf("gone")}})
			if got := x.reportOf(r.Run).Refused; got != c.refused {
				t.Errorf("refused for %q, want %q", got, c.refused)
			}
		})
	}
}
