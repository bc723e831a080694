package api

import (
	"context"
	"errors"
	"net/http"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"holon/crdt/state"
	"holon/crdt/state/valid"
)

// VolumePromoter is a Backend that makes copies of replicated volumes their primaries.
type VolumePromoter interface {
	// PromoteVolume returns once that has begun. It fails with ErrStays if the copy cannot be promoted, or only by force.
	PromoteVolume(ctx context.Context, namespace, claim string, r VolumePromotionRequest) (VolumePromotion, error)
}

// VolumePromotionRequest asks for a promotion. Without Node, it is that of the best copy in reach.
type VolumePromotionRequest struct {
	Node   string `json:"node,omitempty"`
	Force  bool   `json:"force,omitempty"` // whatever the copy may lack; it goes on as a new volume
	DryRun bool   `json:"dryRun,omitempty"`
}

// VolumePromotion is what a promotion does.
type VolumePromotion struct {
	Claim  string `json:"claim"` // NAMESPACE/NAME
	Volume string `json:"volume"`
	From   string `json:"from"`
	Node   string `json:"node"`
	// Safe says that nothing is lost. Otherwise Why says what stands against that.
	Safe bool   `json:"safe"`
	Why  string `json:"why,omitempty"`
	// Written is when the copy was last written, by the clock of its node.
	Written time.Time `json:"written,omitzero"`
	// With are the other claims that its pods need, and that are not on that node.
	With []string `json:"with,omitempty"`
}

// VolumeConverter is a Backend that gives claims the other kind of volume.
type VolumeConverter interface {
	// ConvertVolume begins a conversion, or finds the same one under way. It fails with ErrStays if that cannot work.
	ConvertVolume(ctx context.Context, namespace, claim string, r VolumeConversionRequest) (VolumeConversion, error)
	// VolumeConversion is the latest conversion of a claim on a node, since its daemon started. With cancel, it is told to end.
	VolumeConversion(ctx context.Context, node, namespace, claim string, cancel bool) (VolumeConversion, error)
}

// VolumeConversionRequest asks for the class local or replicated.
type VolumeConversionRequest struct {
	Class  string `json:"class"`
	DryRun bool   `json:"dryRun,omitempty"`
}

// The phases of a VolumeConversion. The pods run during the first.
const (
	ConversionCopying   = "Copying"
	ConversionStopping  = "Stopping"
	ConversionFinishing = "Finishing"
	ConversionBinding   = "Binding" // it can no longer be cancelled
	ConversionDone      = "Done"
	ConversionFailed    = "Failed"
)

// VolumeConversion is how far a conversion is.
type VolumeConversion struct {
	Claim   string `json:"claim"` // NAMESPACE/NAME
	Node    string `json:"node"`
	Class   string `json:"class"`
	Phase   string `json:"phase"`
	Message string `json:"message,omitempty"` // why it has failed
	// From is the volume that the claim had, which stays. Volume is the new one, once it is Done.
	From   string `json:"from"`
	Volume string `json:"volume,omitempty"`
	// The size of the files, and how much of that the pass under way has gone through.
	TotalBytes int64 `json:"totalBytes"`
	DoneBytes  int64 `json:"doneBytes,omitempty"`
}

// Over reports whether the conversion has ended.
func (c *VolumeConversion) Over() bool {
	return c.Phase == ConversionDone || c.Phase == ConversionFailed
}

func promoteVolume(backend VolumePromoter) func(http.ResponseWriter, *http.Request) error {
	return func(w http.ResponseWriter, r *http.Request) error {
		var request VolumePromotionRequest
		if err := readAsk(w, r, &request); err != nil {
			return err
		}
		promotion, err := backend.PromoteVolume(r.Context(), r.PathValue("namespace"), r.PathValue("name"), request)
		return answerOfClaim(w, r, promotion, err)
	}
}

// conversionHandlers serve `holon volume convert`.
type conversionHandlers struct{ backend VolumeConverter }

func (h conversionHandlers) begin(w http.ResponseWriter, r *http.Request) error {
	var request VolumeConversionRequest
	if err := readAsk(w, r, &request); err != nil {
		return err
	}
	if request.Class != valid.LocalClass && request.Class != valid.ReplicatedClass {
		return apierrors.NewBadRequest("the class of a conversion is " + valid.LocalClass + " or " + valid.ReplicatedClass)
	}
	conversion, err := h.backend.ConvertVolume(r.Context(), r.PathValue("namespace"), r.PathValue("name"), request)
	return answerOfClaim(w, r, conversion, err)
}

// follow answers GET, and cancels the conversion for DELETE.
func (h conversionHandlers) follow(w http.ResponseWriter, r *http.Request) error {
	node := r.URL.Query().Get("node")
	if node == "" {
		return apierrors.NewBadRequest("name the node that has the data, with ?node=NODE")
	}
	conversion, err := h.backend.VolumeConversion(r.Context(), node, r.PathValue("namespace"), r.PathValue("name"), r.Method == http.MethodDelete)
	return answerOfClaim(w, r, conversion, err)
}

func answerOfClaim(w http.ResponseWriter, r *http.Request, answer any, err error) error {
	if errors.Is(err, ErrNotFound) {
		return ofBackend(err, schema.GroupResource{Resource: state.Claims}, r.PathValue("name"))
	} else if err != nil {
		return ofVolumes(err, r.PathValue("name"))
	}
	writeJSON(w, r, http.StatusOK, answer)
	return nil
}
