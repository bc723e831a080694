package tree

import (
	"encoding/binary"
	"os"

	"github.com/cespare/xxhash/v2"
)

const (
	// pieceSize is the unit that is compared and sent. Databases write pages of about this size all over their files.
	pieceSize = 8 << 10
	// A chunk is the pieces that are read, and described in a frame, at once.
	chunkSize   = copyBufferSize
	chunkPieces = chunkSize / pieceSize
	sumSize     = 8
	// noOffset is later than any chunk.
	noOffset = 1<<63 - 1
)

// sums has the hash of each piece of a chunk. 0 stands for a hole, and for what lies past the end of the file.
//
// A piece is only ever compared with the one that was in its place, so 64 bits miss one change in 2^64.
// The seed is new for each stream.
type sums [chunkPieces]uint64

func appendSums(b []byte, offset int64, s *sums) []byte {
	used := len(s)
	for used > 0 && s[used-1] == 0 {
		used--
	}
	b = appendNumbers(b, uint64(offset))
	for _, sum := range s[:used] {
		b = binary.LittleEndian.AppendUint64(b, sum)
	}
	return b
}

func decodeSums(body []byte) (offset int64, s sums, err error) {
	f := fields{rest: body}
	if offset = f.offset(); f.bad || offset%chunkSize != 0 || len(f.rest)%sumSize != 0 || len(f.rest) > sumSize*len(s) {
		return 0, s, errMalformed
	}
	for i := range len(f.rest) / sumSize {
		s[i] = binary.LittleEndian.Uint64(f.rest[i*sumSize:])
	}
	return offset, s, nil
}

// A hasher reads files chunk by chunk.
type hasher struct {
	seed   uint64
	digest xxhash.Digest
	buf    []byte
}

func newHasher(seed uint64) *hasher { return &hasher{seed: seed, buf: make([]byte, chunkSize)} }

// read returns the chunk of e at an offset, which is valid until the next call.
func (h *hasher) read(f *os.File, e *Entry, offset int64) (data []byte, s sums, err error) {
	data = h.buf[:min(chunkSize, e.Size-offset)]
	// If the file has shrunk, its ctime has changed, and the next pass reads it again.
	if _, err := readPadded(f, data, offset); err != nil {
		return nil, s, readError(e.Path, err)
	}
	for i := 0; i*pieceSize < len(data); i++ {
		if piece := data[i*pieceSize : min(len(data), (i+1)*pieceSize)]; !e.Sparse || !isZero(piece) {
			h.digest.ResetWithSeed(h.seed)
			_, _ = h.digest.Write(piece) // it cannot fail
			s[i] = max(h.digest.Sum64(), 1)
		}
	}
	return data, s, nil
}

// nextChunk returns the first chunk from an offset on that is not all hole, or noOffset.
func nextChunk(f *os.File, e *Entry, offset int64) (int64, error) {
	if e.Sparse && offset < e.Size {
		var err error
		if offset, err = seekData(f, offset, e.Size); err != nil {
			return 0, readError(e.Path, err)
		}
	}
	if offset >= e.Size {
		return noOffset, nil
	}
	return offset - offset%chunkSize, nil
}
