package released

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	metricsv1beta1 "k8s.io/metrics/pkg/apis/metrics/v1beta1"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/rbac"
	"holon/node/api/view"
	"holon/node/internal/kube/route"
)

// UsageRecorder is a Backend that remembers what was used during the last day.
type UsageRecorder interface {
	// Recorded asks the nodes that a query is about.
	Recorded(ctx context.Context, q view.UsageQuery) view.Usage
}

// Usage lets anybody with a credential ask, and answers with what they could also read in metrics.k8s.io.
func Usage(b UsageRecorder) []route.Row {
	serve := route.JSON(func(c *route.Call, _ route.None) (view.Usage, error) { return recorded(c, b) })
	return []route.Row{{Method: "GET", Path: holonv1.UsagePath, Serve: serve}}
}

func recorded(c *route.Call, b UsageRecorder) (usage view.Usage, err error) {
	q, err := usageQueryOf(c.Request)
	if err != nil {
		return usage, err
	}
	may := func(resource, namespace string) error {
		return c.Server.Allows(c.Context(), rbac.Request{Verb: "list", Group: metricsv1beta1.GroupName, Resource: resource, Namespace: namespace})
	}
	objects, forNodes := c.Server.Cache, may(state.Nodes, "")
	switch {
	case q.Nodes:
		err = forNodes
	case q.Workload != "":
		err = may(state.Pods, namespaceOfKey(q.Workload))
	case forNodes != nil && !slices.ContainsFunc(objects.Now().List(state.Namespaces, ""), func(o cache.Object) bool { return may(state.Pods, o.Name) == nil }):
		err = may(state.Pods, "")
	}
	if err != nil {
		return usage, err
	}
	if _, known := objects.Get(cache.Key{Resource: state.Nodes, Name: q.Node}); q.Node != "" && !known {
		return usage, apierrors.NewNotFound(schema.GroupResource{Resource: state.Nodes}, q.Node)
	}
	usage = b.Recorded(c.Context(), q)
	if forNodes != nil {
		usage.Nodes = []view.NodeUsage{}
	}
	usage.Workloads = slices.DeleteFunc(usage.Workloads, func(u view.WorkloadUsage) bool { return may(state.Pods, namespaceOfKey(u.Key)) != nil })
	return usage, nil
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

// ReceiverTester is a Backend that can send test messages.
type ReceiverTester interface {
	// TestReceiver sends a test message or a heartbeat, from another node if this one has no way out.
	TestReceiver(ctx context.Context, test holonv1.ReceiverTest) (holonv1.ReceiverTested, error)
}

// Receivers makes the node connect to an address of the caller's choice, so no built-in role but cluster-admin has its resource.
func Receivers(b ReceiverTester) []route.Row {
	return []route.Row{{
		Method: "POST", Path: holonv1.TestReceiverPath, Unreadable: route.Discreetly,
		Serve: route.JSON(func(c *route.Call, test holonv1.ReceiverTest) (holonv1.ReceiverTested, error) {
			result, err := b.TestReceiver(c.Context(), test)
			if err != nil && !errors.Is(err, holonv1.ErrBusy) {
				err = route.Error(http.StatusUnprocessableEntity, metav1.StatusReasonInvalid, "%v", err)
			}
			return result, err
		}),
	}}
}
