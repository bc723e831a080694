package api

import (
	"context"
	"errors"
	"net/http"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// ImageRemover is a Backend that can also remove images.
type ImageRemover interface {
	// RemoveImage fails with ErrNotFound if no node has the image.
	RemoveImage(ctx context.Context, r ImageRemoval) (ImageRemoved, error)
}

// ImageRemoval asks for an image to be removed.
type ImageRemoval struct {
	Name  string // or a digest, or the beginning of an ID
	Node  string // empty: all in reach
	Force bool   // overrules the objections
}

// ImageRemoved is the outcome of an ImageRemoval.
type ImageRemoved struct {
	// Objections are why nothing was removed. The answer is then an error with the status 409.
	Objections []string           `json:"-"`
	Items      []ImageRemovedFrom `json:"items"`
	Silent     []string           `json:"silent,omitempty"` // nodes that did not answer, and keep what they have
}

// ImageRemovedFrom is what happened on one node.
type ImageRemovedFrom struct {
	Node  string   `json:"node"`
	ID    string   `json:"id"`
	Names []string `json:"names,omitempty"`
	Stays string   `json:"stays,omitempty"` // why only the names were removed
	Error string   `json:"error,omitempty"`
}

func removeImage(remover ImageRemover) func(http.ResponseWriter, *http.Request) error {
	return func(w http.ResponseWriter, r *http.Request) error {
		query := r.URL.Query()
		ask := ImageRemoval{Name: query.Get("name"), Node: query.Get("node"), Force: isTrue(r, "force")}
		if ask.Name == "" {
			return apierrors.NewBadRequest("the query does not name an image to remove")
		}
		if query.Has("dryRun") {
			return apierrors.NewBadRequest("the removal of an image has no dry run")
		}
		done, err := remover.RemoveImage(r.Context(), ask)
		switch {
		case errors.Is(err, ErrInvalid):
			return apierrors.NewBadRequest(strings.TrimPrefix(err.Error(), ErrInvalid.Error()+": "))
		case err != nil:
			return ofBackend(err, holonResource("images"), ask.Name)
		case len(done.Objections) > 0:
			if len(done.Silent) > 0 {
				done.Objections = append(done.Objections, "no answer from "+strings.Join(done.Silent, ", "))
			}
			return statusError(http.StatusConflict, "Conflict", "image %s was not removed: %s", ask.Name, strings.Join(done.Objections, "; "))
		}
		writeJSON(w, r, http.StatusOK, done)
		return nil
	}
}
