package api

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/access"
	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/api/rbac"
	"holon/node/network"
)

// reserve refuses a write that takes more than there is. Old is what obj replaces, if anything. The caller releases once the write is shown.
func (s *Server) reserve(ctx context.Context, t *target, obj, old runtime.Object) (release func(), err error) {
	counted, err := s.quotas.Reserve(t.kind.Key(), t.namespace, obj, old)
	if err != nil {
		return nil, apierrors.NewForbidden(t.kind.GroupResource(), obj.(metav1.Object).GetName(), err)
	}
	addressed, err := s.reserveAddresses(ctx, t, obj, old)
	if err != nil {
		counted()
		return nil, err
	}
	return func() {
		addressed()
		counted()
		if t.kind.Key() == state.Quotas { // so that its writer reads a status that fits
			_ = s.quotas.Show() // Follow tries again, and logs
		}
	}, nil
}

// reserveAddresses refuses a Service that asks for an address or a node port which it cannot get, in Kubernetes' words.
// Of two requests to this node only one succeeds. Between nodes, node/core/allot settles it afterwards.
func (s *Server) reserveAddresses(ctx context.Context, t *target, obj, old runtime.Object) (release func(), err error) {
	service, is := obj.(*corev1.Service)
	if !is {
		return func() {}, nil
	}
	was, _ := old.(*corev1.Service)
	asked := requestedBy(service, was)
	if len(asked) == 0 {
		return func() {}, nil
	}
	s.reserving.Lock()
	holders := holdersOf(s.config.Cache.Now(), cache.Key{Resource: state.Services, Namespace: t.namespace, Name: service.Name})
	var errs field.ErrorList
	for _, w := range asked {
		why := offLimits(s.config.ServiceRange, w)
		if holder, taken := holders[w.value]; taken {
			why = w.taken + s.holderWords(ctx, holder)
		}
		if why != "" {
			errs = append(errs, field.Invalid(w.at, w.value, why+"; choose another, or leave it out"))
		}
	}
	if len(errs) > 0 {
		s.reserving.Unlock()
		return nil, apierrors.NewInvalid(t.kind.GroupKind(), service.Name, valid.First(errs))
	}
	return s.reserving.Unlock, nil
}

// requested is an address (a string) or a node port (an int32) that a Service names.
type requested struct {
	value any
	at    *field.Path
	taken string // what to say if another has it
}

// requestedBy leaves out what the Service named before, so that one which lost a port in a partition can still be edited.
func requestedBy(service, was *corev1.Service) (asked []requested) {
	spec := field.NewPath("spec")
	if ip := service.Spec.ClusterIP; ip != "" && ip != corev1.ClusterIPNone {
		asked = append(asked, requested{ip, spec.Child("clusterIP"), "provided IP is already allocated"})
	}
	for i, port := range service.Spec.Ports {
		if port.NodePort != 0 {
			asked = append(asked, requested{port.NodePort, spec.Child("ports").Index(i).Child("nodePort"), "provided port is already allocated"})
		}
	}
	if was != nil {
		for _, had := range requestedBy(was, nil) {
			asked = slices.DeleteFunc(asked, func(w requested) bool { return w.value == had.value })
		}
	}
	return asked
}

// offLimits says why no Service can have an address; empty if one can, or if it is a port that is requested.
func offLimits(within netip.Prefix, w requested) string {
	text, _ := w.value.(string)
	switch ip, err := netip.ParseAddr(text); {
	case err != nil || !within.IsValid():
	case !within.Contains(ip):
		return "provided IP is not in the valid range " + within.String()
	case network.Taken(within, ip):
		return w.taken + " to the cluster's API or DNS"
	}
	return ""
}

// holdersOf says which Service, other than one, shows each address and node port.
func holdersOf(now *cache.State, but cache.Key) map[any]cache.Key {
	holders := map[any]cache.Key{}
	for _, o := range now.List(state.Services, "") {
		var service corev1.Service
		if o.Key == but || kinds.IntoGo(o.Value(), &service) != nil {
			continue
		}
		if service.Spec.Type == corev1.ServiceTypeClusterIP { // a merge may have left it node ports, which it does not hold
			service.Spec.Ports = nil
		}
		for _, w := range requestedBy(&service, nil) {
			holders[w.value] = o.Key
		}
	}
	return holders
}

// holderWords names a Service only to those who may see it.
func (s *Server) holderWords(ctx context.Context, holder cache.Key) string {
	if s.access.Allows(access.UserOf(ctx), rbac.Request{Verb: "get", Resource: state.Services, Namespace: holder.Namespace, Name: holder.Name}) != nil {
		return ""
	}
	return fmt.Sprintf(" to the Service %s/%s", holder.Namespace, holder.Name)
}

// warnPending tells whoever has written a Service what it has not got outside the cluster. That is no reason to refuse it: an
// administrator may add the address later.
func warnPending(stored cache.Object, warn *warnings) {
	var service corev1.Service
	if stored.Resource != state.Services || kinds.IntoGo(stored.Value(), &service) != nil {
		return
	}
	for _, text := range kinds.Pending(&service) {
		warn.add("service %s: %s", service.Name, text)
	}
}
