package restic

import (
	"context"
	"errors"
	"io/fs"
	"slices"

	"github.com/klauspost/compress/zstd"

	"holon/node/internal/target"
)

const (
	// Packs are read in blocks, since a request for each small blob would take
	// far longer. A reader keeps the latest ones.
	blockSize = 1 << 20
	// Successive backups leave a file's pieces in several packs, which a
	// restore reads side by side. Trees alone need fewer blocks.
	blocksForData  = 16
	blocksForTrees = 4
	// maxReloads bounds how often a reader without a lock follows a prune.
	maxReloads = 8
)

// A reader reads blobs from their packs.
type reader struct {
	repo    *Repository
	index   *index
	z       *zstd.Decoder
	blocks  []block // the most recently used last
	reloads int     // how often it may still read the index again
	plain   []byte
	sealed  []byte
}

type block struct {
	pack   id
	offset int64
	data   []byte
}

func (r *Repository) newReader(x *index, blocks int) *reader {
	return &reader{repo: r, index: x, z: newDecompressor(nil), blocks: make([]block, blocks)}
}

func (r *reader) readAt(ctx context.Context, p pack, buf []byte, offset int64) error {
	for len(buf) > 0 {
		if offset >= p.size {
			return target.ErrShort
		}
		start := offset - offset%blockSize
		i := slices.IndexFunc(r.blocks, func(b block) bool { return b.pack == p.id && b.offset == start && b.data != nil })
		if i < 0 {
			size := int(min(blockSize, p.size-start))
			data := slices.Grow(r.blocks[0].data[:0], size)[:size]
			r.blocks[0] = block{}
			if err := r.repo.target.ReadAt(ctx, fileName(dataDir, p.id), data, start); err != nil {
				return err
			}
			i, r.blocks[0] = 0, block{p.id, start, data}
		}
		b := r.blocks[i]
		r.blocks = append(slices.Delete(r.blocks, i, i+1), b)
		n := copy(buf, b.data[offset-start:])
		buf, offset = buf[n:], offset+int64(n)
	}
	return nil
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
		return packed{}, changedPack(p)
	}
	return packed{b.Kind, b.ID, data, b.PlainLength}, nil
}

func changedPack(p pack) error {
	return damaged("%s has changed since it was written (move that file away, and the next backup uploads again what the volume still has)", fileName(dataDir, p.id))
}

func missing(kind blobKind, i id) error {
	return damaged("%s blob %s is in no pack that the index lists and the target has", kind, i.short())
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
