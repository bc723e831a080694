package access

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/rbac"
)

// BuiltInRoles are the ClusterRoles that are always there, as objects.
func BuiltInRoles() ([]cache.Object, error) {
	var all []cache.Object
	roles := maps.Clone(rbac.BuiltIn)
	maps.Copy(roles, rbac.System)
	for _, name := range slices.Sorted(maps.Keys(roles)) {
		key := cache.Key{Resource: state.ClusterRoles, Name: name}
		value, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&rbacv1.ClusterRole{
			TypeMeta:   metav1.TypeMeta{APIVersion: rbacv1.SchemeGroupVersion.String(), Kind: "ClusterRole"},
			ObjectMeta: metav1.ObjectMeta{Name: name, UID: types.UID(state.DerivedUID("clusterrole", name).String())},
			Rules:      roles[name],
		})
		if err != nil {
			return nil, err
		}
		all = append(all, cache.Object{Key: key, Source: cache.Decoded(value)})
	}
	return all, nil
}

// IsSystemRole tells a role of rbac.System from one that somebody stored under its name.
func IsSystemRole(o cache.Object) bool {
	return o.Resource == state.ClusterRoles && o.Token == 0 && rbac.System[o.Name] != nil
}

// WithAggregatedRules is a ClusterRole with the rules that it gets from others.
func (a *Access) WithAggregatedRules(o cache.Object) (cache.Object, error) {
	policy, _ := a.current()
	role := policy.Aggregated[o.Name]
	if len(role) == 0 {
		return o, nil
	}
	whole, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&rbacv1.ClusterRole{Rules: role[0]})
	value := maps.Clone(o.Value())
	value["rules"], o.Source = whole["rules"], cache.Decoded(value)
	return o, err
}

// MayGrant refuses to whoever writes a role or a binding what he does not have himself,
// unless he may escalate, or bind that role (as Kubernetes).
func (a *Access) MayGrant(u User, of schema.GroupResource, key cache.Key, obj runtime.Object) error {
	if source, is := obj.(*state.GitSource); is {
		return a.mayFollow(u, key.Namespace, &source.Spec)
	}
	if release, is := obj.(*state.Release); is {
		return a.mayRelease(u, &release.Spec)
	}
	if of.Group != rbacv1.GroupName {
		return nil
	}
	policy, _ := a.current()
	ask := rbac.Request{Verb: "escalate", Group: of.Group, Resource: of.Resource, Namespace: key.Namespace, Name: key.Name}
	var role rbac.Role
	switch o := obj.(type) {
	case *rbacv1.Role:
		role = rbac.Role{o.Rules}
	case *rbacv1.ClusterRole:
		if role = (rbac.Role{o.Rules}); o.AggregationRule != nil { // it may come to grant anything
			role = rbac.Role{rbac.BuiltIn["cluster-admin"]}
		}
	case *rbacv1.RoleBinding:
		role, ask = policy.Find(key.Namespace, o.RoleRef), binding(key.Namespace, o.RoleRef)
	case *rbacv1.ClusterRoleBinding:
		role, ask = policy.Find("", o.RoleRef), binding("", o.RoleRef)
	}
	if policy.Allows(u.User, ask) {
		return nil
	}
	if missing := policy.Missing(u.User, key.Namespace, slices.Concat(role...)); len(missing) > 0 {
		return forbiddenGrant(of, key.Name, u.Name, missing)
	}
	if ask.Verb == "bind" && role == nil {
		return Forbidden(u.Name, ask) // what the role will say one day, nobody knows
	}
	return nil
}

// binding is the right to bind a role in a namespace, whatever the role says.
func binding(namespace string, ref rbacv1.RoleRef) rbac.Request {
	return rbac.Request{Verb: "bind", Group: rbacv1.GroupName, Resource: strings.ToLower(ref.Kind) + "s", Namespace: namespace, Name: ref.Name}
}

// MayChange is MayGrant for an update. One that only changes finalizers and owners grants nothing.
func (a *Access) MayChange(u User, of schema.GroupResource, key cache.Key, obj, old runtime.Object) error {
	bare := func(o runtime.Object) runtime.Object {
		o = o.DeepCopyObject()
		m := o.(metav1.Object)
		m.SetFinalizers(nil)
		m.SetOwnerReferences(nil)
		m.SetManagedFields(nil)
		m.SetResourceVersion("")
		return o
	}
	if !changesGitSource(obj, old) && (of.Group != rbacv1.GroupName || equality.Semantic.DeepEqual(bare(obj), bare(old))) {
		return nil
	}
	return a.MayGrant(u, of, key, obj)
}

func forbiddenGrant(of schema.GroupResource, name, user string, missing []rbacv1.PolicyRule) error {
	words := make([]string, 0, len(missing))
	for _, rule := range missing {
		words = append(words, fmt.Sprintf("%v of %v in %v%v", rule.Verbs, rule.Resources, rule.APIGroups, rule.NonResourceURLs))
	}
	return apierrors.NewForbidden(of, name, fmt.Errorf("user %q is attempting to grant RBAC permissions not currently held: %s", user, strings.Join(words, "; ")))
}
