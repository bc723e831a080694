package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/crdt/state/valid"
	"holon/node/api/access"
	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/internal/kube/custom"
	adoption "holon/node/internal/kube/defaults"
)

// coerce prunes and defaults a custom object that a client has sent, and says what was unknown as a strict decoder does.
func coerce(k *kinds.Kind, obj runtime.Object) (strict []string, err error) {
	v := custom.Of(k)
	if v == nil {
		return nil, nil
	}
	unknown, err := v.Coerce(obj.(*unstructured.Unstructured).Object)
	if err != nil {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("the object is not a %s: %v", k.Kind, err))
	}
	for _, path := range unknown {
		strict = append(strict, fmt.Sprintf("unknown field %q", path))
	}
	return strict, nil
}

// judgeBySchema checks a custom object or a definition in the form in which it would be stored. old is what it replaces, or nil.
func (s *Server) judgeBySchema(ctx context.Context, k *kinds.Kind, value, old map[string]any, warn *warnings) error {
	var errs field.ErrorList
	switch v := custom.Of(k); {
	case v != nil && old == nil && v.Deleting():
		return apierrors.NewForbidden(k.GroupResource(), cache.MetaString(value, "name"), errors.New("its CustomResourceDefinition is being deleted"))
	case v != nil:
		errs = v.Validate(ctx, value, old)
	case k.Key() != state.Definitions:
	case old == nil && s.config.Cache.Exceeds(state.Definitions, "", custom.DefinitionsMax-1):
		return apierrors.NewForbidden(k.GroupResource(), cache.MetaString(value, "name"),
			fmt.Errorf("a cluster has at most %d; delete those that no operator uses", custom.DefinitionsMax))
	default:
		now := s.config.Cache.Now()
		if why := adoption.LeasesOnEachSide(now, len(now.List(state.Nodes, ""))); why != "" && old == nil {
			warn.add("in a partition, the operator of this kind may lead twice, because each side grants its Lease; %s", why)
		}
		errs = custom.ValidateDefinition(ctx, value, old)
	}
	if len(errs) > 0 {
		return apierrors.NewInvalid(k.GroupKind(), cache.MetaString(value, "name"), valid.First(errs))
	}
	return nil
}

// adviseAggregation warns of the labels that add a role to the built-in ones, in a cluster that has not adopted that.
func (s *Server) adviseAggregation(obj runtime.Object, warn *warnings) {
	role, is := obj.(*rbacv1.ClusterRole)
	if !is || adoption.Cluster(s.config.Cache.Now()).Has(defaults.AggregateRoles) {
		return
	}
	for _, name := range []string{"admin", "edit", "view"} {
		if label := rbacv1.GroupName + "/aggregate-to-" + name; role.Labels[label] == "true" {
			warn.add("the label %s adds nothing to the role %s until you run 'holon defaults adopt %s'", label, name, defaults.AggregateRoles)
		}
	}
}

// advisePreemption warns of a PriorityClass that would preempt, in a cluster that has not adopted that.
func (s *Server) advisePreemption(obj runtime.Object, warn *warnings) {
	class, is := obj.(*schedulingv1.PriorityClass)
	if is && kinds.Deref(class.PreemptionPolicy) == corev1.PreemptLowerPriority && !adoption.Cluster(s.config.Cache.Now()).Has(defaults.Preemption) {
		warn.add("pods of higher priority are placed first, but do not stop running ones until you run 'holon defaults adopt %s'", defaults.Preemption)
	}
}

// awaitKind reads a request again after asking the other nodes, if it may be about a kind that was just defined through one of them.
func (s *Server) awaitKind(r *http.Request, u access.User, about *intent) *intent {
	gv, rest := splitPath(r.URL.Path)
	if about.target != nil || about.refused != nil || !strings.Contains(gv.Group, ".") || state.BuiltinGroup(gv.Group) || isAbsent(gv.Group) {
		return about
	}
	for k := range about.kinds.All() {
		if k.GroupVersion() == gv && (len(rest) == 0 || k.Custom == nil) {
			return about
		}
	}
	if s.short.take(u) != nil {
		return about
	}
	defer s.short.release(u)
	s.hearOthers(r.Context())
	return intentOf(r, kinds.In(s.config.Cache.Now()))
}

// hearOthers fetches what the members in reach have, before a client is told that something is missing.
func (s *Server) hearOthers(ctx context.Context) {
	if agreer, ok := s.config.Backend.(Agreer); ok {
		_ = agreer.CatchUp(ctx) // or the answer is by what is here, as any other is
	}
}
