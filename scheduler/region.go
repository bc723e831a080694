package scheduler

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// Region is where a volume can be reached from, as its nodeAffinity says.
type Region struct{ terms nodeAffinity }

// RegionOf reads a nodeAffinity; nil: the volume can be reached from every node.
func RegionOf(a *corev1.VolumeNodeAffinity) *Region {
	if a == nil || a.Required == nil {
		return nil
	}
	r := &Region{nodeAffinity{requires: true}}
	for i := range a.Required.NodeSelectorTerms {
		r.terms.required = append(r.terms.required, parseTerm(&a.Required.NodeSelectorTerms[i]))
	}
	return r
}

// Has reports whether a node is in the region.
func (r *Region) Has(n *Node) bool { return r == nil || r.terms.allows(n) }

// elsewhere reports whether the volumes of a slot cannot be had on a node.
func (v *View) elsewhere(pin *Pin, node string) bool {
	if n := v.Node(node); n != nil {
		return pin.excludes(n)
	}
	return pin.Node != "" && pin.Node != node
}

func (pin *Pin) excludes(n *Node) bool {
	return pin.Node != "" && pin.Node != n.Name || pin.Replicates && n.NoReplicas ||
		slices.ContainsFunc(pin.Regions, func(r *Region) bool { return !r.Has(n) })
}
