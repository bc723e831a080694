package catalog

import (
	"maps"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/p2p/swim"
	"holon/scheduler"
)

// Node is the record of a node; zero if there is none.
func (c *Catalog) Node(name string) state.Node { return c.nodes[name] }

// Nodes are the records of all nodes, by name.
func (c *Catalog) Nodes() map[string]state.Node { return c.nodes }

func (c *Catalog) readNode(key state.Key, rec *crdt.Record) error {
	n, ok, err := state.DecodeNode(key, rec)
	if err != nil {
		return err
	}
	_, _, name := key.Split()
	zone := c.Zone(name)
	delete(c.nodes, name)
	if ok {
		c.nodes[name] = n
	}
	if c.Zone(name) != zone {
		c.env.Journal.Note(step.ZoneChanged)
	}
	c.env.Journal.Note(step.NodeChanged)
	return nil
}

// Zone is the topology zone of a node; empty if it has none.
func (c *Catalog) Zone(node string) string { return c.nodes[node].Labels[corev1.LabelTopologyZone] }

// Labels are the labels that users gave a node, on top of those that every node has.
func (c *Catalog) Labels(name string) map[string]string {
	return nodeLabels(name, c.nodes[name].Labels, c.statuses.Of(name))
}

// OwnLabels returns this node's labels. Unlike Labels, it has the OS and architecture even before the node's first status.
// known is false while the node's own record is missing.
func (c *Catalog) OwnLabels() (labels map[string]string, known bool) {
	own, known := c.nodes[c.env.Node]
	return nodeLabels(c.env.Node, own.Labels, &state.NodeStatus{OS: c.env.Host.OS, Arch: c.env.Host.Arch}), known
}

// witnessRole is only for display in the ROLES column. Scheduling ignores it, because users can put this label on any node.
const witnessRole = "node-role.kubernetes.io/witness"

// nodeLabels are what users wrote and what every node has.
func nodeLabels(name string, stored map[string]string, s *state.NodeStatus) map[string]string {
	labels := map[string]string{"kubernetes.io/hostname": name}
	if s != nil && s.OS != "" {
		for _, label := range state.OSLabels {
			labels[label] = s.OS
		}
		for _, label := range state.ArchLabels {
			labels[label] = s.Arch
		}
	}
	maps.Copy(labels, stored)
	delete(labels, scheduler.WitnessLabel) // only the node itself says that
	if s != nil && s.Witness {
		labels[scheduler.WitnessLabel], labels[witnessRole] = "true", ""
	}
	return labels
}

// Health judges a node. One that has said nothing yet counts as serving: it keeps
// what it has, and having no known room it gets nothing new. Nobody waits for one
// that is drained and out of reach.
func (c *Catalog) Health(name string) scheduler.Health {
	if !c.roster.Live(name) {
		b, member := c.roster.Member(name)
		switch {
		case !member || b.Left:
			return scheduler.Gone
		case b.State == swim.Left: // said that it stops, not that it leaves the cluster
			return scheduler.Draining
		case c.nodes[name].Drain:
			return scheduler.Drained
		case b.Restarting:
			return scheduler.Serving
		}
		return scheduler.Lost
	}
	s := c.statuses.Of(name)
	switch {
	case s != nil && s.Draining:
		return scheduler.Draining
	case c.nodes[name].Drain:
		return scheduler.Drained
	case s == nil:
		return scheduler.Serving
	}
	for _, cond := range s.Conditions {
		if cond.Type == "Ready" && !cond.True && cond.Reason != "Starting" {
			return scheduler.Unfit
		}
	}
	return scheduler.Serving
}
