package tree

import (
	"errors"
	"fmt"
	"io"
	"math"
	"os"
)

// A manifest lists what the target holds, in the order of Walk, with the sums of each regular file.
// Each pass reads the last one and writes the next. It is a file without a name, so it takes no memory and a crash leaves nothing.
type manifest struct {
	file       *os.File
	out        frameWriter
	body       []byte
	large      map[uint64]*largeFile // by inode at the source
	largeBytes int
}

// A stamp tells whether a file at the source can have changed since it was read.
type stamp struct {
	inode, changed uint64
	stable         bool
}

func stampOf(e *Entry) stamp { return stamp{e.Inode, uint64(e.ChangeTime.UnixNano()), e.Stable} }

// scratchError keeps the cause from being taken for one at the target.
func scratchError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("keep the list of copied files at the source: %w", err)
}

func newManifest(dir string) (*manifest, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, scratchError(err)
	}
	f, err := os.CreateTemp(dir, "manifest-")
	if err != nil {
		return nil, scratchError(err)
	}
	if err := os.Remove(f.Name()); err != nil {
		return nil, scratchError(errors.Join(err, f.Close()))
	}
	return &manifest{file: f, out: frameWriter{to: f}, large: map[uint64]*largeFile{}}, nil
}

func (m *manifest) close() {
	if m != nil {
		m.file.Close()
	}
}

func (m *manifest) add(e *Entry, s stamp) error {
	m.noteLarge(e, s)
	m.body = appendEntry(appendNumbers(m.body[:0], s.inode, s.changed, bit(s.stable)), e)
	return scratchError(m.out.put(kindKnown, m.body))
}

func (m *manifest) addSums(offset int64, s *sums) error {
	if *s == (sums{}) {
		return nil
	}
	m.body = appendSums(m.body[:0], offset, s)
	return scratchError(m.out.put(kindSums, m.body))
}

func (m *manifest) complete() error { return scratchError(m.out.send(kindDone)) }

// A cursor reads a complete manifest.
type cursor struct {
	in *frameReader

	entry *Entry // nil at the end
	stamp stamp
	// The entry's next chunk that is not all hole. Its offset is noOffset if there is none.
	offset int64
	sums   sums
	ahead  frame // what follows the entry's last chunk
}

// open returns a cursor at the entry that begins at an offset.
func (m *manifest) open(offset int64) (*cursor, error) {
	c := &cursor{in: newFrameReader(io.NewSectionReader(m.file, offset, m.out.offset()-offset))}
	return c, c.nextEntry()
}

func (c *cursor) nextChunk() (err error) {
	c.offset = noOffset
	if c.ahead, err = c.in.next(); err == nil && c.ahead.kind == kindSums {
		c.offset, c.sums, err = decodeSums(c.ahead.body)
	}
	return scratchError(err)
}

func (c *cursor) nextEntry() (err error) {
	for c.offset != noOffset {
		if err := c.nextChunk(); err != nil {
			return err
		}
	}
	if c.entry = nil; c.ahead.kind == kindDone {
		return nil
	}
	f := fields{rest: c.ahead.body}
	c.stamp = stamp{f.number(math.MaxUint64), f.number(math.MaxUint64), f.flag()}
	if c.entry, err = f.entry(); err != nil {
		return scratchError(err)
	}
	return c.nextChunk()
}
