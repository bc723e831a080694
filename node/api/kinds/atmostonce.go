package kinds

import (
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/crdt/state/valid"
)

// LeaseTerm is the term of the lease that each pod of a workload or CronJob runs under; 0: they need none.
func LeaseTerm(value map[string]any) time.Duration {
	text, there, _ := unstructured.NestedString(value, "metadata", "annotations", valid.AtMostOnceAnnotation)
	if !there {
		text, _, _ = unstructured.NestedString(value, "spec", "jobTemplate", "metadata", "annotations", valid.AtMostOnceAnnotation)
	}
	if text == "" {
		return 0
	}
	term, _ := valid.TermOf(text) // what is malformed counts as not said
	return term
}
