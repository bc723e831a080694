package problems

import (
	"testing"

	"holon/crdt/state"
	"holon/internal/intent"
	"holon/node/api/holonv1"
)

func TestAnOperationIsAProblemOnceItsCommandHasGone(t *testing.T) {
	c := newCluster(t)
	r := &intent.Record{App: "shop", Holder: intent.Holder{ID: "a"}, Unfinished: []intent.Intent{{Verb: intent.Move, Flags: []string{"--replicated"}}}}
	store := func() {
		c.put(state.ConfigMaps, "shop", intent.NameOf("shop"), fields{"data": fields{intent.Key: r.String()}})
	}
	store()
	c.has()
	c.Now = c.Now.Add(2 * intent.Patience)
	c.has("warning app/shop/shop/unfinished ... before the switch ... holon compose -p shop up --replicated")
	r.Switching, r.Holder.Silent = true, true
	store()
	c.has("critical app/shop/shop/unfinished ... holon compose -p shop up --replicated")
}

func TestAStopWithoutARecordIsAProblem(t *testing.T) {
	c := newCluster(t)
	c.put(state.Deployments, "shop", "db", fields{
		"metadata": fields{"annotations": fields{"apps.holon.dev/stopped-for": "rollback"}}, "spec": fields{"replicas": int64(0)},
	})
	c.has()
	c.Now = c.Now.Add(intent.Patience)
	c.has("critical app/shop/shop/unfinished ... holon apps start shop/shop")
	c.put(state.ConfigMaps, "shop", holonv1.UpdateRecordOf("shop"), fields{"data": fields{"app": "shop", "rollback": `{"stopped": {"Deployment/db": 1}}`}})
	c.has("critical app/shop/shop/unfinished ... holon apps rollback shop/shop --data --yes")
}
