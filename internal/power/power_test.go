package power

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func stopFor(why Reason) func(*unstructured.Unstructured) (Change, error) {
	return func(o *unstructured.Unstructured) (Change, error) { return Stop(o, why), nil }
}

func TestWhatStopAndStartChange(t *testing.T) {
	const (
		had3    = `"metadata":{"annotations":{"apps.holon.dev/stopped":"3"}}`
		marked  = `"metadata":{"annotations":{"apps.holon.dev/stopped":"true"}}`
		forgets = `"metadata":{"annotations":{"apps.holon.dev/stopped":null}}`
		moving  = `"metadata":{"annotations":{"apps.holon.dev/stopped":"3","apps.holon.dev/stopped-for":"move"}}`
		service = `"labels":{"compose.holon.dev/project":"shop"}`
		nowhere = `"spec":{"template":{"spec":{"nodeSelector":{"apps.holon.dev/stopped":"true"}}}}`
	)
	toStop, toStart := stopFor(ByPerson), Start
	for _, c := range []struct {
		change             func(*unstructured.Unstructured) (Change, error)
		kind, object, want string
	}{
		{toStop, "Deployment", `"spec":{"replicas":3}`, `{` + had3 + `,"spec":{"replicas":0}}`},
		{toStop, "Deployment", had3 + `,"spec":{"replicas":0}`, "null"}, // a second stop must not forget the 3
		{toStop, "Deployment", `"metadata":{"ownerReferences":[{"kind":"Shop","name":"s","controller":true}]}`, "belongs to Shop s"},
		{toStop, "DaemonSet", `"spec":{}`, `{` + marked + `,` + nowhere + `}`},
		{toStop, "DaemonSet", nowhere, "null"},
		{toStop, "CronJob", `"status":{"active":[{}]}`, `{` + marked + `,"spec":{"suspend":true}}has a run`},
		{toStop, "CronJob", `"spec":{"suspend":true}`, "null"},
		{toStop, "Job", `"status":{"active":1}`, `"spec":{"suspend":true}`},
		{toStop, "Job", `"status":{"conditions":[{"type":"Complete","status":"True"}]}`, "null"},
		{toStop, "Pod", `"spec":{}`, "nullgoes on running"},

		{toStart, "StatefulSet", had3 + `,"spec":{"replicas":0}`, `{` + forgets + `,"spec":{"replicas":3}}`},
		{toStart, "Deployment", had3 + `,"spec":{"replicas":1}`, `{` + forgets + `,"spec":{}}`},
		{toStart, "Deployment", `"spec":{"replicas":0}`, "nullstays at 0"},
		{toStart, "Deployment", marked + `,"spec":{"replicas":0}`, "no number"},
		{toStart, "DaemonSet", marked + `,` + nowhere, `"nodeSelector":{"apps.holon.dev/stopped":null}`},
		{toStart, "CronJob", marked + `,"spec":{"suspend":true}`, `"spec":{"suspend":false}`},
		{toStart, "CronJob", `"spec":{"suspend":true}`, "null"},

		{stopFor(ForMove), "Deployment", `"spec":{"replicas":3}`, `{` + moving + `,"spec":{"replicas":0}}`},
		{stopFor(ForRestart), "Deployment", had3 + `,"spec":{"replicas":0}`, "null"}, // no node may start what a person has stopped
		{toStop, "Deployment", moving + `,"spec":{"replicas":0}`, `{"metadata":{"annotations":{"apps.holon.dev/stopped-for":null}},"spec":{}}`},

		// As 0.4.0 writes and reads them.
		{toStop, "Deployment", `"metadata":{` + service + `}`, `"compose.holon.dev/stopped":"1"`},
		{toStart, "Deployment", `"metadata":{` + service + `,"annotations":{"compose.holon.dev/stopped":"2"}},"spec":{"replicas":0}`, `"replicas":2`},
		{toStart, "Job", `"metadata":{` + service + `},"spec":{"suspend":true}`, `"suspend":false`},
	} {
		o := &unstructured.Unstructured{}
		if err := o.UnmarshalJSON(fmt.Appendf(nil, `{"kind":%q,%s}`, c.kind, c.object)); err != nil {
			t.Fatal(err)
		}
		made, err := c.change(o)
		patch, _ := json.Marshal(made.Patch)
		got := fmt.Sprint(strings.Replace(string(patch), `,"apps.holon.dev/stopped-for":null`, "", 1), made.Warning, " ", err)
		if !strings.Contains(got, c.want) || c.want == "null" && got != "null <nil>" {
			t.Errorf("%s {%s}: %s, want %s", c.kind, c.object, got, c.want)
		}
	}
}
