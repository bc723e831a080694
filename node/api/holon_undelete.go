package api

import (
	"context"
	"errors"
	"net/http"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"holon/crdt/state"
	"holon/node/api/access"
	"holon/node/api/rbac"
)

// VolumeUndeleter is a Backend that binds claims to volumes that they had before.
type VolumeUndeleter interface {
	// UndeleteVolume creates the claim if it is missing. It fails with ErrStays if the volume cannot be given to it.
	UndeleteVolume(ctx context.Context, u VolumeUndeletion) (VolumeUndeleted, error)
}

// DeletedVolume describes the volume of a deleted claim.
type DeletedVolume struct {
	// SecondsLeft passes only while its node runs and no pod uses it.
	SecondsLeft int64 `json:"secondsLeft"`
	// WasBound says that it had the claim's data, and is no copy that was left over.
	WasBound bool `json:"wasBound"`
	// ClaimUIDs are those of the claims that its data has belonged to, the latest last.
	ClaimUIDs []string `json:"claimUIDs"`
}

// Undeletable lists the volumes of deleted claims of a name. With a UID, it lists only those that had the data of that claim.
func (l *VolumeList) Undeletable(namespace, claim, uid string) (found []VolumeInfo) {
	for _, v := range l.Items {
		if d := v.Deleted; d != nil && v.Namespace == namespace && v.Claim == claim && (uid == "" || d.WasBound && slices.Contains(d.ClaimUIDs, uid)) {
			found = append(found, v)
		}
	}
	return found
}

// VolumeUndeletion asks to bind a claim to a volume that is deleted or unused.
type VolumeUndeletion struct {
	Namespace string `json:"namespace"`
	Claim     string `json:"claim"`
	Node      string `json:"node"`
	Volume    string `json:"volume"`
}

// VolumeUndeleted is the answer to it.
type VolumeUndeleted struct {
	Volume  string `json:"volume"`            // its new name
	Created bool   `json:"created,omitempty"` // the claim was missing
	// Replaced is the volume that the claim had until now, as NODE/VOLUME. It stays there, unused.
	Replaced string `json:"replaced,omitempty"`
}

type undeleteHandler struct {
	backend        VolumeUndeleter
	access         *access.Access
	namespaceTakes func(ctx context.Context, name string) error
}

// undelete has no namespace in its path on purpose, so that the right to it can only be given for the whole cluster:
// a namespace of the same name may belong to somebody else by now.
func (h undeleteHandler) undelete(w http.ResponseWriter, r *http.Request) error {
	var u VolumeUndeletion
	if err := readAsk(w, r, &u); err != nil {
		return err
	}
	if u.Node == "" || u.Volume == "" || len(validation.IsDNS1123Label(u.Namespace))+len(validation.IsDNS1123Subdomain(u.Claim)) > 0 {
		return apierrors.NewBadRequest("a VolumeUndeletion needs a node, a volume, and the valid names of a namespace and a claim")
	}
	for _, verb := range []string{"create", "update"} {
		right := rbac.Request{Verb: verb, Resource: state.Claims, Namespace: u.Namespace, Name: u.Claim}
		if err := h.access.Allows(access.UserOf(r.Context()), right); err != nil {
			return err
		}
	}
	if err := h.namespaceTakes(r.Context(), u.Namespace); err != nil {
		return err
	}
	done, err := h.backend.UndeleteVolume(r.Context(), u)
	if errors.Is(err, ErrNotFound) {
		return statusError(http.StatusNotFound, metav1.StatusReasonNotFound, "there is no volume %s/%s; see 'holon volume ls'", u.Node, u.Volume)
	}
	if err != nil {
		return ofVolumes(err, u.Node+"/"+u.Volume)
	}
	writeJSON(w, r, http.StatusOK, done)
	return nil
}
