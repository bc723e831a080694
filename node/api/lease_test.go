package api

import (
	"strings"
	"testing"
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
