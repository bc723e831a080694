package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"holon/crdt/state"
)

const (
	// ImageSum is the trailer of an upload: the SHA-256 of the archive, in hex.
	ImageSum = "Holon-Sha256"
	// uploadStall is how long a client may send nothing of an archive.
	uploadStall = time.Minute
)

// Images go from node to node.
type Images interface {
	// Images lists the images of a node, or of all if it is empty.
	Images(ctx context.Context, node string) (ImageList, error)
	// LoadImage takes an archive in on this node. sum is the SHA-256 that the client
	// says it has, once it is read to its end. progress is told while it is unpacked.
	LoadImage(ctx context.Context, archive io.Reader, sum func() string, progress func(string)) ([]ImageInfo, error)
	// CopyImage makes nodes get an image from those that have it.
	CopyImage(ctx context.Context, c ImageCopy, progress func(string)) error
}

// ImageInfo is an image of the cluster's nodes.
type ImageInfo struct {
	ID    string   `json:"id"`
	Names []string `json:"names"`
	// Digests are those of its manifests: pods may name it by NAME@DIGEST or by DIGEST. Nodes of
	// the first versions do not say them.
	Digests []string `json:"digests,omitempty"`
	Size    int64    `json:"size"`
	Nodes   []string `json:"nodes"` // that have it
	// Origin is ImageOfHost if that is true on any of the nodes.
	Origin     string `json:"origin,omitempty"`
	Containers int    `json:"containers,omitempty"` // that are made from it, on all nodes
	// NamedBy is one object that names it. Rollback says that only an earlier revision of that does, or that it has finished.
	NamedBy  string    `json:"namedBy,omitempty"`
	Rollback bool      `json:"rollback,omitempty"`
	LastUsed time.Time `json:"lastUsed,omitzero"` // or brought; not known of the host's images
}

// The origins of an image.
const (
	ImageOfRegistry = "registry" // holon pulled it
	ImageLoaded     = "loaded"   // holon got it from an archive or from another node, and knows no registry for it
	ImageOfHost     = "host"     // holon did not bring it, or has no record of that
)

// ImageList is the answer to a list of images.
type ImageList struct {
	Items  []ImageInfo `json:"items"`
	Silent []string    `json:"silent"` // nodes that did not answer
}

// ImageCopy asks for copies of an image: on some nodes, or, if none is named, on all of
// the architecture of the node that is asked that are in reach.
type ImageCopy struct {
	Name  string   `json:"name"`
	ID    string   `json:"id,omitempty"` // empty: whatever has the name
	Nodes []string `json:"nodes,omitempty"`
}

// ImageProgress is one line of the answer to an upload: some with Progress, then one
// with Images or Error.
type ImageProgress struct {
	Progress string      `json:"progress,omitempty"`
	Images   []ImageInfo `json:"images,omitempty"`
	Error    string      `json:"error,omitempty"`
}

// imageHandlers serve `holon image`.
type imageHandlers struct{ backend Images }

func (h imageHandlers) images(w http.ResponseWriter, r *http.Request) error {
	node := r.URL.Query().Get("node")
	list, err := h.backend.Images(r.Context(), node)
	switch {
	case errors.Is(err, ErrNotFound):
		return ofBackend(err, schema.GroupResource{Resource: state.Nodes}, node)
	case errors.Is(err, ErrInvalid):
		return apierrors.NewBadRequest(strings.TrimPrefix(err.Error(), ErrInvalid.Error()+": "))
	case err != nil:
		return ofBackend(err, holonResource("images"), "")
	}
	writeJSON(w, r, http.StatusOK, list)
	return nil
}

// loadImage takes an archive. An error before its end is answered in words; while it
// is unpacked, lines say that it is.
func (h imageHandlers) loadImage(w http.ResponseWriter, r *http.Request) error {
	control := http.NewResponseController(w)
	defer func() { _ = control.SetReadDeadline(time.Time{}) }()
	var mu sync.Mutex
	began := false
	line := func(p ImageProgress) {
		mu.Lock()
		defer mu.Unlock()
		if !began {
			began = true
			w.Header().Set("Content-Type", typeJSON)
		}
		if json.NewEncoder(w).Encode(p) == nil {
			_ = control.Flush()
		}
	}
	images, err := h.backend.LoadImage(r.Context(), &uploadBody{r.Body, control},
		func() string { return r.Trailer.Get(ImageSum) }, func(text string) { line(ImageProgress{Progress: text}) })
	words := strings.TrimPrefix(fmt.Sprint(err), ErrInvalid.Error()+": ")
	switch {
	case err != nil && began:
		line(ImageProgress{Error: words})
	case errors.Is(err, ErrInvalid):
		return apierrors.NewBadRequest(words)
	case err != nil:
		return ofBackend(err, holonResource("images"), "")
	default:
		line(ImageProgress{Images: images})
	}
	return nil
}

// uploadBody is an archive on its way in, with a deadline for each read.
type uploadBody struct {
	io.Reader
	control *http.ResponseController
}

func (b *uploadBody) Read(p []byte) (int, error) {
	_ = b.control.SetReadDeadline(time.Now().Add(uploadStall)) // as for snapshotBody
	return b.Reader.Read(p)
}

func (h imageHandlers) copyImage(w http.ResponseWriter, r *http.Request) error {
	body, err := readBody(w, r)
	if err != nil {
		return err
	}
	var ask ImageCopy
	if err := json.Unmarshal(body, &ask); err != nil || ask.Name == "" {
		return apierrors.NewBadRequest("the body does not name an image to copy")
	}
	return withProgress(func(ctx context.Context, progress func(string)) error {
		return h.backend.CopyImage(ctx, ask, progress)
	})(w, r)
}
