package api

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
	"holon/node/internal/kube/audit"
	"holon/node/internal/kube/route"
)

func (s *Server) delete(w http.ResponseWriter, r *http.Request, t *target) error {
	opts, err := deleteOptionsOf(w, r)
	if err != nil {
		return err
	}
	o, err := s.find(r.Context(), t)
	if err != nil {
		return err
	}
	gone, err := s.deleteObject(r.Context(), t, o, opts, warningsTo(w))
	if err != nil {
		return err
	}
	if gone.Source != nil {
		return s.respond(w, r, http.StatusOK, t.kind, gone)
	}
	status := route.Success()
	status.Details = &metav1.StatusDetails{Name: t.name, Group: t.kind.Group, Kind: t.kind.Plural, UID: types.UID(cache.UIDOf(o.Value()))}
	writeObject(w, r, http.StatusOK, &status)
	return nil
}

// refuseDelete answers who would delete what is read only here. Of what is not there that is
// no news: who wants it gone has what he wants, as with --ignore-not-found.
func (s *Server) refuseDelete(w http.ResponseWriter, r *http.Request, t *target) error {
	if _, err := s.look(w, r, t); apierrors.IsNotFound(err) {
		return err
	}
	return notAllowed(t, "delete", t.kind.Refuses["delete"])
}

// deleteOptionsOf reads the options from the body and the query; the query wins.
func deleteOptionsOf(w http.ResponseWriter, r *http.Request) (*metav1.DeleteOptions, error) {
	opts := &metav1.DeleteOptions{}
	body, err := route.ReadBody(w, r)
	if err != nil {
		return nil, err
	}
	if len(body) > 0 {
		if err := decodeDeleteOptions(r, body, opts); err != nil {
			return nil, err
		}
	}
	query := r.URL.Query()
	if text := query.Get("gracePeriodSeconds"); text != "" {
		seconds, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return nil, apierrors.NewBadRequest(fmt.Sprintf("gracePeriodSeconds %q is not a number", text))
		}
		opts.GracePeriodSeconds = &seconds
	}
	if text := query.Get("propagationPolicy"); text != "" {
		policy := metav1.DeletionPropagation(text)
		opts.PropagationPolicy = &policy
	}
	orphan := opts.OrphanDependents //nolint:staticcheck // how it was said once, and is by some clients
	if _, said := query["orphanDependents"]; said {
		value := route.IsTrue(r, "orphanDependents")
		orphan = &value
	}
	if orphan != nil && opts.PropagationPolicy == nil {
		policy := metav1.DeletePropagationBackground
		if *orphan {
			policy = metav1.DeletePropagationOrphan
		}
		opts.PropagationPolicy = &policy
	}
	opts.DryRun = append(opts.DryRun, query["dryRun"]...)
	if _, err := dryRunOf(opts.DryRun); err != nil {
		return nil, err
	}
	if p := opts.PropagationPolicy; p != nil {
		switch *p {
		case metav1.DeletePropagationBackground, metav1.DeletePropagationForeground, metav1.DeletePropagationOrphan:
		default:
			return nil, apierrors.NewBadRequest(fmt.Sprintf("propagationPolicy %q is none of Background, Foreground, Orphan", *p))
		}
	}
	return opts, nil
}

// decodeDeleteOptions takes DeleteOptions under any of the groups that clients name.
func decodeDeleteOptions(r *http.Request, body []byte, opts *metav1.DeleteOptions) error {
	media, err := mediaType(r)
	if err != nil {
		return err
	}
	switch media {
	case typeProtobuf:
		_, _, err = decoders[typeProtobuf].Decode(body, nil, opts)
	case typeJSON, typeYAML:
		err = yaml.Unmarshal(body, opts)
	default:
		return unsupportedMedia(media, typeJSON, typeYAML, typeProtobuf)
	}
	if err != nil {
		return apierrors.NewBadRequest("the body cannot be read as DeleteOptions: " + err.Error())
	}
	return nil
}

// deleteObject deletes what o is. A Pod is answered as it is while it stops, and what
// finalizers hold as it is now; other objects are gone at once and the result is empty.
func (s *Server) deleteObject(
	ctx context.Context, t *target, o cache.Object, opts *metav1.DeleteOptions, warn *warnings,
) (cache.Object, error) {
	if p := opts.Preconditions; p != nil {
		uid, version := kinds.Deref(p.UID), kinds.Deref(p.ResourceVersion)
		if err := s.sameObject(t, o, uid, version); err != nil {
			return cache.Object{}, err
		}
	}
	if err := s.refuseDerived(t, o, "delete"); err != nil && kinds.ServiceOf(o) == "" {
		return cache.Object{}, err
	}
	if err := s.admitDelete(ctx, t, o, opts, warn); err != nil {
		return cache.Object{}, err
	}
	warnDelete(t, o, opts, warn)
	result := cache.Object{}
	if t.kind.Key() == state.Pods {
		result = stopping(o)
	}
	if len(opts.DryRun) > 0 {
		return result, nil
	}
	var held cache.Object
	var err error
	switch {
	case t.kind.Key() == state.Namespaces:
		held, err = s.deleteNamespace(ctx, t, o)
	case o.IsGiven():
		err = s.config.Cache.Apply(nil, []cache.Key{o.Key}) // and another one takes its place
	case kinds.ServiceOf(o) != "":
		warn.add("it is made again at once: %s", s.whyBehind(o))
		err = s.config.Cache.Renew(o.Key)
	case kinds.DerivedPod(o):
		err = route.ErrorFor(s.config.Backend.DeletePod(ctx, o.Namespace, o.Name), t.kind.GroupResource(), o.Name)
	default:
		m := holonv1.Mutation{Key: o.Key, UID: cache.UIDOf(o.Value()), Old: o.Value(), Cascade: state.Cascade(kinds.Deref(opts.PropagationPolicy))}
		if opts.Preconditions != nil && opts.Preconditions.ResourceVersion != nil {
			m.Token, m.Conditional, m.Warn = o.Token, true, warn.say
		}
		held, err = s.remove(ctx, t, m)
	}
	if held.Source != nil {
		result = held
	}
	if err == nil && t.kind.Key() == state.Pods && opts.GracePeriodSeconds != nil && *opts.GracePeriodSeconds == 0 {
		err = route.ErrorFor(s.config.Backend.DismissPod(ctx, o.Namespace, o.Name, cache.UIDOf(o.Value())), t.kind.GroupResource(), o.Name)
	}
	return result, err
}

// remove deletes one stored object. The result is the object if something holds it.
func (s *Server) remove(ctx context.Context, t *target, m holonv1.Mutation) (held cache.Object, err error) {
	shown, err := s.mutate(ctx, t, m)
	if err != nil || shown.Source == nil {
		return cache.Object{}, err
	}
	if value := shown.Value(); cache.UIDOf(value) == m.UID && cache.MetaString(value, "deletionTimestamp") != "" {
		return shown, nil
	}
	return cache.Object{}, nil
}

func warnDelete(t *target, o cache.Object, opts *metav1.DeleteOptions, warn *warnings) {
	if g := opts.GracePeriodSeconds; g != nil && t.kind.Key() == state.Pods {
		own, there, _ := unstructured.NestedInt64(o.Value(), "spec", "terminationGracePeriodSeconds")
		switch {
		case *g == 0:
			warn.add("the pod is not shown any more; it stops within its own spec.terminationGracePeriodSeconds, once its node hears of this")
		case !there || own != *g:
			warn.add("gracePeriodSeconds is ignored: the pod stops within its own spec.terminationGracePeriodSeconds")
		}
	}
}

// stopping shows a pod that has been told to stop.
func stopping(o cache.Object) cache.Object {
	value := maps.Clone(o.Value())
	m, _ := value["metadata"].(map[string]any)
	m = maps.Clone(m)
	if _, there := m["deletionTimestamp"]; !there {
		grace, _, _ := unstructured.NestedInt64(value, "spec", "terminationGracePeriodSeconds")
		m["deletionTimestamp"] = time.Now().UTC().Add(time.Duration(grace) * time.Second).Format(time.RFC3339)
		m["deletionGracePeriodSeconds"] = grace
	}
	value["metadata"] = m
	o.Source = cache.Decoded(value)
	return o
}

func (s *Server) deleteCollection(w http.ResponseWriter, r *http.Request, t *target) error {
	opts, err := deleteOptionsOf(w, r)
	if err != nil {
		return err
	}
	p, meta, err := s.page(r, t)
	if err != nil {
		return err
	}
	err = eachOf(r.Context(), slices.DeleteFunc(slices.Clone(p.Objects), isReadOnly), func(ctx context.Context, o cache.Object) error {
		one := &target{kind: t.kind, namespace: o.Namespace, name: o.Name}
		_, err := s.deleteObject(ctx, one, o, opts, &warnings{header: http.Header{}})
		if err == nil {
			audit.Wrote(ctx, o.Name)
		} else if apierrors.IsNotFound(err) {
			return nil
		}
		return err
	})
	if err != nil {
		return err
	}
	if t.kind.Sealed { // deleting needs no key, so its answer shows nothing that does
		status := route.Success()
		writeObject(w, r, http.StatusOK, &status)
		return nil
	}
	return s.respondList(w, r, t.kind, p.Objects, meta)
}
