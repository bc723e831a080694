package api

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/access"
	"holon/node/api/kinds"
	"holon/node/api/rbac"
)

// Restorer is a Backend that reads backups. It checks no rights.
type Restorer interface {
	// OwnCluster is the ID under which this cluster writes its backups.
	OwnCluster() string
	// FindBackup chooses one of the backups of the claims that have had this name.
	FindBackup(ctx context.Context, namespace, claim string, c BackupChoice) (RestorePoint, error)
	// RestoreVolume gives a claim a new volume that is filled from a backup, and keeps the old one.
	RestoreVolume(ctx context.Context, namespace, claim string, from valid.BackupRef) error
	// RestoreFiles writes a file or directory of a backup as a tar archive.
	RestoreFiles(ctx context.Context, from valid.BackupRef, path string, w io.Writer) error
	// PlanRecovery says which writes bring back a namespace or a cluster. It makes none of them.
	PlanRecovery(ctx context.Context, r RecoveryRequest, progress func(string)) (Recovery, error)
}

// BackupChoice narrows down which backup is restored. Of those that are left it is the newest.
type BackupChoice struct {
	Target  string    `json:"target,omitempty"`  // a BackupTarget
	Cluster string    `json:"cluster,omitempty"` // the ID of the cluster that made it
	ID      string    `json:"id,omitempty"`      // the beginning of its ID
	At      time.Time `json:"at,omitzero"`       // it was made then or earlier
}

// Query is the choice as the routes under restores take it.
func (c BackupChoice) Query() url.Values {
	q := url.Values{"target": {c.Target}, "cluster": {c.Cluster}, "id": {c.ID}}
	if !c.At.IsZero() {
		q.Set("at", c.At.Format(time.RFC3339Nano))
	}
	return q
}

// RestorePoint is one backup of a claim.
type RestorePoint struct {
	Ref   string    `json:"ref"`           // the value for the annotation holon.dev/restore-from
	Time  time.Time `json:"time,omitzero"` // zero if it is not known
	Bytes int64     `json:"bytes,omitempty"`
	// Claim is a manifest that creates the claim again, filled from this backup. Only FindBackup sets it.
	Claim map[string]any `json:"claim,omitempty"`
}

// RecoveryRequest asks how a namespace, or without one a whole cluster, is brought back.
type RecoveryRequest struct {
	BackupChoice
	// Access is the place of the backups. If it is nil, they are this cluster's, at one of its BackupTargets.
	Access    *BackupAccess `json:"access,omitempty"`
	Namespace string        `json:"namespace,omitempty"`
	// Nodes gives the names of today's nodes for those in the backup. Others are paired in the order of their names.
	Nodes map[string]string `json:"nodes,omitempty"`
	// Replace also restores the objects and claims that exist. AllowEmpty accepts claims whose data has no backup.
	Replace    bool `json:"replace,omitempty"`
	AllowEmpty bool `json:"allowEmpty,omitempty"`
}

// Recovery is the plan for a RecoveryRequest. It holds Secrets in the clear.
type Recovery struct {
	Cluster string    `json:"cluster"`
	Time    time.Time `json:"time"` // of the backup of the objects
	// Steps are in the order in which they must be taken.
	Steps []RecoveryStep    `json:"steps"`
	Nodes map[string]string `json:"nodes,omitempty"` // those that get another name
	// Labels are what users had put on the nodes, by today's names.
	Labels map[string]map[string]string `json:"labels,omitempty"`
	// Resume is a BackupTarget that is suspended, and has the label RestoringLabel, until all steps have succeeded.
	Resume string   `json:"resume,omitempty"`
	Notes  []string `json:"notes,omitempty"` // what does not come back
}

// RestoringLabel marks a BackupTarget whose backups would miss objects, because a recovery has not ended.
const RestoringLabel = "holon.dev/restoring"

// RecoveryStep is one object of the backup.
type RecoveryStep struct {
	Object map[string]any `json:"object"`
	// Exists: the cluster has one of that name. Write: it is to be created or overwritten.
	Exists bool `json:"exists,omitempty"`
	Write  bool `json:"write,omitempty"`
	// Vital: if it fails, later steps could start pods without their data, and must not be taken.
	Vital bool `json:"vital,omitempty"`
	// Data is the backup of a claim. With Refill, the claim exists and is to be restored in place.
	Data   *RestorePoint `json:"data,omitempty"`
	Refill bool          `json:"refill,omitempty"`
}

// RecoveryLine is one line of the answer to a RecoveryRequest: some with Progress, then one with Recovery or Error.
type RecoveryLine struct {
	Progress string    `json:"progress,omitempty"`
	Recovery *Recovery `json:"recovery,omitempty"`
	Error    string    `json:"error,omitempty"`
}

// restoreHandlers serve `holon restore`.
type restoreHandlers struct {
	backend Restorer
	access  *access.Access
	log     *slog.Logger
}

// mayRead fails unless a user may read the backups that a cluster made of a namespace. A namespace of
// another cluster may have been somebody else's, whatever its name, so that takes the right to all backups.
func (h restoreHandlers) mayRead(ctx context.Context, cluster, namespace, claim string) error {
	right := rbac.Request{Verb: "get", Group: kinds.HolonGroup, Resource: "restores", Namespace: namespace, Name: claim}
	if cluster != "" && cluster != h.backend.OwnCluster() {
		right = rbac.Request{Verb: "create", Group: kinds.HolonGroup, Resource: "recoveries"}
	}
	return h.access.Allows(access.UserOf(ctx), right)
}

func (h restoreHandlers) readable(ctx context.Context, text string) (valid.BackupRef, error) {
	ref, err := valid.ParseBackupRef(text)
	if err != nil {
		return ref, apierrors.NewBadRequest(err.Error())
	}
	return ref, h.mayRead(ctx, ref.Cluster, ref.Namespace, ref.Claim)
}

// mayRestoreInto refuses a new claim that names a backup which its creator may not read. A dataSource needs no
// check: its VolumeSnapshot is in the claim's namespace, and of a claim there.
func (s *Server) mayRestoreInto(ctx context.Context, obj runtime.Object) error {
	claim, isClaim := obj.(*corev1.PersistentVolumeClaim)
	if !isClaim || claim.Annotations[state.RestoreFrom] == "" {
		return nil
	}
	restorer, ok := s.config.Backend.(Restorer)
	if !ok {
		return apierrors.NewBadRequest("this node cannot restore backups")
	}
	_, err := restoreHandlers{backend: restorer, access: s.access}.readable(ctx, claim.Annotations[state.RestoreFrom])
	return err
}

func (h restoreHandlers) find(w http.ResponseWriter, r *http.Request) error {
	q, namespace, name := r.URL.Query(), r.PathValue("namespace"), r.PathValue("name")
	choice := BackupChoice{Target: q.Get("target"), Cluster: q.Get("cluster"), ID: q.Get("id")}
	if q.Has("at") && choice.At.UnmarshalText([]byte(q.Get("at"))) != nil {
		return apierrors.NewBadRequest("at is not a time in the form of RFC 3339")
	}
	if err := h.mayRead(r.Context(), choice.Cluster, namespace, name); err != nil {
		return err
	}
	point, err := h.backend.FindBackup(r.Context(), namespace, name, choice)
	if err != nil {
		return ofPlace(err)
	}
	writeJSON(w, r, http.StatusOK, point)
	return nil
}

func (h restoreHandlers) inPlace(w http.ResponseWriter, r *http.Request) error {
	var point RestorePoint
	if err := readBackupRequest(w, r, &point); err != nil {
		return err
	}
	ref, err := h.readable(r.Context(), point.Ref)
	if err != nil {
		return err
	}
	name := r.PathValue("name")
	switch err := h.backend.RestoreVolume(r.Context(), r.PathValue("namespace"), name, ref); {
	case errors.Is(err, ErrNotFound):
		return ofBackend(err, schema.GroupResource{Resource: state.Claims}, name)
	case errors.Is(err, ErrStays), errors.Is(err, ErrInvalid):
		return ofVolumes(err, name)
	case err != nil:
		return ofPlace(err)
	}
	writeJSON(w, r, http.StatusOK, successStatus())
	return nil
}

func (h restoreHandlers) files(w http.ResponseWriter, r *http.Request) error {
	ref, err := h.readable(r.Context(), r.URL.Query().Get("ref"))
	if err != nil {
		return err
	}
	out := &snapshotBody{w: w, out: timed(w, snapshotStall), mediaType: "application/x-tar"}
	switch err := h.backend.RestoreFiles(r.Context(), ref, r.URL.Query().Get("path"), out); {
	case err != nil && !out.began:
		return ofPlace(err)
	case err != nil:
		h.log.Warn("files of a backup were not sent completely", "backup", ref.String(), "error", err)
		panic(http.ErrAbortHandler) // so that the client does not take the part for the whole
	}
	return nil
}

func (h restoreHandlers) plan(w http.ResponseWriter, r *http.Request) error {
	var request RecoveryRequest
	if err := readBackupRequest(w, r, &request); err != nil {
		return err
	}
	w.Header().Set("Content-Type", typeJSON)
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	control, encoder := http.NewResponseController(w), json.NewEncoder(timed(w, snapshotStall))
	send := func(line RecoveryLine) {
		if encoder.Encode(line) != nil || control.Flush() != nil {
			cancel()
		}
	}
	if plan, err := h.backend.PlanRecovery(ctx, request, func(text string) { send(RecoveryLine{Progress: text}) }); err != nil {
		send(RecoveryLine{Error: err.Error()})
	} else {
		send(RecoveryLine{Recovery: &plan})
	}
	return nil
}
