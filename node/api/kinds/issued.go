package kinds

import (
	"cmp"
	"strings"

	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"holon/crdt/state"
	"holon/node/api/access"
	"holon/node/api/fields"
)

var issuedKind = served(state.IssuedCredentials, Kind{
	Verbs: readVerbs,
	Refuses: map[string]string{
		"create": "nodes list the credentials that they issue; make one with 'holon kubeconfig --user'",
		"delete": "that would not end the credential; use 'holon credential revoke'",
	},
	Make:   func() runtime.Object { return &access.IssuedCredential{} },
	Fields: fields.IssuedCredential,
	Validate: on(func(c *access.IssuedCredential) field.ErrorList {
		return apivalidation.ValidateObjectMeta(&c.ObjectMeta, false, apivalidation.NameIsDNSSubdomain, field.NewPath("metadata"))
	}),
	columns: []metav1.TableColumnDefinition{nameColumn, column("User"), column("Node"), column("Expires"), column("Age"), wide("Groups")},
	row: row(func(c *access.IssuedCredential) []any {
		return []any{c.Name, c.Spec.User, c.Spec.Node, cmp.Or(c.Spec.Expires, "never"), age(c.CreationTimestamp), cmp.Or(strings.Join(c.Spec.Groups, ","), "<none>")}
	}),
})
