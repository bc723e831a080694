package restic

import (
	"context"
	"errors"
	"io/fs"
	"slices"

	"github.com/klauspost/compress/zstd"

	"holon/node/internal/backup/target"
)

const (
	// A request for each small blob would take far too long, so a reader reads
	// ahead: a little at first, and twice as much each time it goes on in order.
	minReadAhead, maxReadAhead = 32 << 10, 2 << 20
	// Successive backups leave a file's pieces in many packs, which a restore
	// reads side by side. These bound the bytes that are kept for that.
	cacheForData  = 16 << 20
	cacheForTrees = 4 << 20
	// maxReloads bounds how often a reader without a lock follows a prune.
	maxReloads = 8
)

// A reader reads blobs from their packs.
type reader struct {
	repo    *Repository
	index   *index
	z       *zstd.Decoder
	spans   []span // the most recently used last
	room    int    // for more of them
	reloads int    // how often it may still read the index again
	plain   []byte
	sealed  []byte

	suspects map[id]bool // the packs in which read has met damage
}

// A span is a part of a pack.
type span struct {
	pack   id
	offset int64
	data   []byte
}

func (s span) end() int64 { return s.offset + int64(len(s.data)) }

// cost counts a small span as a larger one, which bounds their number.
func (s span) cost() int { return max(len(s.data), minReadAhead) }

func (r *Repository) newReader(x *index, cache int) *reader {
	return &reader{repo: r, index: x, z: newDecompressor(nil), room: cache}
}

func (r *reader) readAt(ctx context.Context, p pack, buf []byte, offset int64) error {
	for len(buf) > 0 {
		if offset >= p.size {
			return target.ErrShort
		}
		s, ok := r.take(func(s span) bool { return s.pack == p.id && s.offset <= offset && offset < s.end() })
		if !ok {
			before, _ := r.take(func(s span) bool { return s.pack == p.id && s.end() == offset })
			size := min(max(len(buf), 2*len(before.data), minReadAhead), maxReadAhead)
			s = span{p.id, offset, make([]byte, min(int64(size), p.size-offset))}
			if err := r.repo.target.ReadAt(ctx, fileName(dataDir, p.id), s.data, offset); err != nil {
				return err
			}
		}
		for r.room < s.cost() {
			r.take(func(span) bool { return true })
		}
		r.spans, r.room = append(r.spans, s), r.room-s.cost()
		n := copy(buf, s.data[offset-s.offset:])
		buf, offset = buf[n:], offset+int64(n)
	}
	return nil
}

// take removes the least recently used span that matches.
func (r *reader) take(matches func(span) bool) (s span, ok bool) {
	i := slices.IndexFunc(r.spans, matches)
	if i < 0 {
		return s, false
	}
	s = r.spans[i]
	r.spans, r.room = slices.Delete(r.spans, i, i+1), r.room+s.cost()
	return s, true
}

// read decrypts a blob. A tree gets memory of its own; other data is valid until the next call.
func (r *reader) read(ctx context.Context, b *blob) (packed, error) {
	p := r.index.packs[b.pack]
	var sealed []byte
	if b.Kind == treeBlob {
		sealed = make([]byte, b.Length)
	} else {
		r.sealed = slices.Grow(r.sealed[:0], int(b.Length))
		sealed = r.sealed[:b.Length]
	}
	if err := r.readAt(ctx, p, sealed, int64(b.Offset)); errors.Is(err, target.ErrShort) {
		return packed{}, damaged("%s is cut short", fileName(dataDir, p.id))
	} else if err != nil {
		return packed{}, err
	}
	data, ok := r.repo.key.open(sealed)
	if !ok {
		if r.suspects == nil {
			r.suspects = map[id]bool{}
		}
		r.suspects[p.id] = true
		return packed{}, changedPack(p)
	}
	return packed{b.Kind, b.ID, data, b.PlainLength}, nil
}

func changedPack(p pack) error {
	return damaged("%s has changed since it was written", fileName(dataDir, p.id))
}

func missing(kind blobKind, i id) error {
	return damaged("%s blob %s is damaged, or in no pack that the index lists and the target has", kind, i.short())
}

// load finds a blob and reads it. If it is not where the index says, a prune
// may have moved it, or the index may be incomplete.
func (r *reader) load(ctx context.Context, kind blobKind, i id) (packed, error) {
	for reloaded := false; ; reloaded = true {
		if err := context.Cause(ctx); err != nil {
			return packed{}, err
		}
		b := r.index.find(kind, i)
		if b != nil {
			if p, err := r.read(ctx, b); !errors.Is(err, fs.ErrNotExist) {
				return p, err
			}
		}
		if r.reloads == 0 || reloaded && b == nil {
			return packed{}, missing(kind, i)
		}
		r.reloads--
		x, err := r.repo.loadIndex(ctx)
		if err == nil {
			err = r.repo.adoptUnindexed(ctx, x)
		}
		if err != nil {
			return packed{}, err
		}
		x.trustAgain()
		r.index = x
	}
}

// piece returns the content of a data blob, which is valid until the next call.
func (r *reader) piece(ctx context.Context, i id) ([]byte, error) {
	b, err := r.load(ctx, dataBlob, i)
	if err != nil {
		return nil, err
	}
	r.plain = slices.Grow(r.plain[:0], int(b.plainLength))
	return unpack(r.z, b, r.plain)
}

// unpack decompresses b into the capacity of buf, and checks it against its ID.
func unpack(z *zstd.Decoder, b packed, buf []byte) (plain []byte, err error) {
	plain = b.data
	if b.plainLength > 0 {
		plain, err = z.DecodeAll(b.data, buf[:0])
	}
	if err != nil || b.plainLength > 0 && len(plain) != int(b.plainLength) || hash(plain) != b.id {
		return nil, wrongContent(b)
	}
	return plain, nil
}

func wrongContent(b packed) error {
	return damaged("%s blob %s does not have the content that its name stands for", b.kind, b.id.short())
}
