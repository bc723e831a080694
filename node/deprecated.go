package node

import (
	"context"

	"holon/node/api"
)

// Deprecated: use Backend().Events.
func (n *Node) Events(ctx context.Context, namespace string) (events []map[string]any, missing []string, err error) {
	return n.events.Events(ctx, namespace)
}

// Deprecated: use Backend().Usage.
func (n *Node) Usage(ctx context.Context, q api.UsageQuery) (usage []api.NodeUsage, missing []string, err error) {
	return n.meter.Usage(ctx, q)
}

// Deprecated: use Backend().Volumes.
func (n *Node) Volumes(ctx context.Context) (api.VolumeList, error) {
	return n.volumes.Volumes(ctx)
}

// Deprecated: use Backend().RemoveVolume.
func (n *Node) RemoveVolume(ctx context.Context, node, volume string) error {
	return n.volumes.RemoveVolume(ctx, node, volume)
}

// Deprecated: use Backend().AbandonVolume.
func (n *Node) AbandonVolume(ctx context.Context, namespace, name string, force bool) error {
	return n.volumes.AbandonVolume(ctx, namespace, name, force)
}
