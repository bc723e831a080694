package image

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"holon/node/disk/mirror"
)

// Salvage copies an image that nothing writes into a file of zeros, and returns how many bytes it has lost or its disk cannot read.
func (s Store) Salvage(ctx context.Context, volume string, to *os.File, size int64, progress func(done int64)) (lost int64, err error) {
	from, err := os.Open(s.File(volume))
	if err != nil {
		return 0, err
	}
	defer from.Close()
	piece, zeros := make([]byte, mirror.Real.Piece), make([]byte, mirror.Real.Piece)
	for at := int64(0); at < size; at += int64(len(piece)) {
		if progress(at); ctx.Err() != nil {
			return 0, context.Cause(ctx)
		}
		if _, err := from.ReadAt(piece, at); err != nil {
			missing, err := readBlocks(from, piece, at)
			if lost += missing; err != nil {
				return 0, err
			}
		}
		if !bytes.Equal(piece, zeros) {
			if _, err := to.WriteAt(piece, at); err != nil {
				return 0, err
			}
		}
		if at%cachedMax == 0 { // the node's other programs need its memory
			if err := to.Sync(); err != nil {
				return 0, err
			}
			forget(int(to.Fd()))
			forget(int(from.Fd()))
		}
	}
	return lost, nil
}

// readBlocks puts zeros in place of the blocks that cannot be read.
func readBlocks(from *os.File, piece []byte, at int64) (lost int64, err error) {
	for block := range slices.Chunk(piece, mirror.Real.Block) {
		n, err := from.ReadAt(block, at)
		if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, unix.EIO) {
			return 0, err
		}
		clear(block[n:])
		lost, at = lost+int64(len(block)-n), at+int64(len(block))
	}
	return lost, nil
}

// Dedicate relabels a draft that was made for one volume, so that it can be adopted as another.
func (s Store) Dedicate(draft, from, to string) error {
	labels, err := os.OpenFile(filepath.Join(s.dir(draft), labelName), os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer labels.Close()
	label, err := loadLabel(labels, from)
	if err != nil {
		return err
	}
	return storeLabel(labels, to, label)
}
