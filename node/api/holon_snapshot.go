package api

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"holon/node/api/cache"
)

const (
	typeSnapshot = "application/vnd.holon.snapshot"
	// snapshotStall is how long a client may take none of a snapshot: what is held
	// for it does not become free by itself.
	snapshotStall = time.Minute
)

// Copies are of the cluster's state.
type Copies interface {
	// Snapshot writes this node's copy of the cluster's state, as of one moment, in
	// the format of crdt/snapshot. After an error what was written is no snapshot.
	Snapshot(ctx context.Context, w io.Writer) error
	// SnapshotData writes the file that a node keeps for a Snapshot, of the first node that
	// can be asked.
	SnapshotData(ctx context.Context, q SnapshotQuery, w io.Writer) error
}

// snapshotHandlers stream a new snapshot, or the copy that a node keeps for a Snapshot object.
type snapshotHandlers struct {
	backend Copies
	cache   *cache.Cache
	log     *slog.Logger
}

// snapshot streams the state of the cluster.
func (h *snapshotHandlers) snapshot(w http.ResponseWriter, r *http.Request) error {
	return h.stream(w, holonResource("snapshot"), "", func(out io.Writer) error { return h.backend.Snapshot(r.Context(), out) })
}

// stream answers with what write writes. An error before the first byte is answered in words;
// after that the connection breaks, and the format tells the client that the end is missing.
func (h *snapshotHandlers) stream(w http.ResponseWriter, gr schema.GroupResource, name string, write func(io.Writer) error) error {
	out := &snapshotBody{w: w, out: timed(w, snapshotStall), mediaType: typeSnapshot}
	err := write(out)
	switch {
	case err != nil && !out.began:
		return ofBackend(err, gr, name)
	case err != nil:
		h.log.Warn("a snapshot was not finished", "error", err)
		panic(http.ErrAbortHandler)
	}
	return nil
}

// snapshotBody is the answer.
type snapshotBody struct {
	w         http.ResponseWriter
	out       timedWriter
	mediaType string
	began     bool
}

func (b *snapshotBody) Write(p []byte) (int, error) {
	if !b.began {
		b.began = true
		b.w.Header().Set("Content-Type", b.mediaType)
	}
	return b.out.Write(p)
}
