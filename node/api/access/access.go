// Package access says who somebody is and what he may do: certificates and tokens of the
// cluster's authority, when they end, and rights by the objects that one node shows.
package access

import (
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"

	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/api/cache"
	"holon/node/api/rbac"
	adoption "holon/node/internal/kube/defaults"
)

// granting are the kinds that say who may do what. A Namespace has the record of the adopted defaults.
var granting = [...]string{state.Roles, state.RoleBindings, state.ClusterRoles, state.ClusterRoleBindings, state.Revocations, state.Namespaces}

// Access says who may do what by what one node has. It keeps what the objects of the cache
// grant until one of them changes.
type Access struct {
	cache  *cache.Cache
	time   func() (time.Time, bool) // cluster time; false: nobody knows what time it is
	opened opened

	mu      sync.Mutex
	marks   grants // of what the rest was made of
	policy  *rbac.Policy
	revoked *revocations
}

// New judges by the objects of a cache and by cluster time. What it lets in for long
// ends in time only while somebody runs Follow.
func New(cache *cache.Cache, time func() (time.Time, bool)) *Access {
	return &Access{cache: cache, time: time, opened: opened{of: map[*openRequest]struct{}{}, more: make(chan struct{}, 1)}}
}

// current is what is granted and what is revoked now.
func (a *Access) current() (*rbac.Policy, *revocations) {
	now := a.cache.Now()
	marks := grantsOf(now)
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.policy == nil || marks != a.marks {
		a.marks, a.policy, a.revoked = marks, policyOf(now), revokedBy(now)
	}
	return a.policy, a.revoked
}

// grants tell whether anything of the granting kinds has changed.
type grants [len(granting)]cache.Mark

func grantsOf(s *cache.State) (g grants) {
	for i, resource := range granting {
		g[i] = s.Mark(resource)
	}
	return g
}

// policyOf reads what the objects of one state grant. One that cannot be read grants
// nothing.
func policyOf(s *cache.State) *rbac.Policy {
	p := &rbac.Policy{Roles: map[rbac.Name]rbac.Role{}, Bindings: map[rbac.Name][]rbac.Binding{}}
	clusterRoles := rbac.ClusterRoles{}
	for _, resource := range []string{state.Roles, state.ClusterRoles} {
		for _, o := range s.List(resource, "") {
			name, versions := rbac.Name{Namespace: o.Namespace, Name: o.Name}, readVersions(&o, func(r *rbacv1.ClusterRole) *rbacv1.ClusterRole { return r })
			p.Roles[name] = nil
			for _, r := range versions {
				p.Roles[name] = append(p.Roles[name], r.Rules)
			}
			if resource == state.ClusterRoles {
				clusterRoles[o.Name] = versions
			}
		}
	}
	p.Aggregated = clusterRoles.Aggregate(adoption.Cluster(s).Has(defaults.AggregateRoles))
	for _, resource := range []string{state.RoleBindings, state.ClusterRoleBindings} {
		for _, o := range s.List(resource, "") {
			name := rbac.Name{Namespace: o.Namespace, Name: o.Name}
			p.Bindings[name] = readVersions(&o, func(b *rbacv1.ClusterRoleBinding) rbac.Binding {
				return rbac.Binding{Ref: b.RoleRef, Subjects: b.Subjects}
			})
		}
	}
	return p
}

// readVersions reads the versions of an object; none if one of them cannot be read. The
// types of namespaces and of the whole cluster have the same fields.
func readVersions[T, V any](o *cache.Object, take func(*T) V) (all []V) {
	for _, value := range cache.VersionsOf(o) {
		var typed T
		text, err := json.Marshal(value)
		if err == nil {
			err = json.Unmarshal(text, &typed)
		}
		if err != nil {
			return nil
		}
		all = append(all, take(&typed))
	}
	return all
}

// good says in words that a credential counts no more, or not yet: by time, because what it is
// bound to is not there, or because it or somebody who has to do with it is revoked.
func (a *Access) good(u User) error {
	now, known := a.time()
	if err := u.life.judge(u, now, known); err != nil {
		return err
	}
	if b := u.bound; b != nil {
		const gone = "the token of %s ended together with its %s, or this node does not know of it yet"
		if !a.there(b.accountKey(), b.Account.UID) {
			return apierrors.NewUnauthorized(fmt.Sprintf(gone, u.named(), "ServiceAccount"))
		}
		if b.Pod != nil && !a.there(b.podKey(), b.Pod.UID) {
			return apierrors.NewUnauthorized(fmt.Sprintf(gone, u.named(), "pod "+b.Pod.Name))
		}
		if b.Secret != nil && !a.there(cache.Key{Resource: state.Secrets, Namespace: b.Namespace, Name: b.Secret.Name}, b.Secret.UID) {
			return apierrors.NewUnauthorized(fmt.Sprintf(gone, u.named(), "Secret "+b.Secret.Name))
		}
	}
	_, revoked := a.current()
	return revocationOf(revoked, u)
}

func (a *Access) there(k cache.Key, uid string) bool {
	o, ok := a.cache.Get(k)
	return ok && uid != "" && cache.UIDOf(o.Value()) == uid
}

// Allows says in words that a user may not do something.
func (a *Access) Allows(u User, ask rbac.Request) error {
	if err := a.good(u); err != nil {
		return err
	}
	if a.Grants(u.User, ask) {
		return nil
	}
	return Forbidden(u.Name, ask)
}

// Grants reports whether the roles let somebody do something, whatever credential he has.
func (a *Access) Grants(u rbac.User, ask rbac.Request) bool {
	policy, _ := a.current()
	return rbac.Basic(ask) || policy.Allows(u, ask)
}

func Forbidden(user string, ask rbac.Request) error {
	if ask.Path != "" {
		return apierrors.NewForbidden(schema.GroupResource{}, "", fmt.Errorf("User %q cannot %s path %q", user, ask.Verb, ask.Path))
	}
	resource := ask.Resource
	if ask.Subresource != "" {
		resource += "/" + ask.Subresource
	}
	where := " at the cluster scope"
	if ask.Namespace != "" {
		where = fmt.Sprintf(" in the namespace %q", ask.Namespace)
	}
	return apierrors.NewForbidden(schema.GroupResource{Group: ask.Group, Resource: ask.Resource}, ask.Name,
		fmt.Errorf("User %q cannot %s resource %q in API group %q%s", user, ask.Verb, resource, ask.Group, where))
}

// denied refuses for another reason than a missing right.
func denied(format string, args ...any) error {
	return &apierrors.StatusError{ErrStatus: metav1.Status{
		Status: metav1.StatusFailure, Code: http.StatusForbidden, Reason: metav1.StatusReasonForbidden, Message: fmt.Sprintf(format, args...),
	}}
}
