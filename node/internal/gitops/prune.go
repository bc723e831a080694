package gitops

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
)

// This file keeps pruning from taking too much. The node decides that, not the child: an account may be allowed to delete an
// object, and not to see what goes with it.

const (
	// fewMax is how many objects a commit may always prune. Two of three are most, too, but that is everyday work.
	fewMax   = 2
	namedMax = 5 // objects in a message
)

// neverPruned hold data, or other objects, that no commit could bring back.
var neverPruned = []string{
	"PersistentVolumeClaim", "PersistentVolume", "Namespace", "CustomResourceDefinition", "VolumeSnapshot", "Snapshot", "Node", "Revocation",
}

// ownersOfData finds everything that owns an object of those kinds, directly or through others, and names one such object for each.
// References are followed by name and not by UID, since an object keeps the dependants of its former UIDs.
func ownersOfData(now *cache.State) map[cache.Key]string {
	rows := map[schema.GroupKind]*state.Kind{}
	for kind := range kinds.In(now).Rows() {
		rows[schema.FromAPIVersionAndKind(kind.APIVersion, kind.Kind).GroupKind()] = kind
	}
	owners := map[cache.Key]string{}
	climb := func(from cache.Object, data string) {
		for next := []cache.Object{from}; len(next) > 0; next = next[1:] {
			for _, ref := range (&unstructured.Unstructured{Object: next[0].Value()}).GetOwnerReferences() {
				kind := rows[schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind).GroupKind()]
				if kind == nil {
					continue
				}
				key := cache.Key{Resource: kind.Resource, Name: ref.Name}
				if !kind.Cluster {
					key.Namespace = next[0].Namespace
				}
				if owner := now.Find(key); owner != nil && owners[key] == "" {
					owners[key], next = data, append(next, *owner)
				}
			}
		}
	}
	for kind := range kinds.In(now).Rows() {
		if slices.Contains(neverPruned, kind.Kind) {
			for _, o := range now.List(kind.Resource, "") {
				climb(o, nameOf(kind.Kind, o.Namespace, o.Name))
			}
		}
	}
	return owners
}

func nameOf(kind, namespace, name string) string {
	return kind + " " + strings.TrimPrefix(namespace+"/"+name, "/")
}

// prunesMost says what a commit with some marks would prune, if that is more than half of what could be pruned; else it is empty.
// A Compose service counts once, since its Secrets get new names with every change.
func prunesMost(now *cache.State, applied []holonv1.GitObject, sortedMarks []string) string {
	var gone []string
	all := 0
	for _, a := range applied {
		o := now.Find(cache.Key{Resource: a.Resource, Namespace: a.Namespace, Name: a.Name})
		if o == nil || a.Lasts || a.Owns != "" {
			continue
		}
		value := o.Value()
		labels := cache.MetaMap(value, "labels")
		if cache.MetaString(value, "deletionTimestamp") != "" || labels[defaults.ProjectLabel] != nil && !state.Plans(a.Resource) {
			continue
		}
		all++
		mark, _ := labels[state.GitLabel].(string)
		if _, stays := slices.BinarySearch(sortedMarks, mark); !stays {
			gone = append(gone, nameOf(a.Kind, a.Namespace, a.Name))
		}
	}
	if len(gone) <= fewMax || 2*len(gone) <= all {
		return ""
	}
	text := fmt.Sprintf("would prune %d of %d objects: %s", len(gone), all, strings.Join(gone[:min(len(gone), namedMax)], ", "))
	if len(gone) > namedMax {
		text += " and others"
	}
	return text
}
