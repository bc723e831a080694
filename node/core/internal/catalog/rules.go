package catalog

import (
	"maps"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt"
	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/core/internal/step"
)

// Follows reports whether the cluster has adopted a default, and every member has the level that it needs.
func (c *Catalog) Follows(name defaults.Name) bool {
	return c.adopted.Has(name) && len(c.roster.Levels.TooOld(name.Level())) == 0
}

func (c *Catalog) readNamespace(key state.Key, rec *crdt.Record) error {
	if key != defaults.ClusterKey {
		return nil
	}
	adopted, err := defaults.Read(rec)
	if err != nil {
		return err
	}
	if !maps.Equal(c.adopted, adopted) {
		c.adopted = adopted
		c.env.Journal.Note(step.PriorityChanged)
	}
	return nil
}

// Quotas are the ResourceQuotas of a namespace, by name.
func (c *Catalog) Quotas(namespace string) map[string]*corev1.ResourceQuotaSpec {
	return c.quotas[namespace]
}

func (c *Catalog) readQuota(key state.Key, rec *crdt.Record) error {
	q, err := state.DecodeQuota(key, rec)
	if err != nil {
		return err
	}
	_, namespace, name := key.Split()
	if step.DeleteIn(c.quotas, namespace, name); q != nil {
		step.SetIn(c.quotas, namespace, name, q)
	}
	c.env.Journal.Note(step.QuotaChanged)
	return nil
}
