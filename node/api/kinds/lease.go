package kinds

import (
	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state"
	"holon/node/api/fields"
)

// notExclusive is said to whoever makes a lease, and not with each renewal.
const notExclusive = "a Lease does not exclude clients on the other side of a partition: each side grants it, and for a " +
	"moment two nodes may"

// leaseDefinition is added to the static table as any kind that is defined at run time would be. The core has
// the same row, because it has to merge Leases.
var leaseDefinition = Definition{
	Kind:   *state.Builtin().Look(state.Leases),
	Fields: fields.Lease, AdviseCreate: notExclusive,
	Columns: leaseColumns, Row: row(leaseRow),
	before: state.Claims,
}

var leaseColumns = []metav1.TableColumnDefinition{nameColumn, column("Holder"), column("Age")}

func leaseRow(l *coordinationv1.Lease) []any {
	return []any{l.Name, Deref(l.Spec.HolderIdentity), age(l.CreationTimestamp)}
}
