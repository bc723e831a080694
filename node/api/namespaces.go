package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
	"holon/node/internal/kube/route"
)

const (
	// deletesAtOnce is how many objects of a collection are deleted side by side,
	// so that they share syncs of the disk.
	deletesAtOnce = 16
	// contentRounds is how often a namespace is emptied anew because something
	// appeared in it meanwhile (from another node).
	contentRounds = 5
)

// protectedNamespaces are always there.
var protectedNamespaces = []string{metav1.NamespaceDefault, metav1.NamespaceSystem}

// namespaceTakes refuses new objects in a namespace that is not there or is going away.
func (s *Server) namespaceTakes(ctx context.Context, name string) error {
	key := cache.Key{Resource: state.Namespaces, Name: name}
	o, ok := s.config.Cache.Get(key)
	if !ok {
		s.hearOthers(ctx)
		o, ok = s.config.Cache.Get(key)
	}
	if !ok {
		return apierrors.NewNotFound(corev1.Resource("namespaces"), name)
	}
	s.terminating.mu.Lock()
	going := s.terminating.names[name] > 0
	s.terminating.mu.Unlock()
	value := o.Value()
	phase, _, _ := unstructured.NestedString(value, "status", "phase")
	if !going && phase != string(corev1.NamespaceTerminating) && cache.MetaString(value, "deletionTimestamp") == "" {
		return nil
	}
	err := route.Error(http.StatusForbidden, metav1.StatusReasonForbidden,
		"unable to create new content in namespace %s because it is being terminated", name)
	err.ErrStatus.Details = &metav1.StatusDetails{Name: name, Kind: "namespaces", Causes: []metav1.StatusCause{{
		Type: corev1.NamespaceTerminatingCause, Message: fmt.Sprintf("namespace %s is being terminated", name), Field: "metadata.namespace",
	}}}
	return err
}

// terminating counts the requests that are deleting each namespace right now.
type terminating struct {
	mu    sync.Mutex
	names map[string]int
}

func (t *terminating) begin(name string) (end func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.names == nil {
		t.names = map[string]int{}
	}
	t.names[name]++
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		if t.names[name]--; t.names[name] == 0 {
			delete(t.names, name)
		}
	}
}

// deleteNamespace deletes what is in a namespace and then the namespace, within
// the request. What finalizers hold in it holds the namespace, too, which the nodes
// delete once it is gone. It may be interrupted anywhere: content goes first, so the
// namespace is still there to be deleted again. While it runs this node takes no
// new content; content that another node takes meanwhile and that arrives after
// the namespace is gone stays listed by NamespaceContent.
func (s *Server) deleteNamespace(ctx context.Context, t *target, o cache.Object) (held cache.Object, err error) {
	for _, name := range protectedNamespaces {
		if o.Name == name {
			return held, apierrors.NewForbidden(t.kind.GroupResource(), name, errors.New("this namespace may not be deleted"))
		}
	}
	defer s.terminating.begin(o.Name)()
	for range contentRounds {
		now := s.config.Cache.Now()
		content := contentOf(now, o.Name)
		if len(content) == 0 {
			return s.remove(ctx, t, holonv1.Mutation{Key: o.Key, UID: cache.UIDOf(o.Value()), Old: o.Value()})
		}
		remove := func(ctx context.Context, o cache.Object) error {
			one := &target{kind: kinds.In(now).Named(o.Resource), namespace: o.Namespace, name: o.Name}
			_, err := s.remove(ctx, one, holonv1.Mutation{Key: o.Key, UID: cache.UIDOf(o.Value()), Old: o.Value(), Cascade: state.Background})
			if err != nil && !apierrors.IsNotFound(err) {
				return err
			}
			return nil
		}
		for i, group := range inDeletionOrder(content) {
			if i > 0 && slices.ContainsFunc(s.config.Cache.Now().List(state.Pods, o.Name), isHeld) {
				return s.remove(ctx, t, holonv1.Mutation{Key: o.Key, UID: cache.UIDOf(o.Value()), Old: o.Value()}) // the nodes delete the rest after those pods
			}
			if err := eachOf(ctx, group, remove); err != nil {
				return held, err
			}
		}
		awaitShown(ctx, s.config.Cache, t.key(), func(cache.Object, bool) bool { return len(NamespaceContent(s.config.Cache, o.Name)) == 0 })
	}
	return held, apierrors.NewConflict(t.kind.GroupResource(), o.Name, errors.New(
		"objects keep appearing in this namespace: delete it again once nothing creates them"))
}

// isHeld reports whether finalizers keep an object from going.
func isHeld(o cache.Object) bool {
	return len((&unstructured.Unstructured{Object: o.Value()}).GetFinalizers()) > 0
}

// inDeletionOrder puts pods and workloads first, so that their NetworkPolicies outlast them, and the claims last.
// A StatefulSet that outlived its claim, however briefly, would make another one on
// some node, and that empty claim would keep a restore from binding the old data.
func inDeletionOrder(content []cache.Object) [][]cache.Object {
	var workloads, claims, others []cache.Object
	for _, o := range content {
		switch {
		case state.Plans(o.Resource):
			workloads = append(workloads, o)
		case o.Resource == state.Claims:
			claims = append(claims, o)
		default:
			others = append(others, o)
		}
	}
	return [][]cache.Object{workloads, others, claims}
}

// NamespaceContent lists the stored objects of a namespace: those that are not
// derived from others or given, do not stop by themselves, and are not asked from nodes.
func NamespaceContent(c *cache.Cache, namespace string) []cache.Object {
	return contentOf(c.Now(), namespace)
}

func contentOf(now *cache.State, namespace string) (out []cache.Object) {
	set := kinds.In(now)
	for k := range set.All() {
		if !k.Namespaced || k.Asked || !k.Can("delete") || k != set.Named(k.Key()) { // the last: another version of the same objects
			continue
		}
		for _, o := range now.List(k.Key(), namespace) {
			if !kinds.DerivedPod(o) && !o.IsGiven() && cache.MetaString(o.Value(), "deletionTimestamp") == "" {
				out = append(out, o)
			}
		}
	}
	return out
}

// eachOf calls f for every object, deletesAtOnce at a time, and returns all that failed.
func eachOf(ctx context.Context, objects []cache.Object, f func(context.Context, cache.Object) error) error {
	errs := make([]error, len(objects))
	slots := make(chan struct{}, deletesAtOnce)
	var wg sync.WaitGroup
	for i, o := range objects {
		slots <- struct{}{}
		if ctx.Err() != nil {
			break
		}
		wg.Go(func() {
			defer func() { <-slots }()
			errs[i] = f(ctx, o)
		})
	}
	wg.Wait()
	return errors.Join(append(errs, ctx.Err())...)
}
