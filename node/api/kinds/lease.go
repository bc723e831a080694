package kinds

import (
	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state"
	"holon/node/api/fields"
)

// leaseDefinition is added to the static table as any kind that is defined at run time would be. The core has
// the same row, because it has to merge Leases.
var leaseDefinition = Definition{
	Kind:    *state.Builtin().Look(state.Leases),
	Fields:  fields.Lease,
	Columns: leaseColumns, Row: row(leaseRow),
	before: state.Claims,
}

var leaseColumns = []metav1.TableColumnDefinition{nameColumn, column("Holder"), column("Age")}

func leaseRow(l *coordinationv1.Lease) []any {
	return []any{l.Name, Deref(l.Spec.HolderIdentity), age(l.CreationTimestamp)}
}
