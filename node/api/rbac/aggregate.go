package rbac

import (
	"maps"
	"slices"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

const aggregateTo = rbacv1.GroupName + "/aggregate-to-"

// ClusterRoles are the stored ones by name, each with its versions.
type ClusterRoles map[string][]*rbacv1.ClusterRole

// builtInParts are the built-in roles as Kubernetes puts them together.
var builtInParts = func() ClusterRoles {
	parts, next := ClusterRoles{}, map[string]string{"view": "edit", "edit": "admin"}
	for name, rules := range map[string][]rbacv1.PolicyRule{"view": viewed, "edit": edited, "admin": administered} {
		mark := map[string]string{aggregateTo + name: "true"}
		whole := &rbacv1.ClusterRole{AggregationRule: &rbacv1.AggregationRule{ClusterRoleSelectors: []metav1.LabelSelector{{MatchLabels: mark}}}}
		if next[name] != "" {
			whole.Labels = map[string]string{aggregateTo + next[name]: "true"}
		}
		parts[name] = []*rbacv1.ClusterRole{whole}
		parts["\x00"+name] = []*rbacv1.ClusterRole{{ObjectMeta: metav1.ObjectMeta{Labels: mark}, Rules: rules}} // no stored one has such a name
	}
	return parts
}()

// Aggregate gives the rules of the roles that have an aggregationRule. extend does so for view, edit and admin, too.
func (all ClusterRoles) Aggregate(extend bool) map[string]Role {
	all = maps.Collect(maps.All(all))
	maps.Copy(all, builtInParts)
	aggregated := map[string]Role{}
	for name, versions := range all {
		if builtInParts[name] != nil && !extend || !slices.ContainsFunc(versions, func(r *rbacv1.ClusterRole) bool { return r.AggregationRule != nil }) {
			continue
		}
		for _, r := range versions {
			aggregated[name] = append(aggregated[name], all.rulesOf(r, map[string]bool{name: true}))
		}
	}
	return aggregated
}

// rulesOf follows the selectors of one version. A role with a conflict adds only the rules that all its versions have, and only if all
// are selected. seen are the roles that count already.
func (all ClusterRoles) rulesOf(r *rbacv1.ClusterRole, seen map[string]bool) (rules []rbacv1.PolicyRule) {
	if r.AggregationRule == nil {
		return r.Rules
	}
	unselected := func(other *rbacv1.ClusterRole) bool {
		return !slices.ContainsFunc(r.AggregationRule.ClusterRoleSelectors, func(s metav1.LabelSelector) bool {
			selector, err := metav1.LabelSelectorAsSelector(&s)
			return err == nil && selector.Matches(labels.Set(other.Labels))
		})
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		versions := all[name]
		if seen[name] || len(versions) == 0 || slices.ContainsFunc(versions, unselected) {
			continue
		}
		seen[name] = true
		for _, rule := range all.rulesOf(versions[0], seen) {
			lacks := func(other *rbacv1.ClusterRole) bool {
				return other.AggregationRule != nil || !covers(other.Rules, rule)
			}
			if !slices.ContainsFunc(versions[1:], lacks) {
				rules = append(rules, rule)
			}
		}
	}
	return rules
}
