package podspec

import (
	"holon/crdt/state"
	"holon/crdt/state/defaults"
)

// adopted reports whether the cluster has adopted a default.
func (p *Pod) adopted(name defaults.Name) bool {
	obj, _, _ := state.DecodeObject(p.Record(state.MakeKey(state.Namespaces, "", defaults.ClusterRecord))) // unreadable: nothing is
	meta, _ := obj.Value["metadata"].(map[string]any)
	notes, _ := meta["annotations"].(map[string]any)
	return notes[name.Annotation()] == string(defaults.Adopted)
}
