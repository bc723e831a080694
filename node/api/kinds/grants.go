package kinds

import (
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/fields"
	"holon/node/api/rbac"
)

// grantKinds say who may do what.
var grantKinds = []*Kind{
	served(state.Roles, Kind{
		Verbs: allVerbs, Fields: fields.Role,
		columns: roleColumns, row: row(func(r *rbacv1.Role) []any { return []any{r.Name, created(r.CreationTimestamp)} }),
	}),
	served(state.RoleBindings, Kind{
		Verbs: allVerbs, Fields: fields.Binding,
		columns: bindingColumns, row: row(func(b *rbacv1.RoleBinding) []any {
			return bindingRow(b.Name, b.RoleRef, b.CreationTimestamp, b.Subjects)
		}),
	}),
	served(state.ClusterRoles, Kind{
		Verbs: allVerbs, Fields: fields.ClusterRole, Validate: on(validClusterRole), Advise: adviceOn(adviseClusterRole),
		columns: roleColumns, row: row(func(r *rbacv1.ClusterRole) []any { return []any{r.Name, created(r.CreationTimestamp)} }),
	}),
	served(state.ClusterRoleBindings, Kind{
		Verbs: allVerbs, Fields: fields.Binding,
		columns: bindingColumns, row: row(func(b *rbacv1.ClusterRoleBinding) []any {
			return bindingRow(b.Name, b.RoleRef, b.CreationTimestamp, b.Subjects)
		}),
	}),
}

// validClusterRole keeps the names of the roles that are always there.
func validClusterRole(r *rbacv1.ClusterRole) field.ErrorList {
	errs := valid.ClusterRole(r)
	if _, built := rbac.BuiltIn[r.Name]; built {
		errs = append(errs, field.Forbidden(field.NewPath("metadata", "name"), "this role exists in every cluster and cannot be "+
			"changed: use another name"))
	}
	return errs
}

func adviseClusterRole(r *rbacv1.ClusterRole) []string {
	if r.AggregationRule != nil && len(r.Rules) > 0 {
		return []string{"rules: has no effect beside an aggregationRule; put them into a ClusterRole that it selects"}
	}
	return nil
}

var (
	roleColumns    = []metav1.TableColumnDefinition{nameColumn, column("Created At")}
	bindingColumns = []metav1.TableColumnDefinition{nameColumn, column("Role"), column("Age"), wide("Users"), wide("Groups"), wide("ServiceAccounts")}
)

func created(t metav1.Time) string { return t.UTC().Format("2006-01-02T15:04:05Z") }

func bindingRow(name string, ref rbacv1.RoleRef, born metav1.Time, subjects []rbacv1.Subject) []any {
	by := map[string][]string{}
	for _, s := range subjects {
		who := s.Name
		if s.Kind == rbacv1.ServiceAccountKind {
			who = s.Namespace + "/" + s.Name
		}
		by[s.Kind] = append(by[s.Kind], who)
	}
	list := func(kind string) string { return strings.Join(by[kind], ", ") }
	return []any{name, ref.Kind + "/" + ref.Name, age(born), list(rbacv1.UserKind), list(rbacv1.GroupKind), list(rbacv1.ServiceAccountKind)}
}
