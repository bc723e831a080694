package api

import (
	"net/http"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"holon/node/api/kinds"
	"holon/node/api/rbac"
	"holon/node/internal/kube/route"
)

// refusal is a kind of Kubernetes that holon has not. Who lists or watches it finds nothing,
// as in a cluster where nobody has made one, and only writes are refused. Discovery names it,
// without a verb: so clients find where its objects would be, and are answered in words
// instead of saying themselves that nobody knows the kind.
type refusal struct {
	schema.GroupVersion
	kind, plural string
	short        []string
	namespaced   bool
	why          string // and what to use instead
}

var (
	coreV1      = schema.GroupVersion{Version: "v1"}
	networking  = schema.GroupVersion{Group: "networking.k8s.io", Version: "v1"}
	storage     = schema.GroupVersion{Group: "storage.k8s.io", Version: "v1"}
	flowcontrol = schema.GroupVersion{Group: "flowcontrol.apiserver.k8s.io", Version: "v1"}
	devices     = schema.GroupVersion{Group: "resource.k8s.io", Version: "v1"}
)

const (
	noPaces  = "a node bounds what each user asks of it, and all alike"
	noClaims = "ask for a device in resources.limits of a container, such as nvidia.com/gpu: 1"
	noCSI    = "volumes are directories of nodes, and nothing is attached; use a PersistentVolumeClaim"
	noRanges = "the address of a Service follows from its name"
)

// refusals are the kinds that charts and manifests bring along most often.
var refusals = []refusal{
	{schema.GroupVersion{Group: "apiregistration.k8s.io", Version: "v1"}, "APIService", "apiservices", nil, false,
		"requests are not passed on to other servers; call the program at its own address"},
	{storage, "CSIDriver", "csidrivers", nil, false,
		"volumes are directories of nodes; use a PersistentVolumeClaim, and let the program copy its data between its replicas"},
}

// unnamed are kinds that programs look for at their paths, and people do not write. Discovery
// does not name them: a chart that asks whether their groups are there is to do without.
var unnamed = []refusal{
	{coreV1, "ComponentStatus", "componentstatuses", nil, false, "holon status says how the nodes are"},
	{flowcontrol, "FlowSchema", "flowschemas", nil, false, noPaces},
	{flowcontrol, "PriorityLevelConfiguration", "prioritylevelconfigurations", nil, false, noPaces},
	{networking, "IPAddress", "ipaddresses", nil, false, noRanges},
	{networking, "ServiceCIDR", "servicecidrs", nil, false, noRanges},
	{devices, "DeviceClass", "deviceclasses", nil, false, noClaims},
	{devices, "ResourceClaim", "resourceclaims", nil, true, noClaims},
	{devices, "ResourceClaimTemplate", "resourceclaimtemplates", nil, true, noClaims},
	{devices, "ResourceSlice", "resourceslices", nil, false, noClaims},
	{storage, "CSINode", "csinodes", nil, false, noCSI},
	{storage, "CSIStorageCapacity", "csistoragecapacities", nil, true, noCSI},
	{storage, "VolumeAttachment", "volumeattachments", nil, false, noCSI},
	{storage, "VolumeAttributesClass", "volumeattributesclasses", nil, false, noCSI},
}

var absent = slices.Concat(refusals, unnamed)

// isAbsent reports whether a group is one of Kubernetes that holon has not.
func isAbsent(group string) bool {
	return slices.ContainsFunc(absent, func(r refusal) bool { return r.Group == group })
}

// refusalOf finds what a path is about, if holon refuses it, and the name of the object.
func refusalOf(gv schema.GroupVersion, segments []string) (f *refusal, name string) {
	if len(segments) >= 3 && segments[0] == "namespaces" {
		segments = segments[2:]
	}
	if len(segments) == 0 {
		return nil, ""
	}
	i := slices.IndexFunc(absent, func(r refusal) bool { return r.GroupVersion == gv && r.plural == segments[0] })
	if i < 0 {
		return nil, ""
	}
	return &absent[i], strings.Join(segments[1:], "/")
}

// refuse answers a request about a kind that holon has not, or about one object of it.
func (s *Server) refuse(w http.ResponseWriter, r *http.Request, f *refusal, name string) error {
	if r.Method != http.MethodGet || name != "" {
		return f.answer(r.Method)
	}
	warningsTo(w).add("%s", f.words())
	t := &target{kind: kinds.Absent(f.WithKind(f.kind), f.plural, f.namespaced)}
	if route.IsTrue(r, "watch") {
		return s.watch(w, r, t)
	}
	return s.list(w, r, t)
}

func (f *refusal) words() string { return "holon has no " + plurals(f.kind) + ": " + f.why }

// answer refuses a request. Nothing of the kind is there, and nothing can be made: who
// looks for an object or deletes it goes on as if that were missing.
func (f *refusal) answer(method string) error {
	gr := schema.GroupResource{Group: f.Group, Resource: f.plural}
	switch method {
	case http.MethodGet, http.MethodHead, http.MethodDelete:
		err := apierrors.NewNotFound(gr, "")
		err.ErrStatus.Message = f.words()
		return err
	}
	err := apierrors.NewMethodNotSupported(gr, rbac.VerbOf(method))
	err.ErrStatus.Message = f.words()
	return err
}

// plurals is how people call many objects of a kind.
func plurals(kind string) string {
	switch {
	case kind == "Endpoints":
		return kind
	case strings.HasSuffix(kind, "y"):
		return strings.TrimSuffix(kind, "y") + "ies"
	case strings.HasSuffix(kind, "s"):
		return kind + "es"
	}
	return kind + "s"
}

// resource is how discovery names it. Without verbs it is in no list of what there is.
func (f *refusal) resource() metav1.APIResource {
	return metav1.APIResource{
		Name: f.plural, SingularName: strings.ToLower(f.kind), Namespaced: f.namespaced, Kind: f.kind, ShortNames: f.short, Verbs: metav1.Verbs{},
	}
}
