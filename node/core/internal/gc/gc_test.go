package gc_test

import (
	"fmt"
	"strings"
	"testing"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/gc"
	"holon/node/core/internal/parttest"
)

type node struct {
	*parttest.Node
	*gc.Collector
	t *testing.T
}

func newNode(t *testing.T) node {
	n := parttest.New(t, 1)
	c := gc.New(n.Env, n.Roster, n.Catalog)
	n.ReadAll = c.Read
	return node{n, c, t}
}

func configMap(name string) state.Key { return parttest.Key(state.ConfigMaps, name) }

// owned stores a ConfigMap that the named ones own, and returns its UID.
func (n node) owned(name string, owners ...string) crdt.UID {
	var refs []string
	for _, owner := range owners {
		uid := crdt.UID{9} // of one that has not arrived
		if live := n.Env.Records.Record(configMap(owner)).Live(); live != nil {
			uid = live.UID
		}
		refs = append(refs, fmt.Sprintf("{apiVersion: v1, kind: ConfigMap, name: %s, uid: '%s', blockOwnerDeletion: true}", owner, uid))
	}
	return n.Apply(configMap(name), "metadata: {ownerReferences: ["+strings.Join(refs, ", ")+"]}")
}

func (n node) delete(key state.Key, how state.Cascade) {
	n.t.Helper()
	if err := gc.Delete(n.Env, key, how); err != nil {
		n.t.Fatal(err)
	}
}

// carryOut checks the plan for a UID by the first word of each action, and applies it.
func (n node) carryOut(uid crdt.UID, want string) {
	n.t.Helper()
	actions := n.Plan(uid)
	var verbs []string
	for _, a := range actions {
		verbs = append(verbs, strings.Fields(a.String())[0])
	}
	if strings.Join(verbs, " ") != want {
		n.t.Fatalf("the plan is %v, want %q", actions, want)
	}
	n.Do(actions)
}

func (n node) expect(key state.Key, live bool) {
	n.t.Helper()
	if (n.Env.Records.Record(key).Live() != nil) != live {
		n.t.Errorf("%s exists: %v", key, !live)
	}
}

func TestADependantGoesWithItsLastOwner(t *testing.T) {
	n := newNode(t)
	n.owned("a")
	n.owned("b")
	child := n.owned("child", "a", "b")
	n.carryOut(child, "")
	n.delete(configMap("a"), state.Background)
	n.carryOut(child, "orphan")
	n.delete(configMap("b"), state.Background)
	n.carryOut(child, "delete")
	n.expect(configMap("child"), false)
}

func TestAnOwnerThatIsMissingIsNotProvenGone(t *testing.T) {
	n := newNode(t)
	n.carryOut(n.owned("child", "unheard-of"), "")
}

func TestAnOwnerDeletedInTheForegroundGoesLast(t *testing.T) {
	n := newNode(t)
	owner := n.owned("owner")
	n.owned("child", "owner")
	n.delete(configMap("owner"), state.Foreground)
	n.carryOut(owner, "delete")
	n.expect(configMap("owner"), true)
	n.carryOut(owner, "take")
	n.expect(configMap("owner"), false)
}

func TestANamespaceIsEmptiedAndWaitsForFinalizers(t *testing.T) {
	n, key := newNode(t), state.MakeKey(state.Namespaces, "", "default")
	namespace := n.Apply(key, "metadata: {name: default}")
	n.owned("plain")
	n.Apply(configMap("held"), "metadata: {finalizers: [example.com/hold]}")
	n.delete(key, state.Background)
	n.carryOut(namespace, "delete delete")
	n.carryOut(namespace, "")
	n.expect(configMap("held"), true)
	n.Delete(configMap("held"))
	n.carryOut(namespace, "release")
	n.expect(key, false)
}

func TestADeletedWorkloadLeavesNothingBehind(t *testing.T) {
	n := newNode(t)
	w := n.Workload(state.Deployments, "web", 1)
	n.Do(n.Cluster.Revise(w))
	n.Home(w, 0, "n0")
	n.carryOut(w.UID, "")
	n.delete(w.Key, state.Background)
	n.carryOut(w.UID, "bury bury")
	n.carryOut(w.UID, "")
}

// The slots of a workload that has lost its name cannot be made again, so it must not get the name back.
func TestTheLoserOfANameDoesNotComeBack(t *testing.T) {
	n := newNode(t)
	w, loser := n.Workload(state.Deployments, "web", 1), crdt.UID{2}
	values, err := n.Env.Kinds.Of(w.Key).Flatten(w.Object)
	if err != nil {
		t.Fatal(err)
	}
	if err := n.Env.Set(w.Key, loser, values); err != nil {
		t.Fatal(err)
	}
	n.Do(n.Plan(loser))
	if n.Catalog.UID(w.Key) != w.UID {
		t.Fatal("the older workload has lost the name")
	}
	if err := n.Env.Remove(w.Key, w.UID); err != nil { // by a node that has not heard of the loser
		t.Fatal(err)
	}
	n.expect(w.Key, false)
}

func TestAudit(t *testing.T) {
	for want, fault := range map[string]func(node){
		"dependants are":  func(n node) { n.Life(configMap("child")).Owners[0].UID = "another" },
		"is listed under": func(n node) { gc.ListUnder(n.Collector, crdt.UID{7}, configMap("child")) },
	} {
		n := newNode(t)
		n.owned("owner")
		n.owned("child", "owner")
		parttest.Plant(t, n.Audit, want, func() { fault(n) })
	}
}
