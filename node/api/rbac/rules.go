package rbac

import (
	"slices"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
)

func ruled(rules []rbacv1.PolicyRule, r Request) bool {
	return slices.ContainsFunc(rules, func(rule rbacv1.PolicyRule) bool { return allows(&rule, r) })
}

func allows(rule *rbacv1.PolicyRule, r Request) bool {
	if !has(rule.Verbs, r.Verb) {
		return false
	}
	if r.Path != "" {
		return slices.ContainsFunc(rule.NonResourceURLs, func(pattern string) bool { return pathMatches(pattern, r.Path) })
	}
	return has(rule.APIGroups, r.Group) && resourceMatches(rule.Resources, r.Resource, r.Subresource) &&
		(len(rule.ResourceNames) == 0 || slices.Contains(rule.ResourceNames, r.Name))
}

// has reports whether a list names a thing, or everything.
func has(list []string, thing string) bool {
	return slices.Contains(list, "*") || slices.Contains(list, thing)
}

// resourceMatches: "*" is everything, "pods" no subresource, "*/scale" one of any resource.
func resourceMatches(list []string, resource, sub string) bool {
	if sub == "" {
		return has(list, resource)
	}
	return has(list, resource+"/"+sub) || slices.Contains(list, "*/"+sub)
}

// pathMatches: a star stands at the end only.
func pathMatches(pattern, path string) bool {
	prefix := strings.TrimRight(pattern, "*")
	return pattern == path || prefix != pattern && strings.HasPrefix(path, prefix)
}

// covers reports whether rules allow all that one rule does. Each combination that the
// rule spells is looked for by itself.
func covers(rules []rbacv1.PolicyRule, rule rbacv1.PolicyRule) bool {
	for _, verb := range rule.Verbs {
		for _, path := range rule.NonResourceURLs {
			if !slices.ContainsFunc(rules, func(own rbacv1.PolicyRule) bool {
				return has(own.Verbs, verb) && slices.ContainsFunc(own.NonResourceURLs, func(p string) bool { return pathMatches(p, path) })
			}) {
				return false
			}
		}
		for _, group := range rule.APIGroups {
			for _, resource := range rule.Resources {
				if !coversResource(rules, verb, group, resource, rule.ResourceNames) {
					return false
				}
			}
		}
	}
	return true
}

func coversResource(rules []rbacv1.PolicyRule, verb, group, resource string, names []string) bool {
	_, sub, isSub := strings.Cut(resource, "/")
	var named []string
	for _, own := range rules {
		if has(own.Verbs, verb) && has(own.APIGroups, group) && (has(own.Resources, resource) || isSub && slices.Contains(own.Resources, "*/"+sub)) {
			if len(own.ResourceNames) == 0 {
				return true
			}
			named = append(named, own.ResourceNames...)
		}
	}
	return len(names) > 0 && !slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(named, name) })
}
