package restic

import (
	"context"
	"fmt"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"holon/node/internal/lib/reserve"
)

// spoolBuffer is how much a spool holds in memory. A small backup thus works on a full disk.
const spoolBuffer = 2 << 20

// A spool holds the blobs of one pass on this machine: all of its trees, and
// in the last pass the pieces that the repository lacks.
type spool struct {
	dir     string
	index   *index  // of its blobs, without packs
	offsets []int64 // of each
	file    *os.File
	written int64
	tail    []byte // what follows the file
	scratch []byte
}

func newSpool(dir string) *spool { return &spool{dir: dir, index: newIndex()} }

func (s *spool) add(b packed) error {
	if s.index.find(b.kind, b.id) != nil {
		return nil
	}
	// Offset is the position in offsets, since a spool can be larger than a pack.
	s.index.add(blob{ID: b.id, Kind: b.kind, Offset: uint32(len(s.offsets)), Length: uint32(len(b.data)), PlainLength: b.plainLength})
	s.offsets = append(s.offsets, s.written+int64(len(s.tail)))
	if len(s.tail)+len(b.data) <= spoolBuffer {
		s.tail = append(s.tail, b.data...)
		return nil
	}
	if err := s.spill(b.data); err != nil {
		return fmt.Errorf("keeping changed data on this node's disk: %w; make room there", err)
	}
	return nil
}

// spill writes the tail and then data to the file.
func (s *spool) spill(data []byte) (err error) {
	if s.file == nil {
		if s.dir != "" {
			if err := os.MkdirAll(s.dir, 0o700); err != nil {
				return err
			}
		}
		if s.file, err = os.CreateTemp(s.dir, "spool-"); err != nil {
			return err
		}
		if err := os.Remove(s.file.Name()); err != nil {
			return err
		}
	}
	// The volume and the node's own database are likely on the same disk.
	var disk unix.Statfs_t
	if s.written > 0 && unix.Fstatfs(int(s.file.Fd()), &disk) == nil {
		if unit := uint64(disk.Bsize); int64(disk.Bavail*unit) < reserve.Passing(int64(disk.Blocks*unit)) {
			return ErrSpoolFull
		}
	}
	for _, part := range [][]byte{s.tail, data} {
		if _, err := s.file.Write(part); err != nil {
			return err
		}
		s.written += int64(len(part))
	}
	s.tail = s.tail[:0]
	return nil
}

// load is like reader.load: a tree gets memory of its own, and other data is valid until the next call.
func (s *spool) load(_ context.Context, kind blobKind, i id) (packed, error) {
	b := s.index.find(kind, i)
	if b == nil {
		return packed{}, fmt.Errorf("%s blob %s is not in the spool", kind, i.short())
	}
	result := packed{kind: kind, id: i, plainLength: b.PlainLength}
	if kind == treeBlob {
		result.data = make([]byte, b.Length)
	} else {
		s.scratch = slices.Grow(s.scratch[:0], int(b.Length))
		result.data = s.scratch[:b.Length]
	}
	if at := s.offsets[b.Offset]; at >= s.written {
		copy(result.data, s.tail[at-s.written:])
	} else if _, err := s.file.ReadAt(result.data, at); err != nil {
		return packed{}, fmt.Errorf("reading changed data back from this node's disk: %w", err)
	}
	return result, nil
}

func (s *spool) close() {
	if s != nil && s.file != nil {
		s.file.Close()
	}
}
