package runtime

import (
	"context"
	"io"
	"time"
)

// Images is what a Runtime has beyond its contract if its pods are made from
// images: it can hand them on, so that nodes help each other out without a
// registry. A runtime without images does not implement it.
type Images interface {
	// Images lists what is here, sorted by ID.
	Images(ctx context.Context) ([]Image, error)

	// FindImage resolves a name, as a container's spec has it, or an ID: see ImageName. It
	// fails with ImageMissing if there is no such image here; it asks no registry.
	FindImage(ctx context.Context, ref string) (Image, error)

	// PullImage asks a registry for an image, whatever is here. It fails with ImageMissing
	// if that does not bring it; the credential is in no word and no file of the runtime.
	// It gives up by itself when it makes no progress, so a caller needs no deadline.
	PullImage(ctx context.Context, ref string, auth Auth) (Image, error)

	// SaveImage writes an image as a docker-archive that names no names. The bytes are a function of the
	// image and of the runtime's version, so that a broken transfer may go on.
	// The sender therefore keeps no second copy. An oci-archive would recompress the layers.
	SaveImage(ctx context.Context, id string, w io.Writer) error

	// LoadImages takes a docker-archive or an oci-archive in and returns the images
	// that were in it. An archive that does not hold what it says is refused.
	LoadImages(ctx context.Context, r io.Reader) ([]Image, error)

	// TagImage gives an image one more name, which may be one with a digest, and takes it from
	// the image that had it.
	TagImage(ctx context.Context, id, name string) error

	// RemoveImage removes an image with all its names, and fails if a container uses it.
	// One that is not here is no error.
	RemoveImage(ctx context.Context, id string) error
}

// ImageLayers is what Images has beyond its contract if its images share layers, so that only those that a node lacks
// must travel. In the archives of SaveImage, the file of a layer or of the configuration is then named by its digest in
// hex and an extension. LoadImages does not look at the content of a layer that an image here has, and accepts it
// compressed with zstd.
type ImageLayers interface {
	// ImageLayers lists the SHA-256 digests of an image's uncompressed layers in hex, the lowest first.
	ImageLayers(ctx context.Context, id string) ([]string, error)
}

// Image is an image that is here.
type Image struct {
	ID    string   `json:"id"` // the digest of its configuration: 64 hex digits; what it names never changes
	Names []string `json:"names,omitempty"`
	// Digests are those of its manifests, sha256:HEX, by which it is found, too.
	Digests []string `json:"digests,omitempty"`
	Size    int64    `json:"size"` // in bytes, unpacked
	// Used is how many containers here are made from it, those of the host included.
	Used int `json:"used,omitempty"`
	// Base says that another image here is built on it; only Images knows.
	Base bool `json:"base,omitempty"`
	// Note is added by a node to the images that it has brought. A runtime leaves it nil.
	Note *ImageNote `json:"note,omitempty"`
	// As is which of its names it was found by; only FindImage knows.
	As string `json:"-"`
	// Config is known to FindImage only.
	Config *ImageConfig `json:"config,omitempty"`
}

// ImageConfig is what a client needs of an image's configuration to treat it as Docker would.
type ImageConfig struct {
	Created     time.Time    `json:"created,omitzero"`
	Volumes     []string     `json:"volumes,omitempty"` // sorted
	Ports       []string     `json:"ports,omitempty"`   // of EXPOSE, such as 80/tcp; sorted
	Healthcheck *Healthcheck `json:"healthcheck,omitempty"`
}

// Healthcheck is an image's HEALTHCHECK. Zero values stand for Docker's defaults.
type Healthcheck struct {
	Test        []string      `json:"test,omitempty"`
	Interval    time.Duration `json:"interval,omitempty"`
	Timeout     time.Duration `json:"timeout,omitempty"`
	StartPeriod time.Duration `json:"startPeriod,omitempty"`
	Retries     int           `json:"retries,omitempty"`
}

// ImageError is the cause of an ImageMissing: which image it is, and why it cannot be
// had.
type ImageError struct {
	Image string // as the container's spec has it
	// NoRegistry: no registry answered. Else it was not asked, or it said no.
	NoRegistry bool
	// Busy: one answered, and could not serve: it is not to be asked again at once.
	Busy bool
	// Ask: it may be here, and its policy is Always: a registry is to be asked first.
	Ask bool
	Err error
}

// NoRegistryWords begin the text of a failed pull, where only text travels, if no registry said whether it has the image.
const NoRegistryWords = "no registry responded"

// Auth is a credential for a registry; none if it is zero.
type Auth struct{ User, Password string }

func (e *ImageError) Error() string { return e.Err.Error() }
func (e *ImageError) Unwrap() error { return e.Err }
