package rbac

import (
	"slices"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestRolesAggregate(t *testing.T) {
	part := func(label string, resources ...string) *rbacv1.ClusterRole {
		r := &rbacv1.ClusterRole{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{label: "true"}}}
		for _, resource := range resources {
			r.Rules = append(r.Rules, rbacv1.PolicyRule{Verbs: []string{"get"}, APIGroups: []string{"example.com"}, Resources: []string{resource}})
		}
		return r
	}
	whole := func(label, selects string) *rbacv1.ClusterRole {
		r := part(label, "overwritten")
		r.AggregationRule = &rbacv1.AggregationRule{ClusterRoleSelectors: []metav1.LabelSelector{{MatchLabels: map[string]string{selects: "true"}}}}
		return r
	}
	stored := ClusterRoles{
		"viewer":     {part(aggregateTo+"view", "seen")},
		"editor":     {part(aggregateTo+"edit", "edited")},
		"ring-a":     {whole("to-b", "to-a")},
		"ring-b":     {whole("to-a", "to-b")},
		"plain":      {part("to-b", "plain")},
		"contested":  {part("to-b", "agreed", "disputed"), part("to-b", "agreed")},
		"relabelled": {part("to-b", "withdrawn"), part("other", "withdrawn")},
	}
	for name, want := range map[string][]string{
		"view": {"seen"}, "edit": {"edited", "seen"}, "admin": {"edited", "seen"}, "ring-a": {"agreed", "plain"}, "ring-b": {"agreed", "plain"},
	} {
		var got []string
		for _, rule := range stored.Aggregate(true)[name][0] {
			if slices.Contains(rule.APIGroups, "example.com") {
				got = append(got, rule.Resources...)
			}
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("%s grants %q, want %q", name, got, want)
		}
	}
	for _, rule := range BuiltIn["admin"] {
		if !covers(stored.Aggregate(true)["admin"][0], rule) {
			t.Errorf("admin has lost %v", rule)
		}
	}
	if role, extended := stored.Aggregate(false)["view"]; extended {
		t.Errorf("a cluster that has not adopted it extends view: %v", role)
	}
}
