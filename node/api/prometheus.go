package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	utilnet "k8s.io/apimachinery/pkg/util/net"

	"holon/crdt/state"
	"holon/node/api/access"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
	"holon/node/api/rbac"
	"holon/node/internal/kube/route"
)

var metricsPages = []string{holonv1.OwnMetrics, holonv1.ResourceMetrics, holonv1.CAdvisorMetrics}

const (
	typeMetrics = "text/plain; version=0.0.4; charset=utf-8"
	kubeletPort = "10250" // which some configurations write behind a node's name
)

// Exporter is a Backend that has metrics for Prometheus.
type Exporter interface {
	NodeName() string
	// Metrics is one of a member's pages, in Prometheus' text format.
	Metrics(ctx context.Context, node, page string) ([]byte, error)
	// Scraped reports whether anybody has read this node's own metrics. Until then no request is counted.
	Scraped() bool
	// CountRequest notes an answered request. One that lasts as long as its client wants has no duration.
	CountRequest(r holonv1.CountedRequest, took time.Duration)
}

func (s *Server) metricsRoutes(mux *http.ServeMux) {
	if s.exporter == nil {
		return
	}
	for _, page := range metricsPages {
		mux.Handle("GET "+page, answerWith(func(w http.ResponseWriter, r *http.Request) error {
			return s.writeMetrics(w, r, s.exporter.NodeName(), page)
		}))
	}
}

// allows is Access.Allows, except that the pages of metrics are also open to whom a kubelet would let in.
func (s *Server) allows(u access.User, ask rbac.Request) error {
	err := s.access.Allows(u, ask)
	if err == nil || s.exporter == nil || ask.Verb != "get" || !slices.Contains(metricsPages, ask.Path) {
		return err
	}
	asKubelet := s.access.Allows(u, rbac.Request{Verb: "get", Resource: state.Nodes, Subresource: "metrics", Name: s.exporter.NodeName()})
	if asKubelet != nil && ask.Path == holonv1.OwnMetrics {
		return err
	}
	return asKubelet
}

// proxyToNode serves nodes/NAME/proxy, behind which there are only the pages of metrics.
func (s *Server) proxyToNode(w http.ResponseWriter, r *http.Request, t *target) error {
	page := strings.TrimSuffix(t.path, "/")
	if s.exporter == nil || !slices.Contains(metricsPages, page) {
		return notServedAs("nodes/NAME/proxy only serves " + strings.Join(metricsPages, ", "))
	}
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		return notAllowed(t, r.Method, "")
	}
	node := *t
	_, name, port, ok := utilnet.SplitSchemeNamePort(t.name)
	if node.name = name; !ok {
		return apierrors.NewBadRequest(fmt.Sprintf("invalid request %q: use the name of a node", t.name))
	}
	o, err := node.find(s.config.Cache)
	if err != nil {
		return err
	}
	own, _, _ := unstructured.NestedFieldNoCopy(o.Value(), "status", "daemonEndpoints", "kubeletEndpoint", "Port")
	if port != "" && port != kubeletPort && port != fmt.Sprint(own) {
		return apierrors.NewBadRequest(fmt.Sprintf("the API does not connect to port %s of a node: scrape that program at the node's address", port))
	}
	return s.writeMetrics(w, r, name, page)
}

func (s *Server) writeMetrics(w http.ResponseWriter, r *http.Request, node, page string) error {
	text, err := s.exporter.Metrics(r.Context(), node, page)
	if err != nil {
		return route.ErrorFor(err, route.Resource("metrics"), node)
	}
	w.Header().Set("Content-Type", typeMetrics)
	w.Header().Set("X-Content-Type-Options", "nosniff")
	_, _ = w.Write(text) // the client may be gone
	return nil
}

// countRequest reports a request that has been answered. Its intent is nil if it was refused before that was read.
func (s *Server) countRequest(r *http.Request, i *intent, code int, start time.Time) {
	if s.exporter == nil || !s.exporter.Scraped() {
		return
	}
	c := holonv1.CountedRequest{Verb: r.Method, Code: cmp.Or(code, http.StatusOK), Lasts: i != nil && i.lasts}
	if rbac.VerbOf(r.Method) == "" {
		c.Verb = "other"
	}
	switch {
	case i == nil:
	case i.target != nil:
		t := i.target
		c.Group, c.Version, c.Resource = t.kind.Group, t.kind.Version, t.kind.Plural
		if t.sub == proxySub || slices.ContainsFunc(t.kind.Subresources, func(sub kinds.Subresource) bool { return sub.Name == t.sub }) {
			c.Subresource = t.sub
		}
		if i.verb == "list" || i.verb == "watch" {
			c.Verb = strings.ToUpper(i.verb)
		}
	case strings.Contains(r.Pattern, holonv1.Path+"/"):
		c.Group, c.Version, c.Resource = kinds.HolonGroup, kinds.HolonVersion, i.right.Resource
	}
	s.exporter.CountRequest(c, time.Since(start))
}
