package node

import (
	"context"
	"io"

	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
	"holon/node/api/view"
)

// These methods have moved to the parts of a node. With them, a *Node is still an api.Backend and an api.Viewer.
var _ Backend = (*Node)(nil)

// Deprecated: use Backend().Events.
func (n *Node) Events(ctx context.Context, namespace string) (events []map[string]any, missing []string, err error) {
	return n.events.Events(ctx, namespace)
}

// Deprecated: use Backend().Usage.
func (n *Node) Usage(ctx context.Context, q holonv1.UsageQuery) (usage []holonv1.NodeUsage, missing []string, err error) {
	return n.meter.Usage(ctx, q)
}

// Deprecated: use Backend().Volumes.
func (n *Node) Volumes(ctx context.Context) (holonv1.VolumeList, error) {
	return n.volume.Service.Volumes(ctx)
}

// Deprecated: use Backend().RemoveVolume.
func (n *Node) RemoveVolume(ctx context.Context, node, volume string) error {
	return n.volume.Service.RemoveVolume(ctx, node, volume)
}

// Deprecated: use Backend().AbandonVolume.
func (n *Node) AbandonVolume(ctx context.Context, namespace, name string, force bool) error {
	return n.volume.Service.AbandonVolume(ctx, namespace, name, force)
}

// Deprecated: use Backend().Open.
func (n *Node) Open(o cache.Object) (cache.Object, error) {
	return n.security.Keys.Open(o)
}

// Deprecated: use Backend().RotateDataKey.
func (n *Node) RotateDataKey(ctx context.Context) (string, error) {
	return n.security.Keys.RotateDataKey(ctx)
}

// Deprecated: use Backend().DataKeys.
func (n *Node) DataKeys(ctx context.Context) ([]holonv1.DataKeyInfo, error) {
	return n.security.Keys.DataKeys(ctx)
}

// Deprecated: use Backend().SnapshotData.
func (n *Node) SnapshotData(ctx context.Context, q holonv1.SnapshotQuery, w io.Writer) error {
	return n.pods.Sessions.SnapshotData(ctx, q, w)
}

// Deprecated: use Backend().Logs.
func (n *Node) Logs(ctx context.Context, namespace, pod string, opts holonv1.LogOptions, w io.Writer) error {
	return n.pods.Sessions.Logs(ctx, namespace, pod, opts, w)
}

// Deprecated: use Backend().Exec.
func (n *Node) Exec(ctx context.Context, namespace, pod, container string, command []string, s holonv1.Stream) (int, error) {
	return n.pods.Sessions.Exec(ctx, namespace, pod, container, command, s)
}

// Deprecated: use Backend().Attach.
func (n *Node) Attach(ctx context.Context, namespace, pod, container string, s holonv1.Stream) error {
	return n.pods.Sessions.Attach(ctx, namespace, pod, container, s)
}

// Deprecated: use Backend().PortForward.
func (n *Node) PortForward(ctx context.Context, namespace, pod string, port int, s holonv1.Stream) error {
	return n.pods.Sessions.PortForward(ctx, namespace, pod, port, s)
}

// Deprecated: use Backend().Snapshot.
func (n *Node) Snapshot(ctx context.Context, w io.Writer) error {
	return n.snapshot.Snapshot(ctx, w)
}

// Deprecated: use Backend().Images.
func (n *Node) Images(ctx context.Context, node string) (holonv1.ImageList, error) {
	return n.images.Images(ctx, node)
}

// Deprecated: use Backend().LoadImage.
func (n *Node) LoadImage(ctx context.Context, archive io.Reader, sum func() string, progress func(string)) (infos []holonv1.ImageInfo, err error) {
	return n.images.LoadImage(ctx, archive, sum, progress)
}

// Deprecated: use Backend().CopyImage.
func (n *Node) CopyImage(ctx context.Context, c holonv1.ImageCopy, progress func(string)) error {
	return n.images.CopyImage(ctx, c, progress)
}

// Deprecated: use Backend().Why.
func (n *Node) Why(ctx context.Context, k cache.Key) (holonv1.Why, error) {
	return n.monitor.Explainer.Why(ctx, k)
}

// Deprecated: use Backend().Status.
func (n *Node) Status(ctx context.Context) (holonv1.ClusterStatus, error) {
	return n.monitor.Explainer.Status(ctx)
}

// Deprecated: use Backend().Unheard.
func (n *Node) Unheard() (list []holonv1.Unheard) {
	return n.monitor.Explainer.Unheard()
}

// Deprecated: use Backend().Feed.
func (n *Node) Feed() *view.Feed {
	return n.monitor.Explainer.Feed()
}

// Deprecated: use Backend().ViewChanged.
func (n *Node) ViewChanged() <-chan struct{} {
	return n.monitor.Explainer.ViewChanged()
}

// Deprecated: use Backend().WhyAll.
func (n *Node) WhyAll() view.WhyList {
	return n.monitor.Explainer.WhyAll()
}

// Deprecated: use Backend().Reach.
func (n *Node) Reach(ctx context.Context) view.ReachList {
	return n.monitor.Explainer.Reach(ctx)
}

// Deprecated: use Backend().Conflicts.
func (n *Node) Conflicts(ctx context.Context) ([]kinds.ConflictSpec, error) {
	return n.monitor.Explainer.Conflicts(ctx)
}
