package api

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/runtime"
)

// ImageFinder is a Backend that can also tell what the name of an image stands for, and ask a registry without a pod.
type ImageFinder interface {
	FindImage(ctx context.Context, name string) (ImageHoldings, error)
	PullImage(ctx context.Context, pull ImagePull, progress func(string)) error
}

// ImageHoldings are the images that the nodes have under one name.
type ImageHoldings struct {
	Items  []ImageHolding `json:"items"`
	Silent []string       `json:"silent,omitempty"` // nodes that did not answer
}

// ImageHolding is the image that one node has under a name.
type ImageHolding struct {
	Node   string               `json:"node"`
	Arch   string               `json:"arch"`
	ID     string               `json:"id"`
	Used   int                  `json:"used"`             // containers there that are made from it
	Config *runtime.ImageConfig `json:"config,omitempty"` // nil if the node is too old to say
}

// ImagePull asks a node to get an image from its registry.
type ImagePull struct {
	Name string `json:"name"`
	Node string `json:"node,omitempty"` // empty: the one that is asked
	// DockerConfigs are the contents of image pull Secrets. The client sends them, so that it can use none that it cannot read.
	DockerConfigs [][]byte `json:"dockerConfigs,omitempty"`
}

func findImage(finder ImageFinder) func(http.ResponseWriter, *http.Request) error {
	return func(w http.ResponseWriter, r *http.Request) error {
		name := r.URL.Query().Get("name")
		if _, err := runtime.ParseImageName(name); err != nil && !runtime.IsImageID(name) {
			return apierrors.NewBadRequest(err.Error())
		}
		found, err := finder.FindImage(r.Context(), name)
		switch {
		case errors.Is(err, ErrInvalid):
			return apierrors.NewBadRequest(strings.TrimPrefix(err.Error(), ErrInvalid.Error()+": "))
		case err != nil:
			return ofBackend(err, holonResource("images"), "")
		}
		writeJSON(w, r, http.StatusOK, found)
		return nil
	}
}

func pullImage(finder ImageFinder) func(http.ResponseWriter, *http.Request) error {
	return func(w http.ResponseWriter, r *http.Request) error {
		body, err := readBody(w, r)
		if err != nil {
			return err
		}
		var pull ImagePull
		if err := json.Unmarshal(body, &pull); err != nil || pull.Name == "" {
			return apierrors.NewBadRequest("the body does not name an image to pull")
		}
		return withProgress(func(ctx context.Context, progress func(string)) error {
			return finder.PullImage(ctx, pull, progress)
		})(w, r)
	}
}
