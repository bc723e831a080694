package manifests

import (
	"fmt"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"holon/crdt/state"
)

// uplinkSecret has the key with which a site speaks to its hub.
const uplinkSecret = "kube-system/" + state.UplinkSecret

// offLimits fails for an object that decides what the source applies next, and which it therefore must neither write nor prune.
func (run *checkoutRun) offLimits(apiVersion, kind, namespace, name string) error {
	of, name := schema.FromAPIVersionAndKind(apiVersion, kind).GroupKind().String(), namespace+"/"+name
	switch {
	case run.order.Release && (of == "Uplink.holon.dev" || of == "GitSource.holon.dev"):
		return fmt.Errorf("a release must have no %s, which could cut the site off from its hub; remove it from the repository", kind)
	case run.order.Release && of == "Secret" && name == uplinkSecret:
		return fmt.Errorf("a release must not have the Secret %s, which links the site to its hub; remove it from the repository", name)
	case of == "ConfigMap" && name == run.order.ValuesFrom: // each run could change the values, and so call for another
		return fmt.Errorf("the ConfigMap %s has this source's own values; apply it by hand, or with another source", name)
	}
	return nil
}
