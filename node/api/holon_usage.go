package api

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	metricsv1beta1 "k8s.io/metrics/pkg/apis/metrics/v1beta1"

	"holon/crdt/state"
	"holon/node/api/access"
	"holon/node/api/cache"
	"holon/node/api/rbac"
	"holon/node/api/view"
)

// UsageRecorder is a Backend that remembers what was used during the last day.
type UsageRecorder interface {
	// Recorded asks the nodes that a query is about.
	Recorded(ctx context.Context, q view.UsageQuery) view.Usage
}

// usageHandler lets anybody with a credential ask, and tells him what he could also read in metrics.k8s.io.
type usageHandler struct {
	backend UsageRecorder
	cache   *cache.Cache
	access  *access.Access
}

func (h usageHandler) serve(w http.ResponseWriter, r *http.Request) error {
	q, err := usageQueryOf(r)
	if err != nil {
		return err
	}
	may := func(resource, namespace string) error {
		return h.access.Allows(access.UserOf(r.Context()), rbac.Request{Verb: "list", Group: metricsv1beta1.GroupName, Resource: resource, Namespace: namespace})
	}
	forNodes := may(state.Nodes, "")
	switch {
	case q.Nodes:
		err = forNodes
	case q.Workload != "":
		err = may(state.Pods, namespaceOfKey(q.Workload))
	case forNodes != nil && !slices.ContainsFunc(h.cache.Now().List(state.Namespaces, ""), func(o cache.Object) bool { return may(state.Pods, o.Name) == nil }):
		err = may(state.Pods, "")
	}
	if err != nil {
		return err
	}
	if _, known := h.cache.Get(cache.Key{Resource: state.Nodes, Name: q.Node}); q.Node != "" && !known {
		return apierrors.NewNotFound(schema.GroupResource{Resource: state.Nodes}, q.Node)
	}
	usage := h.backend.Recorded(r.Context(), q)
	if forNodes != nil {
		usage.Nodes = []view.NodeUsage{}
	}
	usage.Workloads = slices.DeleteFunc(usage.Workloads, func(u view.WorkloadUsage) bool { return may(state.Pods, namespaceOfKey(u.Key)) != nil })
	writeJSON(w, r, http.StatusOK, usage)
	return nil
}

func usageQueryOf(r *http.Request) (view.UsageQuery, error) {
	query := r.URL.Query()
	q := view.UsageQuery{Nodes: query.Has("history"), Node: query.Get("node"), Workload: query.Get("workload")}
	switch parts := strings.Split(q.Workload, "/"); {
	case q.Nodes && (query.Get("history") != state.Nodes || query.Has("workload")):
		return q, apierrors.NewBadRequest("ask either for history=nodes or for workload=RESOURCE/NAMESPACE/NAME")
	case query.Has("workload") && (len(parts) != 3 || slices.Contains(parts, "")):
		return q, apierrors.NewBadRequest(fmt.Sprintf("workload %q is not RESOURCE/NAMESPACE/NAME, such as deployments.apps/default/web", q.Workload))
	}
	return q, nil
}

func namespaceOfKey(key string) string {
	_, rest, _ := strings.Cut(key, "/")
	namespace, _, _ := strings.Cut(rest, "/")
	return namespace
}
