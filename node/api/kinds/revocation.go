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

var revocationKind = served(state.Revocations, Kind{
	Verbs: []string{"create", "get", "list", "watch"},
	Refuses: map[string]string{
		"delete": "a revocation cannot be undone; give the user a new credential",
		"update": "a revocation cannot be undone", "patch": "a revocation cannot be undone",
	},
	Make:     func() runtime.Object { return &access.Revocation{} },
	Fields:   fields.Revocation,
	Validate: on(validRevocation),
	columns:  []metav1.TableColumnDefinition{nameColumn, column("User"), column("Serial"), column("Reason"), column("Age")},
	row: row(func(r *access.Revocation) []any {
		return []any{r.Name, cmp.Or(r.Spec.User, "<none>"), cmp.Or(r.Spec.Serial, "<none>"), cmp.Or(r.Spec.Reason, "<none>"), age(r.CreationTimestamp)}
	}),
})

func validRevocation(r *access.Revocation) field.ErrorList {
	at := field.NewPath("spec")
	errs := apivalidation.ValidateObjectMeta(&r.ObjectMeta, false, apivalidation.NameIsDNSSubdomain, field.NewPath("metadata"))
	switch {
	case r.Spec.Unlisted != nil && r.Spec.Serial+r.Spec.User != "":
		errs = append(errs, field.Forbidden(at.Child("unlisted"), "cannot be combined with a serial or a user"))
	case r.Spec.Unlisted == nil && (r.Spec.Serial == "") == (r.Spec.User == ""):
		errs = append(errs, field.Invalid(at, "", "name either a serial or a user"))
	case r.Spec.User == access.AdminUser:
		errs = append(errs, field.Forbidden(at.Child("user"), "every node writes a credential of this user for its owner: revoke a serial"))
	case strings.Trim(r.Spec.Serial, "0123456789abcdef") != "" || strings.HasPrefix(r.Spec.Serial, "0"):
		errs = append(errs, field.Invalid(at.Child("serial"), r.Spec.Serial, "a serial is written in lower-case hexadecimal"))
	}
	return errs
}
