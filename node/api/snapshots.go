package api

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state"
	"holon/node/api/access"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
	"holon/node/internal/kube/route"
	"holon/node/internal/kube/route/released"
)

// Copies are of the cluster's state.
type Copies interface {
	// Snapshot writes this node's copy of the cluster's state, as of one moment, in
	// the format of crdt/snapshot. After an error what was written is no snapshot.
	Snapshot(ctx context.Context, w io.Writer) error
	// SnapshotData writes the file that a node keeps for a Snapshot, of the first node that
	// can be asked.
	SnapshotData(ctx context.Context, q holonv1.SnapshotQuery, w io.Writer) error
}

// snapshotHandlers stream the copy that a node keeps for a Snapshot object.
type snapshotHandlers struct {
	backend Copies
	cache   *cache.Cache
	log     *slog.Logger
}

// snapshotData streams a copy from whichever node keeps it, or from the one that is named; or one
// for a Snapshot that lost the name to this one, by its UID.
func (h *snapshotHandlers) snapshotData(w http.ResponseWriter, r *http.Request, t *target) error {
	o, err := t.find(h.cache)
	if err != nil {
		return err
	}
	var snap kinds.Snapshot
	text, err := json.Marshal(o.Value())
	if err == nil {
		err = json.Unmarshal(text, &snap)
	}
	if err != nil {
		return err
	}
	node, uid := r.URL.Query().Get("node"), r.URL.Query().Get("uid")
	q := holonv1.SnapshotQuery{Name: t.name, UID: cmp.Or(uid, string(snap.UID)), Actor: access.ActorOf(r.Context())}
	why := ""
	for i := range snap.Status.Copies {
		c := &snap.Status.Copies[i]
		switch {
		case node != "" && c.Node != node:
		case slices.Contains(c.Also, uid), q.UID == string(snap.UID) && c.State == string(state.CopyKept):
			q.Nodes = append(q.Nodes, c.Node)
		case node != "" && q.UID == string(snap.UID):
			why = fmt.Sprintf(" (%s)", cmp.Or(c.Message, c.State))
		}
	}
	switch {
	case len(q.Nodes) == 0 && node == "":
		return route.Error(http.StatusNotFound, metav1.StatusReasonNotFound, "no node keeps a copy for %s %q", t.kind.GroupResource(), t.name)
	case len(q.Nodes) == 0:
		return route.Error(http.StatusNotFound, metav1.StatusReasonNotFound, "%s keeps no copy for %s %q%s", node, t.kind.GroupResource(), t.name, why)
	}
	err = released.SendSnapshot(w, h.log, func(out io.Writer) error { return h.backend.SnapshotData(r.Context(), q, out) })
	return route.ErrorFor(err, t.kind.GroupResource(), t.name)
}
