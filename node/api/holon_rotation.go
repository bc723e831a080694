package api

import (
	"context"
	"net/http"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/node/api/access"
)

// KeyRotator is a Backend that replaces the cluster key and the API's CA.
type KeyRotator interface {
	// RotationPlan says what a rotation would make of each member now.
	RotationPlan(ctx context.Context) (RotationPlan, error)
	// RotateKeys gives new keys to this node and to the peers in keep, and shuts out all other members. It goes on
	// when ctx ends. After it has returned nil, this node's daemon restarts.
	RotateKeys(ctx context.Context, keep []string, progress func(string)) error
}

// RotationPlan lists the members that have not left, by name.
type RotationPlan struct {
	Key     string           `json:"key"` // names the cluster key of the node that answers
	Members []RotationMember `json:"members"`
}

// RotationMember is one member in a RotationPlan.
type RotationMember struct {
	Name string       `json:"name"`
	Peer string       `json:"peer"`
	Fate RotationFate `json:"fate"`
	Key  string       `json:"key,omitempty"`  // that it runs with, if it has answered
	Self bool         `json:"self,omitempty"` // it is the node that answers
	// Barred: an earlier rotation has shut it out.
	Barred bool `json:"barred,omitempty"`
}

// RotationFate is what a rotation makes of a member.
type RotationFate string

// The fates.
const (
	GetsKeys  RotationFate = "getsKeys"
	IsShutOut RotationFate = "shutOut" // it does not answer
	TooOld    RotationFate = "tooOld"  // it answers, but its version cannot change keys
)

// RotationRequest asks for new keys. Keep are the peer IDs that a person has seen and agreed to, so a member that
// the thief admits meanwhile gets none.
type RotationRequest struct {
	Keep []string `json:"keep"`
}

// rotationHandlers serve `holon node evict --rotate`.
type rotationHandlers struct{ backend KeyRotator }

// onSocket refuses everybody who has shown a credential, since the thief can forge any.
func onSocket(r *http.Request) error {
	if who := access.ActorOf(r.Context()); who.Serial != "" || who.By != "" {
		return statusError(http.StatusForbidden, metav1.StatusReasonForbidden, "keys are only rotated through a node's own socket, because a "+
			"thief can forge any kubeconfig; run the command on a member, as the user who runs its daemon and without a kubeconfig")
	}
	return nil
}

func (h rotationHandlers) plan(w http.ResponseWriter, r *http.Request) error {
	if err := onSocket(r); err != nil {
		return err
	}
	plan, err := h.backend.RotationPlan(r.Context())
	if err != nil {
		return ofBackend(err, holonResource("rotation"), "")
	}
	writeJSON(w, r, http.StatusOK, plan)
	return nil
}

func (h rotationHandlers) rotate(w http.ResponseWriter, r *http.Request) error {
	if err := onSocket(r); err != nil {
		return err
	}
	var ask RotationRequest
	if err := readAsk(w, r, &ask); err != nil {
		return err
	}
	if len(ask.Keep) == 0 {
		return statusError(http.StatusBadRequest, metav1.StatusReasonBadRequest, "keep must list the peer IDs of all members that get the new keys")
	}
	return withProgress(func(ctx context.Context, progress func(string)) error {
		return h.backend.RotateKeys(ctx, ask.Keep, progress)
	})(w, r)
}
