package state

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state/valid"
)

// Amendment is what clients have written on a derived pod. It is stored under the pod's UID as a PodMeta record, and laid
// over what follows from the template. A pod whose amendment no longer fits its workload is handed over; see Taken.
type Amendment struct {
	Labels      map[string]string `json:"labels,omitempty"`
	Annotations map[string]string `json:"annotations,omitempty"`
	Dropped     struct {
		Labels      map[string]bool `json:"labels,omitempty"`
		Annotations map[string]bool `json:"annotations,omitempty"`
	} `json:"dropped"`
	Owners []metav1.OwnerReference `json:"owners,omitempty"` // besides its workload
	Spec   *SpecAmendment          `json:"spec,omitempty"`
	Status map[string]any          `json:"status,omitempty"` // see KeptStatus
}

// SpecAmendment holds the changes allowed on a running pod: new resources, and debug containers.
type SpecAmendment struct {
	Generation int64                                  `json:"generation"`
	Resources  map[string]corev1.ResourceRequirements `json:"resources,omitempty"` // by container
	Ephemeral  []corev1.EphemeralContainer            `json:"ephemeral,omitempty"`
}

// AmendedSpec is the register of a SpecAmendment.
const AmendedSpec = "/spec"

// Amend gives the registers of an Amendment that go and come when a pod changes from one form to the next, but for its status.
func Amend(old, next *corev1.Pod) (gone, values map[string][]byte) {
	gone, values = map[string][]byte{}, map[string][]byte{}
	marks := func(field string, was, is map[string]string) {
		for key, value := range was {
			if _, stays := is[key]; !stays {
				gone["/"+field+"/"+escape(key)], values["/dropped/"+field+"/"+escape(key)] = EncodeRegister(value), EncodeRegister(true)
			}
		}
		for key, value := range is {
			if before, had := was[key]; !had || before != value {
				values["/"+field+"/"+escape(key)] = EncodeRegister(value)
			}
		}
	}
	marks("labels", old.Labels, next.Labels)
	marks("annotations", old.Annotations, next.Annotations)
	if owners := otherOwners(next); !equality.Semantic.DeepEqual(owners, otherOwners(old)) {
		if gone["/owners"] = EncodeRegister(otherOwners(old)); len(owners) > 0 {
			values["/owners"] = EncodeRegister(owners)
		}
	}
	if !equality.Semantic.DeepEqual(old.Spec.EphemeralContainers, next.Spec.EphemeralContainers) || !slices.Equal(Sizes(&old.Spec), Sizes(&next.Spec)) {
		spec := SpecAmendment{Generation: max(old.Generation, 1) + 1, Resources: map[string]corev1.ResourceRequirements{}, Ephemeral: next.Spec.EphemeralContainers}
		for _, c := range Serving(&next.Spec) {
			spec.Resources[c.Name] = c.Resources
		}
		values[AmendedSpec] = EncodeRegister(spec)
	}
	return gone, values
}

func otherOwners(p *corev1.Pod) []metav1.OwnerReference {
	return slices.DeleteFunc(slices.Clone(p.OwnerReferences), func(o metav1.OwnerReference) bool { return valid.Derives(&o) })
}

// Controlled reports whether somebody else has named itself as the pod's controller.
func (a *Amendment) Controlled() bool {
	return a != nil && slices.ContainsFunc(a.Owners, func(o metav1.OwnerReference) bool { return valid.Deref(o.Controller) })
}

// Generation returns the amended pod's metadata.generation.
func (a *Amendment) Generation() int64 {
	if a == nil || a.Spec == nil {
		return 1
	}
	return a.Spec.Generation
}

// Apply is a template with the amendment. It shares all that stays with t.
func (a *SpecAmendment) Apply(t *corev1.PodTemplateSpec) *corev1.PodTemplateSpec {
	amended := *t
	spec := &amended.Spec
	spec.EphemeralContainers, spec.InitContainers, spec.Containers = a.Ephemeral, slices.Clone(spec.InitContainers), slices.Clone(spec.Containers)
	for _, list := range [][]corev1.Container{spec.InitContainers, spec.Containers} {
		for i := range list {
			if resources, ok := a.Resources[list[i].Name]; ok {
				list[i].Resources = resources
			}
		}
	}
	return &amended
}

// mark drops from a pod's labels and annotations what clients have removed, and adds their owners.
func (a *Amendment) mark(meta, labels, notes map[string]any) {
	if a == nil {
		return
	}
	drop := func(from map[string]any, dropped map[string]bool, again map[string]string) {
		maps.DeleteFunc(from, func(key string, _ any) bool { _, back := again[key]; return dropped[key] && !back })
	}
	drop(labels, a.Dropped.Labels, a.Labels)
	drop(notes, a.Dropped.Annotations, a.Annotations)
	merge(labels, a.Labels)
	owners, _ := meta["ownerReferences"].([]any)
	for _, o := range a.Owners {
		if owner, err := Unstructured(o); err == nil && !valid.Deref(o.Controller) { // a pod shows one controller, until it is handed over
			owners = append(owners, owner)
			meta["ownerReferences"] = owners
		}
	}
}
