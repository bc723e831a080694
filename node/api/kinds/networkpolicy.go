package kinds

import (
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state"
	"holon/node/api/fields"
)

var networkPolicyKind = served(state.NetworkPolicies, Kind{
	Verbs:   allVerbs,
	Fields:  fields.NetworkPolicy,
	columns: []metav1.TableColumnDefinition{nameColumn, column("Pod-Selector"), column("Age")},
	row: row(func(p *networkingv1.NetworkPolicy) []any {
		return []any{p.Name, metav1.FormatLabelSelector(&p.Spec.PodSelector), age(p.CreationTimestamp)}
	}),
})
