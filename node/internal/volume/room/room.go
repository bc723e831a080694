// Package room says whether files fit into a new volume, and that on a node, before any pod is stopped for it.
package room

import (
	"context"
	"fmt"

	"holon/node/internal/lib/reserve"
	"holon/runtime"
)

// Need is what a new volume takes. The files of a replicated one are staged before they go into its image.
type Need struct {
	Files int64 `json:"files"`
	Image int64 `json:"image,omitempty"` // 0: it is local
}

// Inside estimates how many bytes of files an image holds, by what mkfs.ext4 takes for inodes and the journal, and the kernel for itself.
func Inside(image int64) int64 {
	const mebi = 1 << 20
	journal := int64(1024 * mebi)
	for _, step := range [][2]int64{{128 << 10, 512}, {64 << 10, 256}, {32 << 10, 128}, {16 << 10, 64}, {2 << 10, 32}, {1 << 10, 16}, {128, 4}} {
		if image < step[0]*mebi {
			journal = step[1] * mebi
		}
	}
	return image - image/32 - journal - min(image/50, 16*mebi)
}

// SizeFor is a size of an image that holds the files with a little to spare.
func (n Need) SizeFor() int64 { return n.Files + n.Files/8 + 24<<20 }

// Images is a VolumeStore that also has replicated volumes.
type Images interface {
	// SpareForImages is how many bytes further images may take. unable says why the node can have none.
	SpareForImages() (bytes int64, unable string)
}

// Check fails if the store of a node lacks the room.
func (n Need) Check(ctx context.Context, node string, store runtime.VolumeStore) error {
	volumes, err := store.Space(ctx)
	if err != nil {
		return fmt.Errorf("cannot measure the disk of %s: %w", node, err)
	}
	needed := n.Files + n.Image
	if images, has := store.(Images); has && n.Image > 0 {
		switch spare, unable := images.SpareForImages(); {
		case unable != "":
			return fmt.Errorf("%s cannot have a replicated volume: %s", node, unable)
		case n.Image > spare:
			return fmt.Errorf("it needs an image of %dMi, and %s can spare %dMi for images", Mebi(n.Image), node, spare>>20)
		case spare > volumes.Free: // so they have a disk of their own
			needed = n.Files
		}
	}
	if needed > reserve.Spendable(volumes.Free, volumes.Total) {
		return fmt.Errorf("it needs %dMi on the disk of %s, which has %dMi free and keeps %dMi for itself",
			Mebi(needed), node, volumes.Free>>20, reserve.Lasting(volumes.Total)>>20)
	}
	return nil
}

// Mebi rounds up to MiB.
func Mebi(bytes int64) int64 { return (bytes + 1<<20 - 1) >> 20 }
