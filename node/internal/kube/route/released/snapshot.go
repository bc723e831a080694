package released

import (
	"context"
	"io"
	"log/slog"
	"net/http"

	"holon/node/api/holonv1"
	"holon/node/internal/kube/route"
)

const typeSnapshot = "application/vnd.holon.snapshot"

// Snapshotter is the half of api.Copies that has a route of its own.
type Snapshotter interface {
	Snapshot(ctx context.Context, w io.Writer) error
}

// Snapshot serves `holon snapshot save`.
func Snapshot(b Snapshotter) []route.Row {
	return []route.Row{{Method: "GET", Path: holonv1.SnapshotPath, Lasts: route.Always, Serve: func(c *route.Call) error {
		return SendSnapshot(c.Writer, c.Server.Log, func(w io.Writer) error { return b.Snapshot(c.Context(), w) })
	}}}
}

// SendSnapshot answers with the snapshot that write writes.
func SendSnapshot(w http.ResponseWriter, log *slog.Logger, write func(io.Writer) error) error {
	return route.Download(w, typeSnapshot, write, func(err error) { log.Warn("a snapshot was not finished", "error", err) })
}
