package api

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state"
	"holon/node/api/access"
	"holon/node/api/kinds"
)

// SnapshotQuery asks for the file that nodes keep for a Snapshot.
type SnapshotQuery struct {
	Name, UID string
	Nodes     []string // any of them
	Actor     access.Actor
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
	q := SnapshotQuery{Name: t.name, UID: cmp.Or(uid, string(snap.UID)), Actor: access.ActorOf(r.Context())}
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
		return statusError(http.StatusNotFound, metav1.StatusReasonNotFound, "no node keeps a copy for %s %q", t.kind.GroupResource(), t.name)
	case len(q.Nodes) == 0:
		return statusError(http.StatusNotFound, metav1.StatusReasonNotFound, "%s keeps no copy for %s %q%s", node, t.kind.GroupResource(), t.name, why)
	}
	return h.stream(w, t.kind.GroupResource(), t.name, func(out io.Writer) error { return h.backend.SnapshotData(r.Context(), q, out) })
}
