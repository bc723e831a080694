package audit

import (
	"strings"
	"testing"

	"holon/node/api/holonv1"
)

func TestARowSaysWhoDidWhatAndHowItEnded(t *testing.T) {
	for want, e := range map[string]holonv1.AuditEntry{
		"alice | patch | shop | deployments.apps/web/scale | spec.replicas": {
			User: "alice", Verb: "patch", Namespace: "shop", Resource: "deployments.apps", Name: "web", Subresource: "scale", Code: 200, Changed: []string{"spec.replicas"},
		},
		"admin as bob | delete | - | namespaces/shop | refused: 403 Forbidden":  {User: "bob", By: "admin", Verb: "delete", Resource: "namespaces", Name: "shop", Code: 403},
		"unknown at 192.0.2.7 | list | - | secrets | refused: 401 Unauthorized": {Source: "192.0.2.7", Verb: "list", Resource: "secrets", Code: 401},
		"ci | create | shop | pods/a | done; not baseline; 3 requests before it are not recorded": {
			User: "ci", Verb: "create", Namespace: "shop", Resource: "pods", Name: "a", Code: 201, Notes: []string{"not baseline"}, Missed: 3,
		},
	} {
		if got := strings.Join(rowOf(&e)[1:], " | "); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}
