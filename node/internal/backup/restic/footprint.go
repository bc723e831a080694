package restic

import (
	"context"
	"io"

	"holon/node/internal/volume/tree"
)

// Footprint estimates how much of a disk a restore of a snapshot takes. It reads the trees, and no data.
// With an error, it returns what it has counted so far.
func (r *Repository) Footprint(ctx context.Context, snapshotID string) (bytes int64, err error) {
	const block = 4 << 10
	err = r.Walk(ctx, snapshotID, nil, func(e *tree.Entry, data io.Reader) error {
		size := e.Size
		switch {
		case e.HardLink != "":
			return nil
		case e.Mode.IsDir():
			size = block
		case e.Sparse: // where its holes are is not recorded, but they compress to nothing
			c := data.(*content)
			size = 0
			for _, piece := range c.pieces {
				if b := c.reader.index.find(dataBlob, piece); b != nil {
					size += int64(b.Length)
				}
			}
		}
		bytes += (size + block - 1) / block * block
		return nil
	})
	return bytes, err
}
