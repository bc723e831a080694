package catalog

import (
	corev1 "k8s.io/api/core/v1"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// amended is an amendment, with the last template that it was applied to.
type amended struct {
	state.Amendment
	from, made *corev1.PodTemplateSpec
}

// Amendment is what clients have written on a derived pod; nil if nothing.
func (c *Catalog) Amendment(namespace, pod string) *state.Amendment {
	if a := c.amendments[namespace][pod]; a != nil {
		return &a.Amendment
	}
	return nil
}

// Amended reports whether any pod of a namespace has an amendment.
func (c *Catalog) Amended(namespace string) bool { return len(c.amendments[namespace]) > 0 }

// AmendedTemplate is a template as one pod has it. The result is the same pointer until either changes.
func (c *Catalog) AmendedTemplate(namespace, pod string, t *corev1.PodTemplateSpec) *corev1.PodTemplateSpec {
	a := c.amendments[namespace][pod]
	if a == nil || a.Spec == nil || t == nil {
		return t
	}
	if a.from != t {
		a.from, a.made = t, a.Spec.Apply(t)
	}
	return a.made
}

func (c *Catalog) readAmendment(key state.Key, rec *crdt.Record) error {
	_, namespace, pod := key.Split()
	var a amended
	_, ok, err := state.DecodeInto(key, rec, &a.Amendment)
	if err != nil {
		return err
	}
	if step.DeleteIn(c.amendments, namespace, pod); ok {
		step.SetIn(c.amendments, namespace, pod, &a)
	}
	c.env.Journal.Note(step.PodMetaChanged)
	return nil
}
