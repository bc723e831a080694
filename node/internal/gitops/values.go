package gitops

import (
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/internal/shell/object"
)

// values are those of a source at one moment. A task gets the same that its run's digest was made of. They never change.
type values struct {
	all    map[string]string
	err    error
	digest string // differs from that of every run if err is set

	of *state.GitSource
	rv uint64 // of the ConfigMap; 0: there is none
}

// refreshed returns v itself unless the source or its ConfigMap has changed.
func (v *values) refreshed(now *cache.State, g *state.GitSource) *values {
	next := values{of: g}
	var from *cache.Object
	if g.Spec.ValuesFrom != "" {
		if from = now.Find(cache.Key{Resource: state.ConfigMaps, Namespace: g.Namespace, Name: g.Spec.ValuesFrom}); from != nil {
			next.rv = from.RV
		}
	}
	if v != nil && v.of == g && v.rv == next.rv {
		return v
	}
	if next.all, next.err = mergedValues(g, from); next.err != nil {
		next.digest = next.err.Error()
	} else {
		next.digest = state.GitValuesDigest(next.all)
	}
	return &next
}

func mergedValues(g *state.GitSource, from *cache.Object) (map[string]string, error) {
	if g.Spec.ValuesFrom == "" {
		return g.Spec.Values.Map(), nil
	}
	if from == nil {
		return nil, fmt.Errorf("there is no ConfigMap %s in namespace %s; create it with the values", g.Spec.ValuesFrom, g.Namespace)
	}
	typed, err := object.Typed[corev1.ConfigMap]([]cache.Object{*from})
	if err != nil {
		return nil, err
	}
	if len(typed[0].BinaryData) > 0 {
		return nil, fmt.Errorf("the ConfigMap %s has binaryData, but values must be text", from.Name)
	}
	if err := state.CheckGitValues(typed[0].Data); err != nil {
		return nil, fmt.Errorf("in the ConfigMap %s, %w", from.Name, err)
	}
	all := map[string]string{}
	maps.Copy(all, typed[0].Data)
	maps.Copy(all, g.Spec.Values.Map())
	return all, nil
}
