package admission

import (
	"errors"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admission/v1"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/kinds"
)

// matcher says which requests a webhook, a policy or a binding is about. Without ResourceRules it is about all.
type matcher admissionregistrationv1.MatchResources

// names is the version of the request's kind that a rule names: its own if possible, else that of the first rule that names
// one. It is nil if there is none.
func (m *matcher) names(r *Request, set *kinds.Registry) *kinds.Kind {
	var others []*kinds.Kind
	if kinds.Deref(m.MatchPolicy) != admissionregistrationv1.Exact {
		for k := range set.All() {
			if k.Key() == r.Kind.Key() && k.GroupVersionKind != r.Kind.GroupVersionKind && hasSubresource(k, r.Subresource) {
				others = append(others, k)
			}
		}
	}
	first := func(rules []admissionregistrationv1.NamedRuleWithOperations) *kinds.Kind {
		for _, versions := range [][]*kinds.Kind{{r.Kind}, others} {
			for i := range rules {
				if at := slices.IndexFunc(versions, func(k *kinds.Kind) bool { return covers(&rules[i], r, k) }); at >= 0 {
					return versions[at]
				}
			}
		}
		return nil
	}
	switch {
	case first(m.ExcludeResourceRules) != nil:
		return nil
	case len(m.ResourceRules) == 0:
		return r.Kind
	}
	return first(m.ResourceRules)
}

// hasSubresource counts an older face of a built-in kind in: Kubernetes serves its subresources, though holon does not.
func hasSubresource(k *kinds.Kind, name string) bool {
	return name == "" || k.Face != nil || k.Subresource(name) != nil
}

func covers(rule *admissionregistrationv1.NamedRuleWithOperations, r *Request, k *kinds.Kind) bool {
	scope := kinds.Deref(rule.Scope)
	return lists(rule.Operations, admissionregistrationv1.OperationType(r.Operation)) && lists(rule.APIGroups, k.Group) && lists(rule.APIVersions, k.Version) &&
		(scope != admissionregistrationv1.ClusterScope || !k.Namespaced) && (scope != admissionregistrationv1.NamespacedScope || k.Namespaced) &&
		(len(rule.ResourceNames) == 0 || slices.Contains(rule.ResourceNames, r.Name)) &&
		slices.ContainsFunc(rule.Resources, func(text string) bool {
			resource, sub, _ := strings.Cut(text, "/")
			return (resource == "*" || resource == k.Plural) && (sub == "*" || sub == r.Subresource)
		})
}

func lists[T ~string](list []T, one T) bool {
	return slices.Contains(list, one) || slices.Contains(list, "*")
}

// match is names, if the selectors also choose the request's object and namespace.
func (m *matcher) match(r *Request, now *cache.State) (*kinds.Kind, error) {
	as := m.names(r, kinds.In(now))
	if as == nil {
		return nil, nil
	}
	namespaces, namespacesErr := selectorOf(m.NamespaceSelector)
	objects, objectsErr := selectorOf(m.ObjectSelector)
	if err := errors.Join(namespacesErr, objectsErr); err != nil {
		return nil, err
	}
	chosen := func(by labels.Selector, value map[string]any) bool {
		return value != nil && by.Matches(labels.Set((&unstructured.Unstructured{Object: value}).GetLabels()))
	}
	labelled := r.Operation != admissionv1.Connect // the options of a connection cannot have labels
	if !objects.Empty() && (!labelled || !chosen(objects, r.Object) && !chosen(objects, r.Old)) {
		return nil, nil
	}
	if namespace := namespaceOf(r, now); namespace != nil && !chosen(namespaces, namespace) {
		return nil, nil
	}
	return as, nil
}

func selectorOf(s *metav1.LabelSelector) (labels.Selector, error) {
	if s == nil {
		return labels.Everything(), nil
	}
	return metav1.LabelSelectorAsSelector(s)
}

// namespaceOf is the Namespace that a request is in, or is about; nil if there is none.
func namespaceOf(r *Request, now *cache.State) map[string]any {
	name := r.Namespace
	if r.Kind.Key() == state.Namespaces {
		if name = r.Name; r.Object != nil && r.Subresource == "" { // a subresource changes no labels
			return r.Object
		}
	}
	if o := now.Find(cache.Key{Resource: state.Namespaces, Name: name}); o != nil {
		return o.Value()
	}
	return nil
}

// RulesForPods names the webhooks or the policy in an object that expect to see every new pod.
func RulesForPods(obj runtime.Object) (who []string) {
	creates := &Request{Operation: admissionv1.Create}
	add := func(name string, rules []admissionregistrationv1.RuleWithOperations) {
		if slices.ContainsFunc(rules, func(rule admissionregistrationv1.RuleWithOperations) bool {
			return covers(&admissionregistrationv1.NamedRuleWithOperations{RuleWithOperations: rule}, creates, kinds.Builtin().Named(state.Pods))
		}) {
			who = append(who, name)
		}
	}
	switch o := obj.(type) {
	case *admissionregistrationv1.MutatingWebhookConfiguration:
		for i := range o.Webhooks {
			add("webhook "+o.Webhooks[i].Name, o.Webhooks[i].Rules)
		}
	case *admissionregistrationv1.ValidatingWebhookConfiguration:
		for i := range o.Webhooks {
			add("webhook "+o.Webhooks[i].Name, o.Webhooks[i].Rules)
		}
	case *admissionregistrationv1.ValidatingAdmissionPolicy:
		var rules []admissionregistrationv1.RuleWithOperations
		for _, rule := range kinds.Deref(o.Spec.MatchConstraints).ResourceRules {
			rules = append(rules, rule.RuleWithOperations)
		}
		add("policy "+o.Name, rules)
	}
	return who
}
