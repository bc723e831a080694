package catalog

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// Priority is the priority of the pods of a spec.
func (c *Catalog) Priority(spec *corev1.PodSpec) int32 { return c.priorities.Of(spec) }

// Preempts reports whether their class lets them take the room of others.
func (c *Catalog) Preempts(spec *corev1.PodSpec) bool { return c.priorities.Preempts(spec) }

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
