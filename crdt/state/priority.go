package state

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"

	"holon/crdt"
)

// PriorityClass names a priority: the greater, the more urgent.
type PriorityClass struct {
	Name    string
	Value   int32
	Default bool // of pods that name no class
	Patient bool // its pods wait for room, and preempt nobody
}

// Kubernetes' own classes are always there.
var systemClasses = map[string]int32{"system-cluster-critical": 2000000000, "system-node-critical": 2000001000}

// SystemClasses names them.
func SystemClasses() []string { return slices.Sorted(maps.Keys(systemClasses)) }

// SystemPriority is the priority of one of Kubernetes' own classes.
func SystemPriority(class string) (value int32, ok bool) {
	value, ok = systemClasses[class]
	return value, ok
}

// DecodePriorityClass reads a class from its record; ok is false if it is gone.
func DecodePriorityClass(key Key, rec *crdt.Record) (c PriorityClass, ok bool, err error) {
	var typed schedulingv1.PriorityClass
	_, ok, err = DecodeInto(key, rec, &typed)
	if err != nil || !ok {
		return c, false, err
	}
	_, _, name := key.Split()
	patient := or(typed.PreemptionPolicy, "") == corev1.PreemptNever
	return PriorityClass{Name: name, Value: typed.Value, Default: typed.GlobalDefault, Patient: patient}, true, nil
}

// Priorities are the classes that are known. The zero value knows Kubernetes' own.
type Priorities struct {
	classes map[string]PriorityClass
	preset  PriorityClass // of pods that name no class
}

// Put takes over a class; there is false if it is gone.
func (p *Priorities) Put(name string, class PriorityClass, there bool) {
	if p.classes == nil {
		p.classes = map[string]PriorityClass{}
	}
	if delete(p.classes, name); there {
		p.classes[name] = class
	}
	p.preset = PriorityClass{}
	first := true
	for _, c := range p.classes { // of several defaults the least, as in Kubernetes
		if c.Default && (first || c.Value < p.preset.Value || c.Value == p.preset.Value && c.Patient) {
			p.preset, first = c, false
		}
	}
}

// Of is the priority of a pod. One whose class is not known (yet) has the least that a
// pod without a class may have: it takes nothing from anybody by mistake.
func (p *Priorities) Of(spec *corev1.PodSpec) int32 {
	name := spec.PriorityClassName
	if name == "" {
		return p.preset.Value
	}
	if value, ok := SystemPriority(name); ok {
		return value
	}
	if c, ok := p.classes[name]; ok {
		return c.Value
	}
	return min(p.preset.Value, 0)
}

// Preempts reports whether a pod may take the room of pods of lower priority.
func (p *Priorities) Preempts(spec *corev1.PodSpec) bool {
	class := p.preset
	if name := spec.PriorityClassName; name != "" {
		class = p.classes[name]
	}
	return !class.Patient && or(spec.PreemptionPolicy, "") != corev1.PreemptNever
}
