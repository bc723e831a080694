package api

import (
	"context"
	"net/http"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/node/api/cache"
	"holon/node/api/holonv1"
)

// Reports are what nodes say when somebody looks.
type Reports interface {
	// Events asks every reachable node for its ring of Events (v1, unstructured,
	// newest last) and names the nodes that did not answer.
	Events(ctx context.Context, namespace string) (events []map[string]any, missing []string, err error)
	// Usage measures the nodes that a query is about, and names those that did not answer.
	Usage(ctx context.Context, q holonv1.UsageQuery) (usage []holonv1.NodeUsage, missing []string, err error)
}

// listGathered answers in one piece, whatever the limit, and without a version: there is
// nothing to go on from.
func (s *Server) listGathered(w http.ResponseWriter, r *http.Request, t *target) error {
	sel, err := selectorOf(r, t)
	if err != nil {
		return err
	}
	objects, err := s.usage.measure(w, r, t)
	if err != nil {
		return err
	}
	return s.respondList(w, r, t.kind, slices.DeleteFunc(objects, func(o cache.Object) bool { return !sel.matches(o) }), metav1.ListMeta{})
}

// gatherOne finds one object among those gathered.
func (s *Server) gatherOne(w http.ResponseWriter, r *http.Request, t *target) (cache.Object, error) {
	objects, err := s.usage.measure(w, r, t)
	if err != nil {
		return cache.Object{}, err
	}
	for _, o := range objects {
		if o.Key == t.key() {
			return o, nil
		}
	}
	return cache.Object{}, apierrors.NewNotFound(t.kind.GroupResource(), t.name)
}
