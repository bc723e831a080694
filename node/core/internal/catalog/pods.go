package catalog

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// PodMeta is what users wrote on a derived pod.
type PodMeta struct {
	Labels      map[string]string `json:"labels,omitempty"`
	Annotations map[string]string `json:"annotations,omitempty"`
	Status      map[string]any    `json:"status,omitempty"` // see state.KeptStatus
}

// PodMeta finds it by the pod's UID; zero if users wrote nothing.
func (c *Catalog) PodMeta(uid string) PodMeta { return c.podMeta[uid] }

func (c *Catalog) readPodMeta(key state.Key, rec *crdt.Record) error {
	_, _, uid := key.Split()
	obj, ok, err := state.DecodeObject(rec)
	if err != nil {
		return err
	}
	delete(c.podMeta, uid)
	if ok {
		var m PodMeta
		if err := state.Convert(obj.Value, &m); err != nil {
			return err
		}
		c.podMeta[uid] = m
	}
	c.env.Journal.Note(step.PodMetaChanged)
	return nil
}

// Priority is the priority of the pods of a spec.
func (c *Catalog) Priority(spec *corev1.PodSpec) int32 { return c.priorities.Of(spec) }

func (c *Catalog) readPriority(key state.Key, rec *crdt.Record) error {
	class, ok, err := state.DecodePriorityClass(key, rec)
	if err != nil {
		return err
	}
	_, _, name := key.Split()
	c.priorities.Put(name, class, ok)
	c.env.Journal.Note(step.PriorityChanged)
	return nil
}

// Policies are the pod selectors of a namespace's NetworkPolicies, by name.
func (c *Catalog) Policies(namespace string) map[string]labels.Selector { return c.policies[namespace] }

func (c *Catalog) readPolicy(key state.Key, rec *crdt.Record) error {
	selector, err := state.DecodePolicySelector(key, rec)
	if err != nil {
		return err
	}
	if _, namespace, name := key.Split(); selector == nil {
		step.DeleteIn(c.policies, namespace, name)
	} else {
		step.SetIn(c.policies, namespace, name, selector)
	}
	c.env.Journal.Note(step.PolicyChanged)
	return nil
}

// Budgets are the PodDisruptionBudgets of a namespace, by name.
func (c *Catalog) Budgets(namespace string) map[string]*state.Budget { return c.budgets[namespace] }

func (c *Catalog) readBudget(key state.Key, rec *crdt.Record) error {
	b, err := state.DecodeBudget(key, rec)
	if err != nil {
		return err
	}
	_, namespace, name := key.Split()
	if step.DeleteIn(c.budgets, namespace, name); b != nil {
		step.SetIn(c.budgets, namespace, name, b)
	}
	return nil
}
