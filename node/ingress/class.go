package ingress

import (
	"fmt"

	networkingv1 "k8s.io/api/networking/v1"

	"holon/crdt/state"
)

// Controller is what an IngressClass names whose Ingresses are served here.
const Controller = state.IngressController

const classAnnotation = state.IngressClassAnnotation

// belongs says whether an Ingress is to be served here, and if nobody would tell its author otherwise, why not.
func belongs(classes []*networkingv1.IngressClass, o *networkingv1.Ingress) (why string, ours bool) {
	name := state.IngressClassOf(o)
	ours, known := state.ServesIngress(classes, name)
	if !known {
		why = fmt.Sprintf("there is no IngressClass %s: name holon, or none, and it is served here", name)
	}
	return why, ours
}
