package core

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/pod"
	"holon/runtime"
)

// mounting is a pod with files of ConfigMap c, and of an optional one in a projection.
func mounting(t *testing.T) (*crowd, Order) {
	return orderOf(t, object{"containers": []any{object{"name": "app", "image": "app"}}, "volumes": []any{
		object{"name": "v", "configMap": object{"name": "c"}},
		object{"name": "p", "projected": object{"sources": []any{object{"configMap": object{"name": "late", "optional": true}}}}},
	}}, map[string]object{"c": {"a": "old"}})
}

// edit writes a ConfigMap and gives the orders that follow.
func (x *crowd) edit(name string, data object) (orders []Order) {
	x.put(state.MakeKey(state.ConfigMaps, "default", name), crdt.UID{9, byte(len(name))}, object{"data": data})
	for range 5 {
		orders = append(orders, x.step(Woke{})...)
	}
	return orders
}

// running lets an order be carried out.
func (x *crowd) running(o Order) []Order {
	x.step(Observed{Pods: x.pods(o)})
	return x.step(Ordered{Order: o})
}

// TestFilesFollowTheirObjects: an edit is one order for those who show it, with what it
// says now, and nothing for others; what comes while an order is under way is another.
func TestFilesFollowTheirObjects(t *testing.T) {
	x, o := mounting(t)
	if orders := x.running(o); len(orders) > 0 {
		t.Fatalf("what has just started gets %v", orders)
	}
	if orders := x.edit("another", object{"a": "b"}); len(orders) > 0 {
		t.Errorf("a ConfigMap that it does not have makes %v", orders)
	}
	orders := x.edit("c", object{"a": "new"})
	if len(orders) != 1 || orders[0].Kind != Update || string(orders[0].Spec.Volumes[0].Files[0].Data) != "new" {
		t.Fatalf("an edit makes %+v", orders)
	}
	if more := x.edit("c", object{"a": "newest"}); len(more) > 0 {
		t.Fatalf("two orders at once: %v", more)
	}
	again := x.step(Ordered{Order: orders[0]})
	if len(again) != 1 || string(again[0].Spec.Volumes[0].Files[0].Data) != "newest" {
		t.Fatalf("an edit under way makes %+v", again)
	}
	if more := x.step(Ordered{Order: again[0]}); len(more) > 0 {
		t.Errorf("nothing has changed, and %v", more)
	}
	if late := x.edit("late", object{"b": "c"}); len(late) != 1 || len(late[0].Spec.Volumes[1].Files) != 1 {
		t.Errorf("one that was not there makes %+v", late)
	}
	for _, bad := range x.AuditPlan() {
		t.Error(bad)
	}
}

// TestFilesThatCannotBeWrittenAreTriedAgain, and the pod is no worse for it.
func TestFilesThatCannotBeWrittenAreTriedAgain(t *testing.T) {
	x, o := mounting(t)
	x.running(o)
	orders := x.edit("c", object{"a": "new"})
	x.now++
	ready := x.Step(x.now, Ordered{Order: orders[0], Err: &runtime.Error{Kind: runtime.Failed, Op: "write", Err: errors.New("the disk is full")}})
	if len(ready.Run) > 0 || len(ready.Facts) != 1 || ready.Facts[0].Reason != "FailedMount" || !strings.Contains(ready.Facts[0].Message, "full") {
		t.Errorf("a failure makes %+v, %+v", ready.Run, ready.Facts)
	}
	for _, r := range x.run.Report() {
		if r.Message != "" || r.Containers[0].Reason != "" {
			t.Errorf("the pod says %+v", r)
		}
	}
	x.now += pod.RetryMax
	if again := x.step(Woke{}); len(again) != 1 || again[0].Kind != Update {
		t.Errorf("after a while: %+v", again)
	}
}

// TestFilesAreWrittenOnceAfterABoot: what changed while the daemon was down is not missed.
func TestFilesAreWrittenOnceAfterABoot(t *testing.T) {
	x, o := mounting(t)
	x.restart()
	orders := x.step(Observed{Pods: x.pods(o)})
	for range 5 {
		orders = append(orders, x.step(Woke{})...)
	}
	if len(orders) != 1 || orders[0].Kind != Update {
		t.Errorf("a pod that is found makes %+v", orders)
	}
}

// TestFilesDoNotWaitForOtherObjects: a volume whose ConfigMap is gone keeps what it has, and
// the others follow theirs; what a variable refers to has no say.
func TestFilesDoNotWaitForOtherObjects(t *testing.T) {
	volume := func(name, of string) object { return object{"name": name, "configMap": object{"name": of}} }
	x, o := orderOf(t, object{"volumes": []any{volume("v", "gone"), volume("w", "c")}, "containers": []any{object{
		"name": "app", "image": "app", "volumeMounts": []any{object{"name": "w", "mountPath": "/w"}, object{"name": "v", "mountPath": "/w/v"}},
		"env": []any{object{"name": "A", "valueFrom": object{"configMapKeyRef": object{"name": "gone", "key": "a"}}}},
	}}}, map[string]object{"gone": {"a": "old"}, "c": {"a": "old"}})
	x.running(o)
	if _, err := x.mutate(Mutate{Key: state.MakeKey(state.ConfigMaps, "default", "gone"), UID: crdt.UID{9, byte(len("gone"))}, Delete: true}); err != nil {
		t.Fatal(err)
	}
	for range 5 {
		for _, order := range x.step(Woke{}) {
			x.step(Ordered{Order: order})
		}
	}
	orders := x.edit("c", object{"a": "new"})
	if len(orders) != 1 || len(orders[0].Spec.Volumes) != 1 {
		t.Fatalf("an edit makes %+v", orders)
	}
	if v := orders[0].Spec.Volumes[0]; v.Name != "w" || string(v.Files[0].Data) != "new" {
		t.Errorf("the volume gets %+v", v)
	}
	if places := orders[0].Spec.MountedIn("w"); !slices.Equal(places, []string{"v"}) {
		t.Errorf("the order says that something is mounted at %q", places)
	}
}

// TestVariablesAreWaitedFor: a pod starts as soon as there is what its variables name.
func TestVariablesAreWaitedFor(t *testing.T) {
	from := object{"configMapRef": object{"name": "late"}}
	x, o := orderOf(t, object{"containers": []any{object{"name": "main", "image": "app", "envFrom": []any{from}}}}, nil)
	if o.Spec != nil {
		t.Fatal("it is ordered without its variables")
	}
	x.put(state.MakeKey(state.ConfigMaps, "default", "late"), crdt.UID{9}, object{"data": object{"A": "b"}})
	if orders := x.step(Woke{}); len(orders) != 1 || len(orders[0].Spec.Containers[0].Env) != 1 {
		t.Errorf("ordered: %+v", orders)
	}
}
