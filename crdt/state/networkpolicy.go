package state

import (
	"cmp"

	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"holon/crdt"
)

// PolicyUnsupported is why a node refuses a run whose NetworkPolicy it cannot enforce.
const PolicyUnsupported = "NetworkPolicyUnsupported"

// Enforcement is whether a node can enforce NetworkPolicies. Older versions say nothing.
type Enforcement struct {
	Able   bool   `cbor:"1,keyasint,omitempty"`
	Reason string `cbor:"2,keyasint,omitempty"` // if it is not
}

// WhyNot is empty for a node that is able.
func (e Enforcement) WhyNot() string {
	if e.Able {
		return ""
	}
	return cmp.Or(e.Reason, "its version of holon is too old")
}

// DecodePolicySelector reads which pods a NetworkPolicy selects; nil if it is gone.
func DecodePolicySelector(key Key, rec *crdt.Record) (labels.Selector, error) {
	var typed networkingv1.NetworkPolicy
	_, ok, err := DecodeInto(key, rec, &typed)
	if err != nil || !ok {
		return nil, err
	}
	return metav1.LabelSelectorAsSelector(&typed.Spec.PodSelector)
}

// SelectedBy reports whether any of the NetworkPolicies of its namespace applies to a pod. As in Kubernetes, none does
// to a pod in the host's network.
func (p *PodFace) SelectedBy(policies map[string]labels.Selector) bool {
	if p.Template == nil || p.Template.Spec.HostNetwork {
		return false
	}
	set := p.LabelSet()
	for _, selector := range policies {
		if selector.Matches(set) {
			return true
		}
	}
	return false
}
