package runtime

import (
	"context"
	"time"
)

// ImageCleaner is what a node needs of its Images to remove some of them safely.
type ImageCleaner interface {
	// ImageDisk describes where the images lie. It is zero if that is on another host.
	ImageDisk(ctx context.Context) (ImageDisk, error)

	// UntagImage takes one name from an image. One that it does not have is no error.
	UntagImage(ctx context.Context, id, name string) error

	// AskRegistry succeeds if a registry has an image of this whole name, and downloads nothing but its manifest.
	// It uses the host's own credentials. It fails with ImageMissing otherwise.
	AskRegistry(ctx context.Context, ref string) error
}

// ImageDisk is the storage of a runtime's images.
type ImageDisk struct {
	// ID is the same for nodes that share the storage, whose copies of an image are therefore one.
	ID string
	Space
}

// ImageNote is what a node remembers of an image that it has brought.
type ImageNote struct {
	// Shared says that the host has given it a name too, so it is no longer holon's alone.
	Shared bool `json:"shared,omitempty"`
	// Sources are where a registry had it, as REPOSITORY@DIGEST. One that was built or loaded has none.
	Sources  []string  `json:"sources,omitempty"`
	LastUsed time.Time `json:"lastUsed,omitzero"` // for display only
}
