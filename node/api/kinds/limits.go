package kinds

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	nodev1 "k8s.io/api/node/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state"
	"holon/node/api/fields"
)

// podRuleKinds say what pods may be, or could be.
var podRuleKinds = []*Kind{
	served(state.Quotas, Kind{
		Verbs: allVerbs, Fields: fields.ResourceQuota,
		columns: []metav1.TableColumnDefinition{nameColumn, column("Request"), column("Limit"), column("Age")}, row: row(quotaRow),
	}),
	served(state.LimitRanges, Kind{
		Verbs: allVerbs, Fields: fields.LimitRange,
		columns: []metav1.TableColumnDefinition{nameColumn, column("Age")},
		row:     row(func(r *corev1.LimitRange) []any { return []any{r.Name, age(r.CreationTimestamp)} }),
	}),
	served(state.RuntimeClasses, Kind{
		Verbs: allVerbs, Fields: fields.RuntimeClass,
		AdviseCreate: "the handler is the name of an OCI runtime in Podman's containers.conf; it runs a pod's containers, but not its sandbox",
		columns:      []metav1.TableColumnDefinition{nameColumn, column("Handler"), column("Age")},
		row:          row(func(c *nodev1.RuntimeClass) []any { return []any{c.Name, c.Handler, age(c.CreationTimestamp)} }),
	}),
	served(state.PodTemplates, Kind{
		Verbs: allVerbs, Fields: fields.PodTemplate,
		columns: []metav1.TableColumnDefinition{nameColumn, column("Containers"), column("Images"), column("Pod Labels")}, row: row(podTemplateRow),
	}),
}

func quotaRow(q *corev1.ResourceQuota) []any {
	var requests, limits []string
	for _, name := range slices.Sorted(maps.Keys(q.Status.Hard)) {
		used, hard, column := q.Status.Used[name], q.Status.Hard[name], &requests
		if strings.HasPrefix(string(name), "limits.") {
			column = &limits
		}
		*column = append(*column, fmt.Sprintf("%s: %s/%s", name, used.String(), hard.String()))
	}
	return []any{q.Name, strings.Join(requests, ", "), strings.Join(limits, ", "), age(q.CreationTimestamp)}
}

func podTemplateRow(t *corev1.PodTemplate) []any {
	var names, images []string
	for _, c := range t.Template.Spec.Containers {
		names, images = append(names, c.Name), append(images, c.Image)
	}
	return []any{t.Name, strings.Join(names, ","), strings.Join(images, ","), metav1.FormatLabelSelector(&metav1.LabelSelector{MatchLabels: t.Template.Labels})}
}
