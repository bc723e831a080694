package session

import (
	"context"
	"errors"
	"io"
	"slices"

	"holon/node/api/holonv1"
)

// SnapshotData streams the copy for a Snapshot from the first of some nodes that can be asked,
// this one if it is among them.
func (b *Broker) SnapshotData(ctx context.Context, q holonv1.SnapshotQuery, w io.Writer) error {
	keepers := slices.Clone(q.Nodes)
	if at := slices.Index(keepers, b.cfg.Node); at > 0 {
		keepers = slices.Insert(slices.Delete(keepers, at, at+1), 0, b.cfg.Node)
	}
	out := &counted{w: w}
	var last error
	for _, node := range keepers {
		req := sessionRequest{Actor: q.Actor, Snapshot: q.Name, SnapshotUID: q.UID}
		_, err := b.session(ctx, node, req, holonv1.Stream{Stdout: out})
		if err == nil || out.bytes > 0 || ctx.Err() != nil {
			return err
		}
		last = errors.Join(last, err)
	}
	return last
}

// counted knows whether anything was written.
type counted struct {
	w     io.Writer
	bytes int64
}

func (c *counted) Write(p []byte) (int, error) {
	written, err := c.w.Write(p)
	c.bytes += int64(written)
	return written, err
}
