package restic

import (
	"bytes"
	"errors"
	"io"
	"strings"

	"github.com/restic/chunker"
)

const (
	// Cuts by content are about 1 MiB apart, and at most maxCut.
	maxCut = 4 << 20
	// A piece that has changed in place is cut into pieces of minPage.
	minPage = 64 << 10
	// Each piece costs memory and a line in the index, so the pieces of a large
	// file are larger: it has at most so many at first, and after changes.
	firstPages   = 1 << 10
	changedPages = 1 << 17
	readSize     = 256 << 10
)

// A taker gets the pieces of a file in order. data is valid during the call.
type taker func(i id, data []byte) error

// A cutter cuts files into pieces.
type cutter struct {
	polynomial chunker.Pol
	chunker    *chunker.BaseChunker
	buf        []byte
	zeros      map[int]id // the IDs of some pieces of zeros, by their length
}

func newCutter(polynomial chunker.Pol) *cutter {
	return &cutter{polynomial: polynomial, chunker: chunker.NewBase(polynomial), buf: make([]byte, maxCut+readSize), zeros: map[int]id{}}
}

// paged guesses whether a file changes in place, as databases and disk images
// do, which consist of whole pages. A wrong guess costs only room.
func paged(name string, size int64) bool { return size%4096 == 0 && !strings.HasSuffix(name, ".tar") }

// byContent cuts where the content says, so that an insertion changes only one piece.
func (c *cutter) byContent(r io.Reader, take taker) error {
	c.chunker.Reset(c.polynomial, chunker.WithBaseBoundaries(chunker.MinSize, maxCut))
	filled, scanned := 0, 0
	for {
		n, err := io.ReadAtLeast(r, c.buf[filled:filled+readSize], 1)
		if filled += n; errors.Is(err, io.EOF) && filled == 0 {
			return nil
		} else if errors.Is(err, io.EOF) {
			return take(c.hash(c.buf[:filled]), c.buf[:filled])
		} else if err != nil {
			return err
		}
		for scanned < filled {
			cut := c.chunker.NextSplitPoint(c.buf[scanned:filled])
			if cut < 0 {
				scanned = filled
				break
			}
			piece := c.buf[:scanned+cut]
			if err := take(c.hash(piece), piece); err != nil {
				return err
			}
			filled, scanned = copy(c.buf, c.buf[len(piece):filled]), 0
		}
	}
}

// afterPrefix keeps the old pieces, which end at cuts, for as long as they
// match, and cuts the rest by content. That is quicker for a file that only grows.
func (c *cutter) afterPrefix(f *io.SectionReader, old []id, cuts []int64, take taker) error {
	var at int64
	for i := 0; i < len(cuts)-1 && cuts[i]-at <= maxCut; i++ {
		data := c.buf[:cuts[i]-at]
		if _, err := f.ReadAt(data, at); err != nil || c.hash(data) != old[i] {
			break // byContent meets the error again
		}
		if err := take(old[i], data); err != nil {
			return err
		}
		at = cuts[i]
	}
	return c.byContent(io.NewSectionReader(f, at, f.Size()-at), take)
}

// byPosition keeps the old pieces, which end at cuts, where they still match.
// It cuts the others into small pages, since what has changed is likely to change again.
func (c *cutter) byPosition(f *io.SectionReader, old []id, cuts []int64, take taker) error {
	first, changed := pageSize(f.Size(), firstPages), pageSize(f.Size(), changedPages)
	for i, at := 0, int64(0); at < f.Size(); i++ {
		end := at - at%first + first
		// The last old piece ends where the file did. Keeping that cut would
		// leave a crumb behind each time the file grows.
		known := i < len(cuts) && cuts[i]-at <= maxCut && (i < len(old)-1 || cuts[i] >= min(end, f.Size()))
		if known {
			end = cuts[i]
		} else {
			cuts = nil
		}
		data := c.buf[:min(end, f.Size())-at]
		n, err := f.ReadAt(data, at)
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		if n == 0 {
			return nil
		}
		if sum := c.hash(data[:n]); !known || sum == old[i] || int64(n) <= changed {
			err = take(sum, data[:n])
		} else {
			err = c.pages(data[:n], int(changed), take)
		}
		if err != nil || n < len(data) { // the file has shrunk
			return err
		}
		at = end
	}
	return nil
}

func (c *cutter) pages(data []byte, size int, take taker) error {
	for len(data) > 0 {
		page := data[:min(size, len(data))]
		if err := take(c.hash(page), page); err != nil {
			return err
		}
		data = data[len(page):]
	}
	return nil
}

// pageSize returns the size of which a file has at most so many pages, if maxCut allows.
func pageSize(fileSize, pages int64) int64 {
	size := int64(minPage)
	for size < maxCut && size*pages < fileSize {
		size *= 2
	}
	return size
}

// hash is quick for zeros, of which a file with holes may have terabytes.
func (c *cutter) hash(data []byte) id {
	whole := len(data) >= minPage && len(data)&(len(data)-1) == 0 // which bounds the map
	if !whole || data[0] != 0 || !bytes.Equal(data[1:], data[:len(data)-1]) {
		return hash(data)
	}
	if _, ok := c.zeros[len(data)]; !ok {
		c.zeros[len(data)] = hash(data)
	}
	return c.zeros[len(data)]
}
