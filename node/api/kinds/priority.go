package kinds

import (
	"cmp"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"holon/crdt/state"
)

var priorityColumns = []metav1.TableColumnDefinition{
	nameColumn, column("Value"), column("Global-Default"), column("Age"), column("PreemptionPolicy"),
}

func priorityRow(c *schedulingv1.PriorityClass) []any {
	return []any{c.Name, int64(c.Value), c.GlobalDefault, age(c.CreationTimestamp), string(cmp.Or(Deref(c.PreemptionPolicy), corev1.PreemptLowerPriority))}
}

// AdvisePriority names a class that is not here. It may be on its way from another
// node, so the object is taken.
func AdvisePriority(obj runtime.Object, here func(class string) bool) []string {
	name := ""
	if spec := podSpecOf(obj); spec != nil {
		name = spec.PriorityClassName
	}
	if _, system := state.SystemPriority(name); name == "" || system {
		return nil
	}
	if here(name) {
		return nil
	}
	return []string{fmt.Sprintf("no PriorityClass with name %s was found on this node: its pods have the lowest priority until there is one",
		name)}
}
