package api

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
)

func TestALeaseIsValidated(t *testing.T) {
	f := serve(t)
	const path = "/apis/coordination.k8s.io/v1/namespaces/default/leases"
	const body = `{"apiVersion":"coordination.k8s.io/v1","kind":"Lease","metadata":{"name":"leader","annotations":{"holon.dev/lease":"majority"}},` +
		`"spec":{"holderIdentity":"a","leaseDurationSeconds":15,"renewTime":"2026-01-01T00:00:00.000001Z"}}`
	f.do("POST", path, strings.Replace(body, `:15`, `:0`, 1)).want(t, 422, "leaseDurationSeconds")
	f.do("POST", path, strings.Replace(body, `majority`, `most`, 1)).want(t, 422, "each-side")
	if a := f.do("POST", path, body).want(t, 201, `"holderIdentity":"a"`); a.warnings != "" {
		t.Errorf("warnings: %s", a.warnings)
	}
	f.do("PUT", path+"/leader", strings.Replace(body, "00.000001Z", "02.000001Z", 1)).want(t, 200, "00:00:02.000001Z")
}

func TestOnlyTheClientsOwnConditionAsksForOneWinner(t *testing.T) {
	f := serve(t)
	const all, one = "/api/v1/namespaces/default/configmaps", "/api/v1/namespaces/default/configmaps/c"
	const merge, jsonPatch, apply = "application/merge-patch+json", "application/json-patch+json", "application/apply-patch+yaml"
	object := func(meta string) string {
		return `{"apiVersion":"v1","kind":"ConfigMap","metadata":{` + meta + `},"data":{"a":"VALUE"}}`
	}
	for i, c := range []struct {
		method, path, media, body string
		conditional               bool
	}{
		{"POST", all, typeJSON, object(`"name":"c"`), true},
		{"POST", all, typeJSON, object(`"generateName":"c"`), false},
		{"PUT", one, typeJSON, object(`"name":"c"`), false},
		{"PUT", one, typeJSON, object(`"name":"c","resourceVersion":"VERSION"`), true},
		{"PATCH", one, merge, `{"data":{"a":"VALUE"}}`, false},
		{"PATCH", one, merge, `{"metadata":{"resourceVersion":"VERSION"},"data":{"a":"VALUE"}}`, true},
		{"PATCH", one, jsonPatch, `[{"op":"test","path":"/kind","value":"ConfigMap"},{"op":"add","path":"/data/a","value":"VALUE"}]`, true},
		{"PATCH", one + "?fieldManager=m&force=true", apply, object(`"name":"c"`), false},
		{"PATCH", one + "2?fieldManager=m", apply, object(`"name":"c2"`), true},
		{"DELETE", one, typeJSON, `{"preconditions":{"resourceVersion":"VERSION"}}`, true},
		{"DELETE", one + "2", typeJSON, "", false},
	} {
		now, _ := f.cache.Get(cache.Key{Resource: state.ConfigMaps, Namespace: "default", Name: "c"})
		body := strings.NewReplacer("VALUE", fmt.Sprint(i), "VERSION", fmt.Sprint(now.RV)).Replace(c.body)
		before := len(f.backend.mutated)
		a := f.do(c.method, c.path, body, "Content-Type: "+c.media)
		if made := f.backend.mutated[before:]; len(made) != 1 || made[0].Conditional != c.conditional {
			t.Errorf("%s %s: %+v, and the answer %+v", c.method, body, made, a)
		}
	}
}

// lagging is a Backend that cannot reach everybody.
type lagging struct {
	Backend
	asked *atomic.Int32
}

func (l lagging) CatchUp(context.Context) error { l.asked.Add(1); return errors.New("behind") }
func (lagging) ReadLease(context.Context, cache.Key) (cache.Object, bool, error) {
	return cache.Object{}, false, fmt.Errorf("%w: too few", holonv1.ErrNoQuorum)
}

func TestAVersionOfAnotherNodeMakesThisOneCatchUp(t *testing.T) {
	var asked atomic.Int32
	f := serve(t, func(c *Config) { c.Backend = lagging{c.Backend, &asked} })
	const path = "/api/v1/configmaps?resourceVersion="
	for _, own := range []string{"", "0", fmt.Sprint(f.cache.RV())} {
		f.do("GET", path+own, "").want(t, 200, "")
	}
	if a := f.do("GET", path+fmt.Sprint(f.cache.RV()+1), "").want(t, 200, ""); asked.Load() != 1 || !strings.Contains(a.warnings, "may be older") {
		t.Errorf("it has caught up %d times, and warns: %s", asked.Load(), a.warnings)
	}
	f.do("GET", "/apis/coordination.k8s.io/v1/namespaces/default/leases/leader", "").want(t, 503, "too few")
}
