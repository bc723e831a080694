// Package custom serves the kinds that users define: it turns CustomResourceDefinitions into rows of the API, and prunes, defaults,
// validates and converts their objects, with Kubernetes' own libraries. Schemas are compiled when they are used, and dropped afterwards.
package custom

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/version"

	"holon/crdt/state"
	"holon/node/api/kinds"
)

// Set is the definitions that a node has. The zero value is empty. It is not safe for concurrent use, but the kinds that it makes are.
type Set struct {
	all map[string]*definition // by resource
}

// definition is one spec of a CustomResourceDefinition.
type definition struct {
	*state.Definition
	spec     apiextensionsv1.CustomResourceDefinitionSpec // without schemas
	sum      [sha256.Size]byte
	stored   func() map[string]any
	row      *state.Kind
	versions []*Version
	served   []*kinds.Kind
	deleting atomic.Bool
}

// Put takes a definition, and a function that gives its stored form. Its kinds stay the same rows unless its spec has changed,
// so that their watches go on.
func (s *Set) Put(is *state.Definition, stored func() map[string]any) error {
	value := stored()
	spec, err := json.Marshal(value["spec"])
	if err != nil {
		return err
	}
	d, sum := s.all[is.Resource], sha256.Sum256(spec)
	if d == nil || d.sum != sum || d.Born != is.Born {
		d = &definition{Definition: is, sum: sum, stored: stored, row: is.Kind()}
		if err := json.Unmarshal(spec, &d.spec); err != nil {
			return fmt.Errorf("%s: %w", is.Resource, err)
		}
		d.makeVersions()
	}
	meta, _ := value["metadata"].(map[string]any)
	d.deleting.Store(meta["deletionTimestamp"] != nil)
	if s.all == nil {
		s.all = map[string]*definition{}
	}
	s.all[is.Resource] = d
	return nil
}

// Remove forgets a definition.
func (s *Set) Remove(resource string) { delete(s.all, resource) }

// Kinds is the built-in set with the defined kinds. taken says which name each of the other definitions cannot have.
func (s *Set) Kinds() (set *kinds.Registry, taken map[string]string, err error) {
	var all []*state.Definition
	for _, d := range s.all {
		all = append(all, d.Definition)
	}
	accepted, taken := state.Accepted(all)
	var served []*kinds.Kind
	var rows []*state.Kind
	for _, is := range accepted {
		served, rows = append(served, s.all[is.Resource].served...), append(rows, s.all[is.Resource].row)
	}
	slices.SortFunc(served, func(a, b *kinds.Kind) int { // discovery prefers the first version of a group
		return cmp.Or(cmp.Compare(a.Group, b.Group), version.CompareKubeAwareVersionStrings(b.Version, a.Version), cmp.Compare(a.Plural, b.Plural))
	})
	set, err = kinds.Builtin().WithCustom(served, rows)
	return set, taken, err
}

func (d *definition) makeVersions() {
	for i := range d.spec.Versions {
		v := &Version{of: d, spec: &d.spec.Versions[i]}
		if d.versions = append(d.versions, v); v.spec.Served {
			d.served = append(d.served, kinds.NewCustom(d.row, &d.spec, v.spec, v))
		}
	}
}

// version finds one by its name; nil if there is none.
func (d *definition) version(name string) *Version {
	if at := slices.IndexFunc(d.versions, func(v *Version) bool { return v.spec.Name == name }); at >= 0 {
		return d.versions[at]
	}
	return nil
}

// WithStatus adds to the stored form of a CustomResourceDefinition what is derived of its status. taken is as Kinds says.
func WithStatus(value map[string]any, taken string) map[string]any {
	meta, _ := value["metadata"].(map[string]any)
	spec, _ := value["spec"].(map[string]any)
	kept, _ := value["status"].(map[string]any)
	status := map[string]any{"acceptedNames": spec["names"]}
	maps.Copy(status, kept)
	var conditions []any
	say := func(what string, is bool, since any, reason, message string) {
		conditions = append(conditions, map[string]any{
			"type": what, "status": map[bool]string{true: "True", false: "False"}[is], "lastTransitionTime": since, "reason": reason, "message": message,
		})
	}
	if born := meta["creationTimestamp"]; taken == "" {
		say("NamesAccepted", true, born, "NoConflicts", "no conflicts found")
		say("Established", true, born, "InitialNamesAccepted", "the initial names have been accepted")
	} else {
		status["acceptedNames"] = map[string]any{"plural": "", "kind": ""}
		say("NamesAccepted", false, born, "NameConflict", fmt.Sprintf("%q is already in use", taken))
		say("Established", false, born, "NotAccepted", "not all names are accepted")
	}
	if since := meta["deletionTimestamp"]; since != nil {
		say("Terminating", true, since, "InstanceDeletionInProgress", "its objects are being deleted; their finalizers may hold them")
	}
	others, _ := kept["conditions"].([]any)
	status["conditions"], status["storedVersions"] = append(conditions, others...), storedVersions(spec, kept)
	value["status"] = status
	return value
}

// storedVersions are those that a status lists, and the present storage version.
func storedVersions(spec, status map[string]any) []any {
	listed, _ := status["storedVersions"].([]any)
	versions, _ := spec["versions"].([]any)
	for _, v := range versions {
		if v, _ := v.(map[string]any); v["storage"] == true && !slices.Contains(listed, v["name"]) {
			listed = append(slices.Clip(listed), v["name"])
		}
	}
	return listed
}

// pathOf splits a path such as .spec.replicas.
func pathOf(dotted string) []string { return strings.Split(strings.TrimPrefix(dotted, "."), ".") }
