package api

import (
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/cache"
	"holon/node/api/kinds"
)

// isOwnClass tells the StorageClasses that every cluster has.
func isOwnClass(o cache.Object) bool {
	return o.Resource == state.StorageClasses && (o.Name == valid.LocalClass || o.Name == valid.ReplicatedClass) && o.Token == 0
}

// isReadOnly tells the objects that nobody stores, of kinds of which there are stored ones, too.
func isReadOnly(o cache.Object) bool {
	return isOwnClass(o) || kinds.OfDeployment(o) || kinds.OfClaim(o) || kinds.ServiceOf(o) != ""
}

// refuseDerived answers who would change what isReadOnly.
func (s *Server) refuseDerived(t *target, o cache.Object, verb string) error {
	if isOwnClass(o) && o.Name == valid.ReplicatedClass {
		return notAllowed(t, verb, kinds.ReplicatedClassIsOwn)
	}
	if isOwnClass(o) {
		return notAllowed(t, verb, kinds.LocalClassIsOwn)
	}
	if _, system := state.SystemPriority(o.Name); system && o.Resource == state.PriorityClasses {
		return apierrors.NewForbidden(t.kind.GroupResource(), o.Name, errors.New("this is a system priority class, which every cluster has"))
	}
	if kinds.OfClaim(o) {
		return notAllowed(t, verb, kinds.VolumeIsOwn)
	}
	if kinds.ServiceOf(o) != "" {
		return notAllowed(t, verb, s.whyBehind(o))
	}
	name := kinds.DeploymentOf(o)
	if name == "" {
		return nil
	}
	if _, there := s.config.Cache.Get(cache.Key{Resource: state.Deployments, Namespace: o.Namespace, Name: name}); !there {
		return apierrors.NewNotFound(t.kind.GroupResource(), o.Name) // it goes with it
	}
	return notAllowed(t, verb, fmt.Sprintf("holon derives this ReplicaSet from the Deployment %s; %s that", name, verb))
}

// whyBehind says from what Endpoints or an EndpointSlice are derived.
func (s *Server) whyBehind(o cache.Object) string {
	switch service := kinds.ServiceOf(o); {
	case hasSelector(s.config.Cache, o.Namespace, service):
		return fmt.Sprintf("the Service %s has a selector, so holon derives this from the pods that match; only a Service without a selector uses "+
			"Endpoints and EndpointSlices that you write", service)
	case service == state.APIService && o.Namespace == metav1.NamespaceDefault:
		return "holon lists the API addresses of the nodes in reach there"
	default:
		return fmt.Sprintf("this EndpointSlice mirrors the Endpoints %s; change those instead", service)
	}
}

// hasSelector reports whether there is a Service that sends connections to pods.
func hasSelector(c *cache.Cache, namespace, name string) bool {
	o, _ := c.Get(cache.Key{Resource: state.Services, Namespace: namespace, Name: name})
	selector, _, _ := unstructured.NestedMap(o.Value(), "spec", "selector")
	return len(selector) > 0
}

// adviseSlice warns about an EndpointSlice whose Service has a selector, and so does not use it.
func adviseSlice(c *cache.Cache, obj runtime.Object) []string {
	return kinds.AdviseSlice(obj, func(namespace, name string) bool { return hasSelector(c, namespace, name) })
}
