package api

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"holon/crdt/state"
	"holon/node/api/view"
)

// VolumeKeeper has what nodes keep beyond pods.
type VolumeKeeper interface {
	// Volumes lists what nodes keep beyond pods.
	Volumes(ctx context.Context) (VolumeList, error)
	// AbandonVolume gives the data of a claim up, so that its pods start elsewhere with an
	// empty volume. It fails with ErrStays while the node that has it is in reach, unless
	// forced.
	AbandonVolume(ctx context.Context, namespace, claim string, force bool) error
	// RemoveVolume removes a volume of a node, with ErrStays unless it is unused.
	RemoveVolume(ctx context.Context, node, volume string) error
}

// VolumeInfo is a volume that a node keeps beyond pods.
type VolumeInfo struct {
	Node   string `json:"node"`
	Volume string `json:"volume"`
	// State is bound, copy (of a replicated volume), unused (its claim is bound to another one, or unknown), deleted (its claim was, and it
	// stays for a while), going (it is about to be removed), moved or incoming (the two ends of a move), missing,
	// node unreachable, or lost (its node has left).
	State     string `json:"state"`
	Namespace string `json:"namespace,omitempty"` // of the claim that it is of, as far as that is known
	Claim     string `json:"claim,omitempty"`
	Bytes     int64  `json:"bytes"` // that its files have; -1: nobody could look
	InUse     bool   `json:"inUse,omitempty"`
	// KeepSeconds is how long its node keeps it after its claim is deleted. Deleted is set while it can be undeleted.
	KeepSeconds int64          `json:"keepSeconds,omitempty"`
	Deleted     *DeletedVolume `json:"deleted,omitempty"`
	// Backup is set if the volume holds the data of its claim.
	Backup *VolumeBackup `json:"backup,omitempty"`
	// Path is the directory on its node, if that has answered and runs Podman.
	Path string `json:"path,omitempty"`
	// Of the image of a replicated volume: it holds no state that the volume ever had; when it was last written, unless it is in use.
	Incomplete bool      `json:"incomplete,omitempty"`
	Written    time.Time `json:"written,omitzero"`
}

// HoldsClaim reports whether the volume is the one to which its claim is bound, in reach or not.
func (v VolumeInfo) HoldsClaim() bool {
	return slices.Contains([]string{"bound", "node unreachable", "lost", "missing"}, v.State)
}

// VolumeList is the answer to a list of volumes. Missing are the nodes that did not answer.
type VolumeList struct {
	Items   []VolumeInfo `json:"items"`
	Missing []string     `json:"missing,omitempty"`
	// Replicated says how the replicated volumes stand. Each of their images is among the Items.
	Replicated []view.Replicated `json:"replicated,omitempty"`
}

// ReplicatedOf finds the replicated volume of a claim, given as NAMESPACE/NAME; nil if it has none.
func (l *VolumeList) ReplicatedOf(claim string) *view.Replicated {
	if at := slices.IndexFunc(l.Replicated, func(r view.Replicated) bool { return r.Namespace+"/"+r.Claim == claim }); at >= 0 {
		return &l.Replicated[at]
	}
	return nil
}

// VolumeAbandonment asks that the data of a claim is given up. Force: also if the node that
// has it is in reach.
type VolumeAbandonment struct {
	Force bool `json:"force,omitempty"`
}

// volumeHandlers serve `holon volume`.
type volumeHandlers struct {
	backend VolumeKeeper
	backups func() (*backupLedger, error)
}

func (h volumeHandlers) volumes(w http.ResponseWriter, r *http.Request) error {
	list, err := h.backend.Volumes(r.Context())
	if err != nil {
		return ofVolumes(err, "")
	}
	if list.Items == nil {
		list.Items = []VolumeInfo{}
	}
	backups, err := h.backups()
	if err != nil {
		return err
	}
	for i := range list.Items {
		if v := &list.Items[i]; v.HoldsClaim() {
			v.Backup = backups.backupOf(v)
		}
	}
	writeJSON(w, r, http.StatusOK, list)
	return nil
}

func (h volumeHandlers) abandonVolume(w http.ResponseWriter, r *http.Request) error {
	body, err := readBody(w, r)
	if err != nil {
		return err
	}
	var a VolumeAbandonment
	if len(body) > 0 {
		if err := json.Unmarshal(body, &a); err != nil {
			return apierrors.NewBadRequest("the body cannot be read as a VolumeAbandonment: " + err.Error())
		}
	}
	namespace, name := r.PathValue("namespace"), r.PathValue("name")
	if err := h.backend.AbandonVolume(r.Context(), namespace, name, a.Force); err != nil {
		if errors.Is(err, ErrNotFound) {
			return ofBackend(err, schema.GroupResource{Resource: state.Claims}, name)
		}
		return ofVolumes(err, name)
	}
	writeJSON(w, r, http.StatusOK, successStatus())
	return nil
}

func (h volumeHandlers) removeVolume(w http.ResponseWriter, r *http.Request) error {
	node, volume := r.PathValue("node"), r.PathValue("volume")
	if err := h.backend.RemoveVolume(r.Context(), node, volume); err != nil {
		return ofVolumes(err, node+"/"+volume)
	}
	writeJSON(w, r, http.StatusOK, successStatus())
	return nil
}

func ofVolumes(err error, name string) error {
	if errors.Is(err, ErrStays) {
		return statusError(http.StatusConflict, metav1.StatusReasonConflict, "%s", strings.TrimPrefix(err.Error(), ErrStays.Error()+": "))
	}
	return ofBackend(err, holonResource("volumes"), name)
}
