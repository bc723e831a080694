// Package kinds is the Registry of what the API serves: for each kind its names and verbs, its
// Go type, how it is judged and completed, what its author is told, and its columns.
package kinds

import (
	"cmp"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	authenticationv1 "k8s.io/api/authentication/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/fields"
)

// Kind is all that the server knows about one kind of object. The handlers are
// the same for all kinds; what differs is in this table.
type Kind struct {
	schema.GroupVersionKind
	// Stored is the store's row for its objects; nil if the store has none, as for reviews and metrics.
	Stored           *state.Kind
	Plural, Singular string
	Short            []string
	Categories       []string
	Namespaced       bool
	Verbs            []string
	// refuses says why a verb that Kubernetes has is missing here.
	Refuses map[string]string
	// subresources by name: the kind they speak and their verbs.
	Subresources []Subresource
	// sealed objects are stored and cached sealed, and opened when somebody reads or
	// changes them.
	Sealed bool
	// absent is a kind of Kubernetes that holon has not: there is never an object of it.
	Absent bool
	// asked objects live on their nodes and are gathered when somebody looks.
	Asked bool
	// mirrored objects are brought into the cache when somebody looks: those in conflict.
	Mirrored bool
	// face shows the objects of another kind as ones of this; nil: they are its own.
	Face *face
	// measured objects are made when somebody looks; the cache has none of them.
	Measured bool

	// Custom is what a CustomResourceDefinition says of this version; nil for a kind that is built in.
	Custom Custom
	// Deprecation is a warning for every request; empty: none.
	Deprecation string

	Make func() runtime.Object
	// question: its objects ask about rights, are answered and not kept; see reviewKinds.
	Question bool
	Fields   fields.Table
	Defaults func(runtime.Object)
	// carry leaves an updated object what the server has given the old one.
	Carry func(obj, old runtime.Object)
	// validate checks a whole object, ValidateCreate what only the server may set,
	// ValidateUpdate what may not change.
	Validate       func(runtime.Object) field.ErrorList
	ValidateCreate func(runtime.Object) field.ErrorList
	ValidateUpdate func(obj, old runtime.Object) field.ErrorList
	// advise says what will not be as the author may expect; nil: nothing.
	Advise func(runtime.Object) []string
	// AdviseCreate is said to whoever makes one; empty: nothing.
	AdviseCreate string
	// selectable are the fields that a field selector may name, besides metadata.name and metadata.namespace.
	Selectable []string
	columns    []metav1.TableColumnDefinition
	row        func(runtime.Object) []any
	printed    []apiextensionsv1.CustomResourceColumnDefinition // the columns of a Custom kind
	listKind   string
	defined    bool // it came from a Definition, so it can be replaced or removed
}

type Subresource struct {
	Name  string
	Gvk   schema.GroupVersionKind
	Verbs []string
}

// Key is the kind as Key.Resource spells it: the one that is stored.
func (k *Kind) Key() string {
	if k.Stored != nil {
		return k.Stored.Resource
	}
	return k.GroupResource().String()
}

func (k *Kind) GroupResource() schema.GroupResource {
	return schema.GroupResource{Group: k.Group, Resource: k.Plural}
}

func (k *Kind) Can(verb string) bool { return slices.Contains(k.Verbs, verb) }

// ListKind is the kind of a list of its objects.
func (k *Kind) ListKind() string { return cmp.Or(k.listKind, k.Kind+"List") }

// Subresource finds one by its name; nil if there is none.
func (k *Kind) Subresource(name string) *Subresource {
	if at := slices.IndexFunc(k.Subresources, func(s Subresource) bool { return s.Name == name }); at >= 0 {
		return &k.Subresources[at]
	}
	return nil
}

// WritesStatus reports whether the status is a field like any other, as in a Custom kind without that subresource.
func (k *Kind) WritesStatus() bool { return k.Custom != nil && k.Subresource("status") == nil }

// Verbs as discovery names them.
var (
	readVerbs = []string{"get", "list", "watch"}
	partVerbs = []string{"get", "patch", "update"}
	allVerbs  = []string{"create", "delete", "deletecollection", "get", "list", "patch", "update", "watch"}
)

// served completes k with the store's built-in row of a resource.
func served(resource string, k Kind) *Kind { return completed(state.Builtin().Look(resource), k) }

// completed fills in what follows from the store's row: names, scope, the status subresource and the rules.
func completed(is *state.Kind, k Kind) *Kind {
	k.Stored = is
	k.GroupVersionKind = schema.FromAPIVersionAndKind(is.APIVersion, is.Kind)
	k.Plural, k.Singular, k.Namespaced = is.Plural(), is.Singular(), !is.Cluster
	if is.Short != "" {
		k.Short = []string{is.Short}
	}
	if is.All {
		k.Categories = []string{"all"}
	}
	if is.Status {
		k.Subresources = append(k.Subresources, Subresource{"status", k.GroupVersionKind, partVerbs})
	}
	if rules := is.Rules; rules.New != nil {
		k.Make, k.Defaults, k.ValidateCreate, k.ValidateUpdate = rules.New, rules.Default, rules.Create, rules.Update
		if k.Validate == nil {
			k.Validate = rules.Whole
		}
	}
	return &k
}

func core(kind string) schema.GroupVersionKind {
	return schema.GroupVersionKind{Version: "v1", Kind: kind}
}

var ScaleKind = schema.GroupVersionKind{Group: "autoscaling", Version: "v1", Kind: "Scale"}

// static is the table of kinds that never change, in the order of discovery.
var static = slices.Concat(ordinaryKinds, grantKinds, reviewKinds, []*Kind{
	serviceKind, endpointsKind, endpointSliceKind, ingressKind, ingressClassKind, networkPolicyKind,
	eventsKind, serviceAccountKind, claimKind, volumeKind, storageClassKind,
	autoscalerKind, oldAutoscalerKind, revocationKind, issuedKind, snapshotKind, backupTargetKind, volumeSnapshotKind,
	addressPoolKind, receiverKind, gitSourceKind, ConflictKind, nodeMetricsKind, podMetricsKind, definitionKind, signingRequestKind,
}, siteKinds, admissionKinds, podRuleKinds)

var ordinaryKinds = []*Kind{
	served(state.Namespaces, Kind{
		Verbs:        []string{"create", "delete", "get", "list", "patch", "update", "watch"},
		Subresources: []Subresource{{"finalize", core("Namespace"), []string{"update"}}},
		Carry:        func(obj, old runtime.Object) { obj.(*corev1.Namespace).Spec = old.(*corev1.Namespace).Spec },
		Fields:       fields.Namespace, Selectable: []string{"status.phase"},
		columns: namespaceColumns, row: row(namespaceRow),
	}),
	served(state.Nodes, Kind{
		Verbs: []string{"get", "list", "patch", "update", "watch"},
		Refuses: map[string]string{
			"create": "a node joins with a token: holon token create, then holon up --join TOKEN there",
			"delete": "a node leaves by itself: run holon node leave there",
		},
		Fields: fields.Node, Advise: adviceOn(adviseNode),
		Selectable: []string{"spec.unschedulable"},
		columns:    nodeColumns, row: row(nodeRow),
	}),
	served(state.Pods, Kind{
		Verbs: allVerbs,
		Subresources: []Subresource{
			{"log", core("Pod"), []string{"get"}},
			{"exec", core("PodExecOptions"), []string{"create", "get"}},
			{"attach", core("PodAttachOptions"), []string{"create", "get"}},
			{"portforward", core("PodPortForwardOptions"), []string{"create", "get"}},
			{"proxy", core("PodProxyOptions"), proxyVerbs},
			{"eviction", EvictionKind, []string{"create"}},
			{"ephemeralcontainers", core("Pod"), partVerbs},
			{"resize", core("Pod"), partVerbs},
		},
		Fields: fields.Pod,
		Selectable: []string{
			"spec.nodeName", "spec.restartPolicy", "spec.schedulerName", "spec.serviceAccountName", "spec.hostNetwork",
			"status.phase", "status.podIP", "status.nominatedNodeName",
		},
		Advise:  adviceOn(func(p *corev1.Pod) []string { return adviseOnSecrets(&p.Spec, "spec") }),
		columns: podColumns, row: row(podRow),
	}),
	served(state.ConfigMaps, Kind{
		Verbs:   allVerbs,
		Fields:  fields.ConfigMap,
		columns: configMapColumns, row: row(configMapRow),
	}),
	served(state.Secrets, Kind{
		Verbs: allVerbs, Sealed: true,
		Fields:     fields.Secret,
		Selectable: []string{"type"},
		columns:    secretColumns, row: row(secretRow),
	}),
	eventKind,
	served(state.Deployments, Kind{
		Verbs:        allVerbs,
		Subresources: []Subresource{{"scale", ScaleKind, []string{"get", "patch", "update"}}},
		Fields:       fields.Deployment,
		Advise: adviceOn(func(d *appsv1.Deployment) []string {
			return adviseTemplate(&d.Spec.Template)
		}),
		columns: deploymentColumns, row: row(deploymentRow),
	}),
	statefulSetKind, daemonSetKind,
	served(state.Jobs, Kind{
		Verbs:  allVerbs,
		Fields: fields.Job,
		Advise: adviceOn(func(j *batchv1.Job) []string {
			return slices.Concat(valid.AdviseTemplate(j.Spec.Template.Annotations), adviseOnSecrets(&j.Spec.Template.Spec, "spec.template.spec"))
		}),
		columns: jobColumns, row: row(jobRow),
	}),
	cronJobKind,
	served(state.Budgets, Kind{
		Verbs:   allVerbs,
		Fields:  fields.Budget,
		columns: budgetColumns, row: row(budgetRow),
	}),
	served(state.PriorityClasses, Kind{
		Verbs:   allVerbs,
		Fields:  fields.PriorityClass,
		columns: priorityColumns, row: row(priorityRow),
	}),
	replicaSetKind, replicationControllerKind,
	controllerRevisionKind,
}

// on, onUpdate, adviceOn and row give functions of concrete types the shape of the table.
func on[T runtime.Object](f func(T) field.ErrorList) func(runtime.Object) field.ErrorList {
	return func(o runtime.Object) field.ErrorList { return f(o.(T)) }
}

func onUpdate[T runtime.Object](f func(obj, old T) field.ErrorList) func(obj, old runtime.Object) field.ErrorList {
	return func(obj, old runtime.Object) field.ErrorList { return f(obj.(T), old.(T)) }
}

func adviceOn[T runtime.Object](f func(T) []string) func(runtime.Object) []string {
	return func(o runtime.Object) []string { return f(o.(T)) }
}

// adviseNode warns of a drain that `kubectl uncordon` has suspended only.
func adviseNode(n *corev1.Node) []string {
	if _, drains := n.Annotations[valid.DrainAnnotation]; drains && !n.Spec.Unschedulable {
		return []string{"the annotation " + valid.DrainAnnotation + " is kept and drains the node again once it is cordoned; 'holon " +
			"uncordon' removes it"}
	}
	return nil
}

func row[T runtime.Object](f func(T) []any) func(runtime.Object) []any {
	return func(o runtime.Object) []any { return f(o.(T)) }
}

var TokenRequestKind = schema.GroupVersionKind{Group: authenticationv1.GroupName, Version: "v1", Kind: "TokenRequest"}

var EvictionKind = schema.GroupVersionKind{Group: "policy", Version: "v1", Kind: "Eviction"}

func Deref[T any](p *T) (zero T) {
	if p != nil {
		return *p
	}
	return zero
}

const HolonGroup = "holon.dev"

const HolonVersion = "v1"

// Absent is one that holon has not: there is never an object of it.
func Absent(gvk schema.GroupVersionKind, plural string, namespaced bool) *Kind {
	return &Kind{
		GroupVersionKind: gvk, Plural: plural, Namespaced: namespaced, Absent: true,
		Make: func() runtime.Object { return &metav1.PartialObjectMetadata{} }, columns: []metav1.TableColumnDefinition{nameColumn, column("Age")},
	}
}
