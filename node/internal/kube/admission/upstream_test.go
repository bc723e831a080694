//go:build !race

package admission

import (
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	theirs "k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/admission/plugin/policy/matching"
	"pgregory.net/rapid"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/kinds"
)

// Kubernetes' own matcher is the oracle here. It is not linked into holon, since it brings all of client-go's typed clients.
// Compiling those for the race detector takes minutes, and this test has one goroutine.
// Only what validation lets in is drawn, and every namespace exists: a request in another one is refused anyway.

// rounds multiplies rapid's hundred cases: few random requests match a random rule.
const rounds = 100

func one[T any](t *rapid.T, of ...T) T { return rapid.SampledFrom(of).Draw(t, "one") }

func some[T any](t *rapid.T, least int, of ...T) []T {
	return rapid.SliceOfN(rapid.SampledFrom(of), least, 2).Draw(t, "some")
}

func someSelector(t *rapid.T) *metav1.LabelSelector {
	is := func(op metav1.LabelSelectorOperator, values ...string) *metav1.LabelSelector {
		return &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "team", Operator: op, Values: values}}}
	}
	return one(t, &metav1.LabelSelector{}, &metav1.LabelSelector{}, is(metav1.LabelSelectorOpIn, "a"), is(metav1.LabelSelectorOpNotIn, "a"), is(metav1.LabelSelectorOpExists))
}

func someRules(t *rapid.T, most int) []admissionregistrationv1.NamedRuleWithOperations {
	rules := make([]admissionregistrationv1.NamedRuleWithOperations, rapid.IntRange(0, most).Draw(t, "rules"))
	for i := range rules {
		r := &rules[i]
		r.Operations = some(t, 1, admissionregistrationv1.OperationAll, admissionregistrationv1.Create, admissionregistrationv1.Update, admissionregistrationv1.Connect)
		r.APIGroups, r.APIVersions = some(t, 1, "*", "", "example.test"), some(t, 1, "v3", "v2", "v1", "*")
		r.Resources = some(t, 1, "*/*", "*", "*/status", "things", "things/*", "namespaces", "pods/exec")
		r.Scope = new(one(t, admissionregistrationv1.AllScopes, admissionregistrationv1.AllScopes, admissionregistrationv1.ClusterScope, admissionregistrationv1.NamespacedScope))
		r.ResourceNames = one(t, nil, nil, []string{"a"})
	}
	return rules
}

// labelled is an object of a team, or of none.
func labelled(team string) *unstructured.Unstructured {
	o := &unstructured.Unstructured{}
	if o.SetName("some"); team != "" {
		o.SetLabels(map[string]string{"team": team})
	}
	return o
}

// someRequest draws one request, as holon and as Kubernetes have it.
func someRequest(t *rapid.T, of []*kinds.Kind) (*Request, theirs.Attributes) {
	k := one(t, of...)
	r := &Request{Kind: k, Name: one(t, "a", "b"), Operation: one(t, admissionv1.Update, admissionv1.Create, admissionv1.Delete)}
	namespace := "" // as Kubernetes has it
	switch {
	case k.Namespaced:
		r.Namespace = one(t, "a", "b")
		namespace = r.Namespace
	case k.Key() == state.Namespaces:
		namespace = r.Name
	}
	var object, old runtime.Object
	if k.Key() == state.Pods && one(t, false, true) {
		r.Operation, r.Subresource, r.Object = admissionv1.Connect, "exec", map[string]any{"kind": "PodExecOptions"}
		object = &corev1.PodExecOptions{}
	}
	if r.Operation == admissionv1.Create || r.Operation == admissionv1.Update {
		o := labelled(one(t, "", "a", "b"))
		r.Object, object = o.Object, o
	}
	if r.Operation == admissionv1.Delete || r.Operation == admissionv1.Update {
		o := labelled(one(t, "", "a", "b"))
		r.Old, old = o.Object, o
	}
	if r.Operation == admissionv1.Update && len(k.Subresources) > 0 && one(t, false, true) {
		r.Subresource = one(t, k.Subresources...).Name
	}
	return r, theirs.NewAttributesRecord(object, old, k.GroupVersionKind, namespace, r.Name, resourceOf(k), r.Subresource, theirs.Operation(r.Operation), nil, false, nil)
}

func resourceOf(k *kinds.Kind) schema.GroupVersionResource {
	return k.GroupVersion().WithResource(k.Plural)
}

// teams lists namespaces for Kubernetes: each belongs to the team of its name.
type teams struct{}

func (teams) List(labels.Selector) ([]*corev1.Namespace, error) { panic("the matcher lists nothing") }

func (teams) Get(name string) (*corev1.Namespace, error) {
	return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Labels: labelled(name).GetLabels()}}, nil
}

// criteria is a matcher for Kubernetes.
type criteria admissionregistrationv1.MatchResources

func (c criteria) GetMatchResources() admissionregistrationv1.MatchResources {
	return admissionregistrationv1.MatchResources(c)
}

func (c criteria) GetParsedNamespaceSelector() (labels.Selector, error) {
	return metav1.LabelSelectorAsSelector(c.NamespaceSelector)
}

func (c criteria) GetParsedObjectSelector() (labels.Selector, error) {
	return metav1.LabelSelectorAsSelector(c.ObjectSelector)
}

func TestRulesMatchWhatTheyDoInKubernetes(t *testing.T) {
	var asked []*kinds.Kind // a custom kind of three versions, of which the last has no status, and three built-in ones
	for _, version := range []string{"v1", "v2", "v3"} {
		k := &kinds.Kind{GroupVersionKind: schema.GroupVersionKind{Group: "example.test", Version: version, Kind: "Thing"}, Plural: "things", Namespaced: true}
		if version != "v3" {
			k.Subresources = []kinds.Subresource{{Name: "status"}}
		}
		asked = append(asked, k)
	}
	set, err := kinds.Builtin().WithCustom(asked, nil)
	if err != nil {
		t.Fatal(err)
	}
	asked = append(asked, set.Of("", "v1", "namespaces"), set.Of("", "v1", "pods"), set.Of("", "v1", "nodes"))
	objects := cache.New(1, 1, nil)
	if err := objects.SetKinds(set, []cache.Object{
		{Key: cache.Key{Resource: state.Namespaces, Name: "a"}, Source: cache.Decoded(labelled("a").Object)},
		{Key: cache.Key{Resource: state.Namespaces, Name: "b"}, Source: cache.Decoded(labelled("b").Object)},
	}); err != nil {
		t.Fatal(err)
	}
	equivalents := runtime.NewEquivalentResourceRegistry()
	for _, k := range asked {
		equivalents.RegisterKindFor(resourceOf(k), "", k.GroupVersionKind)
		for _, sub := range k.Subresources {
			equivalents.RegisterKindFor(resourceOf(k), sub.Name, k.GroupVersionKind)
		}
	}
	oracle, server := matching.NewMatcher(teams{}, nil), &theirs.RuntimeObjectInterfaces{EquivalentResourceMapper: equivalents}

	rapid.Check(t, func(t *rapid.T) {
		for range rounds {
			m := matcher{
				NamespaceSelector: someSelector(t), ObjectSelector: someSelector(t), ResourceRules: someRules(t, 3), ExcludeResourceRules: someRules(t, 1),
				MatchPolicy: new(one(t, admissionregistrationv1.Equivalent, admissionregistrationv1.Exact)),
			}
			r, attributes := someRequest(t, asked)
			_, want, _, err := oracle.Matches(attributes, server, criteria(m))
			if err != nil {
				t.Fatal(err)
			}
			var got schema.GroupVersionResource
			as, err := m.match(r, objects.Now())
			if as != nil {
				got = resourceOf(as)
			}
			if err != nil || got != want {
				t.Fatalf("%+v\nis matched as %q (%v), in Kubernetes as %q, by\n%s", attributes, got, err, want, (*admissionregistrationv1.MatchResources)(&m))
			}
		}
	})
}
