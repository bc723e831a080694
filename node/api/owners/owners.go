// Package owners says who owns which field of an object, which stands in its
// metadata.managedFields (KEP-555). holon keeps it from an object's first server-side
// apply on; what was there before belongs to "before-first-apply", as in Kubernetes for
// objects older than ownership. Most objects never see such an apply, and the entries
// would add a third to the size of a small one, on every node. Custom objects have them from the start.
package owners

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"holon/crdt/state"
	merges "holon/crdt/state/schema"
	"holon/node/api/kinds"
)

// Apply merges what a manager applies into live, nil for an object that is
// not there yet. The result holds the new managedFields. It fails with a
// conflict that names fields and owners, unless force takes them over.
func Apply(k *kinds.Kind, live, config map[string]any, manager string, force bool) (map[string]any, error) {
	return part{kind: k}.apply(live, config, manager, force)
}

// ApplyStatus is Apply through the status subresource.
func ApplyStatus(k *kinds.Kind, live, config map[string]any, manager string, force bool) (map[string]any, error) {
	untracked := Of(live) == nil
	config = maps.Clone(config)
	maps.DeleteFunc(config, func(field string, _ any) bool { return state.IsBody(field) })
	value, err := part{k, status}.apply(live, config, manager, force || untracked)
	if err == nil && untracked { // holon has derived most of what was there, and nobody is to conflict with that
		Set(value, slices.DeleteFunc(Of(value), func(entry any) bool { return timeless(entry)["manager"] != manager }))
	}
	return value, err
}

// Update says who owns what after a manager changed live into value by other means than apply. It begins from value's
// managedFields if the client has sent some, and changes nothing else. live is nil for a new custom object.
func Update(k *kinds.Kind, live, value map[string]any, manager string) error {
	return part{kind: k}.update(live, value, manager)
}

// UpdateThrough is Update through a subresource, if sub is not empty.
func UpdateThrough(sub string, k *kinds.Kind, live, value map[string]any, manager string) error {
	return part{k, sub}.update(live, value, manager)
}

// part is the objects of a kind, or a subresource of them.
type part struct {
	kind *kinds.Kind
	sub  string
}

const status = "status"

func (p part) apply(live, config map[string]any, manager string, force bool) (map[string]any, error) {
	owners, err := p.owners()
	if err != nil {
		return nil, err
	}
	after, err := owners.Apply(p.copyOf(live), p.copyOf(config), manager, force)
	if err != nil {
		if apierrors.ReasonForError(err) != "" {
			return nil, err
		}
		return nil, apierrors.NewBadRequest("the object cannot be applied: " + err.Error())
	}
	value := after.(*unstructured.Unstructured).Object
	if live != nil && sameButForTimes(Of(value), Of(live)) {
		Set(value, Of(live))
	}
	return value, nil
}

func (p part) update(live, value map[string]any, manager string) error {
	if live != nil && Of(live) == nil && Of(value) == nil {
		return nil
	}
	owners, err := p.owners()
	if err != nil {
		return err
	}
	now := Of(owners.UpdateNoErrors(p.copyOf(live), p.copyOf(value), manager).(*unstructured.Unstructured).Object)
	if sameButForTimes(now, Of(live)) {
		now = Of(live)
	}
	Set(value, now)
	return nil
}

// copyOf is a deep copy that the library may change, without a status that is not this part's to write.
func (p part) copyOf(value map[string]any) *unstructured.Unstructured {
	shallow := map[string]any{"apiVersion": p.kind.GroupVersion().String(), "kind": p.kind.Kind}
	if maps.Copy(shallow, value); !p.ownsStatus() {
		delete(shallow, status)
	}
	return &unstructured.Unstructured{Object: runtime.DeepCopyJSON(shallow)}
}

func (p part) ownsStatus() bool { return p.sub == status || p.kind.WritesStatus() }

// made has the field manager of each built-in part that was asked for, by group, version, kind and subresource:
// making one reads the whole schema.
var made sync.Map

// madeFor is a field manager and the row that it was made from. A kind that is defined again gets a new one.
type madeFor struct {
	kind    *kinds.Kind
	manager *managedfields.FieldManager
}

func (p part) owners() (*managedfields.FieldManager, error) {
	k := p.kind
	if k.Custom != nil {
		memo, err := k.Custom.Memo("owners/"+p.sub, func(of *merges.Type) (any, error) { return p.newOwners(of) })
		owners, _ := memo.(*managedfields.FieldManager)
		return owners, err
	}
	name := k.GroupVersionKind.String() + "/" + p.sub
	if there, ok := made.Load(name); ok && there.(madeFor).kind == k {
		return there.(madeFor).manager, nil
	}
	owners, err := p.newOwners(builtinType(k))
	if err == nil {
		made.Store(name, madeFor{k, owners})
	}
	return owners, err
}

func (p part) newOwners(of *merges.Type) (*managedfields.FieldManager, error) {
	// The note of kubectl's client-side apply is nobody's: kubectl keeps it up to date by an apply of its own, and does not force.
	k, nobodys := p.kind, fieldpath.NewSet(fieldpath.MakePathOrDie("metadata", "annotations", corev1.LastAppliedConfigAnnotation))
	ignored := map[fieldpath.APIVersion]fieldpath.Filter{fieldpath.APIVersion(k.GroupVersion().String()): fieldpath.NewExcludeSetFilter(nobodys)}
	owners, err := managedfields.NewDefaultCRDFieldManager(
		mergeTypesOf(of), oneVersion{}, oneVersion{}, oneVersion{}, k.GroupVersionKind, k.GroupVersion(), p.sub, ignored)
	if err != nil {
		return nil, fmt.Errorf("ownership of the fields of a %s: %w", k.Kind, err)
	}
	return owners, nil
}

// oneVersion converts, defaults and makes unstructured objects of kinds that have
// one version each. Defaults come later, from the kind's own function.
type oneVersion struct{}

func (oneVersion) Convert(in, out, _ any) error {
	return fmt.Errorf("a %T is not converted to a %T here", in, out) // nobody asks
}

func (oneVersion) ConvertToVersion(in runtime.Object, _ runtime.GroupVersioner) (runtime.Object, error) {
	return in, nil
}

func (oneVersion) ConvertFieldLabel(_ schema.GroupVersionKind, label, value string) (string, string, error) {
	return label, value, nil
}

func (oneVersion) Default(runtime.Object) {}

func (oneVersion) New(schema.GroupVersionKind) (runtime.Object, error) {
	return &unstructured.Unstructured{Object: map[string]any{}}, nil
}

// Take moves the managedFields of an object into a list.
func Take(m metav1.Object, into *[]any) error {
	for _, entry := range m.GetManagedFields() {
		value, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&entry)
		if err != nil {
			return err
		}
		*into = append(*into, value)
	}
	m.SetManagedFields(nil)
	return nil
}

func Of(value map[string]any) []any {
	m, _ := value["metadata"].(map[string]any)
	entries, _ := m["managedFields"].([]any)
	return entries
}

func Set(value map[string]any, entries []any) {
	m, _ := value["metadata"].(map[string]any)
	if len(entries) == 0 {
		delete(m, "managedFields")
		return
	}
	m["managedFields"] = entries
}

// sameButForTimes compares entries as Kubernetes does before it calls an apply a
// change: saying the same again is none.
func sameButForTimes(a, b []any) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range a {
		x, y := timeless(a[i]), timeless(b[i])
		if !reflect.DeepEqual(x, y) {
			return false
		}
	}
	return true
}

func timeless(entry any) map[string]any {
	m, _ := entry.(map[string]any)
	out := make(map[string]any, len(m))
	for name, v := range m {
		if name != "time" {
			out[name] = v
		}
	}
	return out
}
