package restic

import (
	"context"
	"encoding/binary"
	"errors"
	"io/fs"

	"github.com/klauspost/compress/zstd"

	"holon/node/internal/backup/target"
)

// A pack is its encrypted blobs, an encrypted header that lists them, and the
// length of that header.
const (
	headerLengthSize = 4
	compressedFlag   = 2 // in the first byte of a header's entry, beside the kind
	maxHeader        = 16 << 20

	// A pack is written when it has so many bytes or blobs.
	packBytes = 4 << 20
	packBlobs = 4096
	// The index is written after so many packs, so that an interrupted backup was not in vain.
	packsPerIndexFile = 64
)

func appendHeader(header []byte, blobs []blob) []byte {
	for _, b := range blobs {
		if b.PlainLength == 0 {
			header = binary.LittleEndian.AppendUint32(append(header, byte(b.Kind)), b.Length)
		} else {
			header = binary.LittleEndian.AppendUint32(append(header, byte(b.Kind)|compressedFlag), b.Length)
			header = binary.LittleEndian.AppendUint32(header, b.PlainLength)
		}
		header = append(header, b.ID[:]...)
	}
	return header
}

func parseHeader(header []byte) (blobs []blob, ok bool) {
	var offset uint32
	for len(header) > 0 {
		size := headerEntrySize(header[0]&compressedFlag != 0)
		if header[0] > byte(treeBlob)|compressedFlag || len(header) < size {
			return nil, false
		}
		b := blob{ID: id(header[size-len(id{}):]), Kind: blobKind(header[0] & 1), Offset: offset, Length: binary.LittleEndian.Uint32(header[1:])}
		if header[0]&compressedFlag != 0 {
			if b.PlainLength = binary.LittleEndian.Uint32(header[5:]); b.PlainLength == 0 {
				return nil, false
			}
		}
		blobs, header, offset = append(blobs, b), header[size:], offset+b.Length
	}
	return blobs, true
}

func headerEntrySize(compressed bool) int {
	if compressed {
		return 1 + 4 + 4 + len(id{})
	}
	return 1 + 4 + len(id{})
}

// packSize returns the size of the pack that has just these blobs, if they
// follow each other and none is too large.
func packSize(blobs []blob) (size int64, ok bool) {
	header := int64(overhead + headerLengthSize)
	for _, b := range blobs {
		tooLarge := b.Length > maxTree || b.Kind == dataBlob && max(b.Length, b.PlainLength) > maxPiece
		if int64(b.Offset) != size || b.Length < overhead || tooLarge {
			return 0, false
		}
		size += int64(b.Length)
		header += int64(headerEntrySize(b.PlainLength > 0))
	}
	return size + header, header <= maxHeader
}

// adoptUnindexed adds the packs that no index file lists to x, by their
// headers. So a repository can be restored even if its index is lost.
func (r *Repository) adoptUnindexed(ctx context.Context, x *index) error {
	for _, f := range x.unindexed {
		blobs, err := r.readHeader(ctx, f)
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, target.ErrShort) {
			continue
		} else if err != nil {
			return err
		}
		if size, ok := packSize(blobs); ok && size == f.size {
			if err := x.addPack(f.id, size, blobs); err != nil {
				return err
			}
		}
	}
	x.unindexed = nil
	return nil
}

// readHeader returns no blobs if the header is damaged.
func (r *Repository) readHeader(ctx context.Context, f file) ([]blob, error) {
	name, end := fileName(dataDir, f.id), f.size-headerLengthSize
	if end < overhead {
		return nil, nil
	}
	var tail [headerLengthSize]byte
	if err := r.target.ReadAt(ctx, name, tail[:], end); err != nil {
		return nil, err
	}
	length := int64(binary.LittleEndian.Uint32(tail[:]))
	if length > min(end, maxHeader) {
		return nil, nil
	}
	sealed := make([]byte, length)
	if err := r.target.ReadAt(ctx, name, sealed, end-length); err != nil {
		return nil, err
	}
	header, _ := r.key.open(sealed)
	blobs, _ := parseHeader(header)
	return blobs, nil
}

// packed is a blob that is ready to be encrypted, or has just been decrypted.
type packed struct {
	kind        blobKind
	id          id
	data        []byte
	plainLength uint32 // 0 if data is not compressed
}

// A packer gathers blobs in packs, writes those, and adds them to an index.
// After an error it is of no more use.
type packer struct {
	repo      *Repository
	index     *index
	z         *zstd.Encoder
	open      [2]openPack // by kind, since a pack has only one
	indexed   int         // so many of index.packs are in index files
	added     int64       // bytes written
	packBytes int
	scratch   []byte
}

type openPack struct {
	data  []byte
	blobs []blob
	has   map[id]bool
}

func (r *Repository) newPacker(x *index) *packer {
	return &packer{repo: r, index: x, z: newCompressor(nil), indexed: len(x.packs), packBytes: packBytes, open: [2]openPack{{has: map[id]bool{}}, {has: map[id]bool{}}}}
}

func (p *packer) has(kind blobKind, i id) bool {
	return p.index.find(kind, i) != nil || p.open[kind].has[i]
}

// compress returns b compressed, if that makes it smaller. The result is valid until the next call.
func (p *packer) compress(b packed) packed {
	if b.plainLength > 0 {
		return b
	}
	if p.scratch = p.z.EncodeAll(b.data, p.scratch[:0]); len(p.scratch)+4 < len(b.data) {
		b.data, b.plainLength = p.scratch, uint32(len(b.data))
	}
	return b
}

// save stores a blob unless the repository has it.
func (p *packer) save(ctx context.Context, b packed) error {
	if p.has(b.kind, b.id) {
		return nil
	}
	if err := p.add(ctx, p.compress(b)); err != nil {
		return err
	}
	if packs := p.index.packs[p.indexed:]; len(packs) >= packsPerIndexFile || len(packs) > 0 && p.index.count-packs[0].first >= blobsPerIndexFile {
		return p.writeIndex(ctx)
	}
	return nil
}

func (p *packer) add(ctx context.Context, b packed) error {
	o := &p.open[b.kind]
	if len(o.data) > 0 && len(o.data)+len(b.data) > packBytes+maxCut/2 {
		if err := p.writePack(ctx, o); err != nil {
			return err
		}
	}
	if o.data == nil && b.kind == dataBlob { // at once, since growing it would leave several times its size as garbage
		o.data = make([]byte, 0, packBytes+maxCut/2+packBlobs*headerEntrySize(true)+1024)
	}
	at := len(o.data)
	o.data = p.repo.key.seal(o.data, b.data)
	o.blobs = append(o.blobs, blob{ID: b.id, Kind: b.kind, Offset: uint32(at), Length: uint32(len(o.data) - at), PlainLength: b.plainLength})
	o.has[b.id] = true
	if len(o.data) >= p.packBytes || len(o.blobs) >= packBlobs {
		return p.writePack(ctx, o)
	}
	return nil
}

func (p *packer) writePack(ctx context.Context, o *openPack) error {
	if len(o.blobs) == 0 {
		return nil
	}
	header := appendHeader(nil, o.blobs)
	data := binary.LittleEndian.AppendUint32(p.repo.key.seal(o.data, header), uint32(len(header)+overhead))
	packID := hash(data)
	if err := p.repo.target.Put(ctx, fileName(dataDir, packID), data); err != nil {
		return err
	}
	p.added += int64(len(data))
	err := p.index.addPack(packID, int64(len(data)), o.blobs)
	o.data, o.blobs = data[:0], o.blobs[:0]
	clear(o.has)
	return err
}

// writePacks writes the packs that are not full yet.
func (p *packer) writePacks(ctx context.Context) error {
	if err := p.writePack(ctx, &p.open[dataBlob]); err != nil {
		return err
	}
	return p.writePack(ctx, &p.open[treeBlob])
}

// flush makes all that was saved part of the repository: first the packs, then their index.
func (p *packer) flush(ctx context.Context) error {
	if err := p.writePacks(ctx); err != nil {
		return err
	}
	return p.writeIndex(ctx)
}

// writeIndex lists the packs that were written since the last time.
func (p *packer) writeIndex(ctx context.Context) error {
	files, err := p.repo.writeIndex(ctx, p.z, p.index, p.index.packs[p.indexed:])
	if err != nil {
		return err
	}
	for _, f := range files {
		p.added += f.size
	}
	p.index.files, p.indexed = append(p.index.files, files...), len(p.index.packs)
	return nil
}
