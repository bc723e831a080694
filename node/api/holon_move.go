package api

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"holon/crdt/state"
)

// VolumeMover is a Backend that moves the data of claims between nodes.
type VolumeMover interface {
	// MoveVolume begins a move, or finds the same one under way. It fails with ErrStays if the data cannot move.
	MoveVolume(ctx context.Context, namespace, claim string, r VolumeMoveRequest) (VolumeMove, error)
	// VolumeMove is the latest move of a claim from a node, since that node's daemon started. With cancel it ends the move first.
	VolumeMove(ctx context.Context, source, namespace, claim string, cancel bool) (VolumeMove, error)
}

// VolumeMoveRequest asks for a move. Without To, the scheduler chooses the node.
type VolumeMoveRequest struct {
	To     string `json:"to,omitempty"`
	DryRun bool   `json:"dryRun,omitempty"`
}

// VolumeMove is how far a move is.
type VolumeMove struct {
	Claims []string `json:"claims"` // NAMESPACE/NAME of all that move together
	From   string   `json:"from"`
	To     string   `json:"to"`
	// Phase is Copying, Stopping (the pods), Finishing (the last pass), Done or Failed.
	Phase string `json:"phase"`
	Pass  int    `json:"pass"`
	// Message is why it has failed, or why a pass did that is being tried again.
	Message string `json:"message,omitempty"`
	// Of the pass under way: the size of the files, how much of that it has gone through, and how much of that differed.
	TotalBytes int64 `json:"totalBytes,omitempty"`
	DoneBytes  int64 `json:"doneBytes,omitempty"`
	SentBytes  int64 `json:"sentBytes,omitempty"`
	// Replicated says that all of the volumes are. They have no passes: the bytes say how far their copies on the target are.
	Replicated bool `json:"replicated,omitempty"`
}

// moveHandlers serve `holon volume move`.
type moveHandlers struct{ backend VolumeMover }

func (h moveHandlers) begin(w http.ResponseWriter, r *http.Request) error {
	body, err := readBody(w, r)
	if err != nil {
		return err
	}
	var request VolumeMoveRequest
	if err := json.Unmarshal(body, &request); err != nil {
		return apierrors.NewBadRequest("the body cannot be read as a VolumeMoveRequest: " + err.Error())
	}
	name := r.PathValue("name")
	move, err := h.backend.MoveVolume(r.Context(), r.PathValue("namespace"), name, request)
	if errors.Is(err, ErrNotFound) {
		return ofBackend(err, schema.GroupResource{Resource: state.Claims}, name)
	}
	return answerMove(w, r, move, err)
}

// follow answers GET, and cancels the move for DELETE.
func (h moveHandlers) follow(w http.ResponseWriter, r *http.Request) error {
	source := r.URL.Query().Get("from")
	if source == "" {
		return apierrors.NewBadRequest("name the node that the data is moved from, with ?from=NODE")
	}
	move, err := h.backend.VolumeMove(r.Context(), source, r.PathValue("namespace"), r.PathValue("name"), r.Method == http.MethodDelete)
	return answerMove(w, r, move, err)
}

func answerMove(w http.ResponseWriter, r *http.Request, move VolumeMove, err error) error {
	if err != nil {
		return ofVolumes(err, r.PathValue("name"))
	}
	writeJSON(w, r, http.StatusOK, move)
	return nil
}
