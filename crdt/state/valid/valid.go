// Package valid says what Kubernetes would not accept of an object, and fills in
// what it would: the rules and defaults of Kubernetes 1.35 for the fields that
// holon honours. It is pure, so that a merge can be judged as a request is.
package valid

import (
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Rules are what completing and judging objects of one kind needs.
type Rules struct {
	New func() runtime.Object
	// Default fills in what Kubernetes would; nil: nothing.
	Default func(runtime.Object)
	// Whole judges an object, Create what only the server may set, Update what may not change;
	// the last two may be nil.
	Whole  func(runtime.Object) field.ErrorList
	Create func(runtime.Object) field.ErrorList
	Update func(obj, old runtime.Object) field.ErrorList
	// Lenient: no merge of two valid objects is held to be invalid, because nothing runs by it
	// or because it is sealed.
	Lenient bool
}

// Resources are those that have rules, sorted.
func Resources() []string { return slices.Sorted(maps.Keys(rules)) }

// Of gives the rules of a resource; ok is false if it has none.
func Of(resource string) (r Rules, ok bool) {
	r, ok = rules[resource]
	return r, ok
}

func of[T any, P interface {
	*T
	runtime.Object
}]() runtime.Object {
	return P(new(T))
}

func on[T runtime.Object](f func(T) field.ErrorList) func(runtime.Object) field.ErrorList {
	return func(o runtime.Object) field.ErrorList { return f(o.(T)) }
}

func onUpdate[T runtime.Object](f func(obj, old T) field.ErrorList) func(obj, old runtime.Object) field.ErrorList {
	return func(obj, old runtime.Object) field.ErrorList { return f(obj.(T), old.(T)) }
}

func by[T runtime.Object](f func(T)) func(runtime.Object) {
	return func(o runtime.Object) { f(o.(T)) }
}

// Judge says what is wrong with an object, given as JSON data with its metadata. Old is the
// object that it replaces, or nil. Zero and lenient rules accept everything.
func (k Rules) Judge(value, old map[string]any) error {
	if k.New == nil || k.Lenient {
		return nil
	}
	obj, err := k.read(value)
	if err != nil {
		return err
	}
	errs := k.Whole(obj)
	if old != nil && k.Update != nil {
		before, err := k.read(old)
		if err != nil {
			return err
		}
		errs = append(errs, k.Update(obj, before)...)
	}
	return First(errs).ToAggregate()
}

func (k Rules) read(value map[string]any) (runtime.Object, error) {
	obj := k.New()
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(value, obj); err != nil {
		return nil, fmt.Errorf("not an object of this kind: %w", err)
	}
	return obj, nil
}

// errorsMax bounds the errors that one refusal names.
const errorsMax = 100

// First shortens a long list of errors, and says so. The library's time to put a list into words grows with the square of its length.
func First(errs field.ErrorList) field.ErrorList {
	if len(errs) <= errorsMax {
		return errs
	}
	rest := *errs[errorsMax]
	rest.Detail += fmt.Sprintf(" (and %d more errors)", len(errs)-errorsMax-1)
	return append(errs[:errorsMax:errorsMax], &rest)
}
