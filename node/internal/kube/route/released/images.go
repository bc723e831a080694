package released

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"holon/crdt/state"
	"holon/node/api/holonv1"
	"holon/node/internal/kube/route"
	"holon/runtime"
)

// ImageKeeper lists images, and carries them from node to node.
type ImageKeeper interface {
	// Images lists the images of a node, or of all if it is empty.
	Images(ctx context.Context, node string) (holonv1.ImageList, error)
	// LoadImage takes an archive in on this node. sum is the SHA-256 that the client
	// says it has, once it is read to its end. progress is told while it is unpacked.
	LoadImage(ctx context.Context, archive io.Reader, sum func() string, progress func(string)) ([]holonv1.ImageInfo, error)
	// CopyImage makes nodes get an image from those that have it.
	CopyImage(ctx context.Context, c holonv1.ImageCopy, progress func(string)) error
}

// Images serves `holon image ls`, `load` and `copy`.
func Images(b ImageKeeper) []route.Row {
	const unnamed = "the body does not name an image to copy"
	return []route.Row{{
		Method: "GET", Path: holonv1.ImagesPath, Errors: ofImages,
		Serve: route.JSON(func(c *route.Call, _ route.None) (holonv1.ImageList, error) {
			list, err := b.Images(c.Context(), c.Query("node"))
			if errors.Is(err, holonv1.ErrNotFound) {
				err = route.ErrorFor(err, schema.GroupResource{Resource: state.Nodes}, c.Query("node"))
			}
			return list, err
		}),
	}, {
		Method: "POST", Path: holonv1.ImagesPath, Lasts: route.Always, Errors: ofImages,
		Serve: func(c *route.Call) error { return loadImage(c, b) },
	}, {
		Method: "POST", Path: holonv1.CopyImagePath, Lasts: route.Always, Unreadable: route.Says(unnamed),
		Serve: route.Progress(func(_ *route.Call, ask holonv1.ImageCopy) (route.Work, error) {
			if ask.Name == "" {
				return nil, apierrors.NewBadRequest(unnamed)
			}
			return func(ctx context.Context, progress func(string)) error { return b.CopyImage(ctx, ask, progress) }, nil
		}),
	}}
}

func ofImages(_ *route.Call, err error) error { return ofImage(err, "") }

func ofImage(err error, name string) error {
	if errors.Is(err, holonv1.ErrInvalid) {
		return apierrors.NewBadRequest(route.Words(err, holonv1.ErrInvalid))
	}
	return route.ErrorFor(err, route.Resource("images"), name)
}

// loadImage takes an archive. An error before its end is answered in words; while it is unpacked, lines say that it is.
func loadImage(c *route.Call, b ImageKeeper) error {
	body, lines := c.Upload(), c.Lines(0)
	defer func() { _ = body.Control.SetReadDeadline(time.Time{}) }()
	sum := func() string { return c.Trailer.Get(holonv1.ImageSum) }
	images, err := b.LoadImage(c.Context(), body, sum, func(text string) { lines.Send(holonv1.ImageProgress{Progress: text}) })
	switch {
	case err == nil:
		lines.Send(holonv1.ImageProgress{Images: images})
	case lines.Began():
		lines.Send(holonv1.ImageProgress{Error: route.Words(err, holonv1.ErrInvalid)})
	default:
		return err
	}
	return nil
}

// ImageFinder is a Backend that can also tell what the name of an image stands for, and ask a registry without a pod.
type ImageFinder interface {
	FindImage(ctx context.Context, name string) (holonv1.ImageHoldings, error)
	PullImage(ctx context.Context, pull holonv1.ImagePull, progress func(string)) error
}

// ImageFinding serves what `holon compose` asks about images.
func ImageFinding(b ImageFinder) []route.Row {
	const unnamed = "the body does not name an image to pull"
	return []route.Row{{
		Method: "GET", Path: holonv1.FindImagePath, Errors: ofImages,
		Serve: route.JSON(func(c *route.Call, _ route.None) (holonv1.ImageHoldings, error) {
			name := c.Query("name")
			if _, err := runtime.ParseImageName(name); err != nil && !runtime.IsImageID(name) {
				return holonv1.ImageHoldings{}, apierrors.NewBadRequest(err.Error())
			}
			return b.FindImage(c.Context(), name)
		}),
	}, {
		Method: "POST", Path: holonv1.PullImagePath, Lasts: route.Always, Unreadable: route.Says(unnamed),
		Serve: route.Progress(func(_ *route.Call, pull holonv1.ImagePull) (route.Work, error) {
			if pull.Name == "" {
				return nil, apierrors.NewBadRequest(unnamed)
			}
			return func(ctx context.Context, progress func(string)) error { return b.PullImage(ctx, pull, progress) }, nil
		}),
	}}
}

// ImageRemover is a Backend that can also remove images.
type ImageRemover interface {
	// RemoveImage fails with ErrNotFound if no node has the image.
	RemoveImage(ctx context.Context, r holonv1.ImageRemoval) (holonv1.ImageRemoved, error)
}

// ImageRemoval serves `holon image rm`.
func ImageRemoval(b ImageRemover) []route.Row {
	remove := func(c *route.Call, _ route.None) (done holonv1.ImageRemoved, err error) {
		ask := holonv1.ImageRemoval{Name: c.Query("name"), Node: c.Query("node"), Force: c.Flag("force")}
		if ask.Name == "" {
			return done, apierrors.NewBadRequest("the query does not name an image to remove")
		}
		if c.URL.Query().Has("dryRun") {
			return done, apierrors.NewBadRequest("the removal of an image has no dry run")
		}
		if done, err = b.RemoveImage(c.Context(), ask); err != nil || len(done.Objections) == 0 {
			return done, ofImage(err, ask.Name)
		}
		if len(done.Silent) > 0 {
			done.Objections = append(done.Objections, "no answer from "+strings.Join(done.Silent, ", "))
		}
		return done, route.Error(http.StatusConflict, metav1.StatusReasonConflict, "image %s was not removed: %s", ask.Name, strings.Join(done.Objections, "; "))
	}
	return []route.Row{{Method: "DELETE", Path: holonv1.ImageCopiesPath, Serve: route.JSON(remove)}}
}
