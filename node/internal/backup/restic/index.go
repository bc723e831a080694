package restic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"io/fs"
	"maps"
	"slices"

	"github.com/klauspost/compress/zstd"

	"holon/node/internal/backup/target"
)

type blobKind uint8

const (
	dataBlob blobKind = iota
	treeBlob
)

func (k blobKind) String() string { return [...]string{"data", "tree"}[k] }

func (k blobKind) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

func (k *blobKind) UnmarshalText(text []byte) error {
	switch string(text) {
	case "data":
		*k = dataBlob
	case "tree":
		*k = treeBlob
	default:
		return fmt.Errorf("unknown type of blob %.20q", text)
	}
	return nil
}

// A blob is an entry of the index. It has no pointer, since there may be millions.
type blob struct {
	ID          id       `json:"id"`
	Kind        blobKind `json:"type"`
	used        bool     // by a snapshot; see markUsed
	bad         bool     // it could not be read, so find passes over it; see damageNote
	Offset      uint32   `json:"offset"`
	Length      uint32   `json:"length"`                        // in the pack
	PlainLength uint32   `json:"uncompressed_length,omitempty"` // 0 if it is not compressed
	pack        int32    // in index.packs
}

const (
	// maxPiece bounds a data blob. restic's have up to 8 MiB.
	maxPiece = 16 << 20
	// maxTree bounds a tree as it is stored, which is enough for some four million names.
	maxTree = 256 << 20
	// maxBlobs bounds the index, which takes about 60 bytes for each.
	maxBlobs = 1 << 25
	// blobsPerIndexFile is where holon begins another index file.
	blobsPerIndexFile = 8192
	// maxIndexReads bounds how often reading the index begins again because a prune replaced it.
	maxIndexReads = 5
)

// size is the length of the blob's content.
func (b *blob) size() int64 {
	if b.PlainLength > 0 {
		return int64(b.PlainLength)
	}
	return int64(b.Length) - overhead
}

// A pack is a file in data/. Its blobs are consecutive in the index, in the order of their offsets.
type pack struct {
	id           id
	size         int64
	first, count int
}

// An index knows the blobs of the packs that are at the target.
type index struct {
	packs []pack
	blobs [][]blob // in pages, so that growing copies nothing
	count int
	// table is a hash table with open addressing, of the position of a blob plus
	// one. Of a blob that is in several packs it has the first.
	table []uint32
	seed  maphash.Seed

	files     []file   // the index files that were read
	unindexed []file   // packs that they do not list, or with another size
	temporary []string // what interrupted writes left in data/
	stale     bool     // they list a pack twice, or one that is gone
	damage    error    // one of them could not be read

	noted map[id]damageNote // by pack
}

const blobsPerPage = 1024

func newIndex() *index {
	return &index{table: make([]uint32, 16), seed: maphash.MakeSeed(), noted: map[id]damageNote{}}
}

func (x *index) at(i int) *blob { return &x.blobs[i/blobsPerPage][i%blobsPerPage] }

func (x *index) slot(kind blobKind, i id) *uint32 {
	for h := maphash.Bytes(x.seed, i[:]); ; h++ {
		s := &x.table[h&uint64(len(x.table)-1)]
		if *s == 0 {
			return s
		}
		if b := x.at(int(*s - 1)); b.ID == i && b.Kind == kind && !b.bad {
			return s
		}
	}
}

// find returns nil if no pack has the blob.
func (x *index) find(kind blobKind, i id) *blob {
	if s := *x.slot(kind, i); s > 0 {
		return x.at(int(s - 1))
	}
	return nil
}

func (x *index) add(b blob) {
	if x.count%blobsPerPage == 0 {
		x.blobs = append(x.blobs, make([]blob, blobsPerPage))
	}
	*x.at(x.count) = b
	from := x.count
	if x.count++; 2*x.count > len(x.table) {
		x.table, from = make([]uint32, 2*len(x.table)), 0
	}
	for i := from; i < x.count; i++ {
		if s := x.slot(x.at(i).Kind, x.at(i).ID); *s == 0 {
			*s = uint32(i + 1)
		}
	}
}

func (x *index) addPack(packID id, size int64, blobs []blob) error {
	if x.count+len(blobs) > maxBlobs {
		return fmt.Errorf("the repository has more than %d pieces, which holon does not hold in memory; keep fewer backups, or use restic", maxBlobs)
	}
	x.packs = append(x.packs, pack{id: packID, size: size, first: x.count, count: len(blobs)})
	bad := x.noted[packID].Blobs
	for _, b := range blobs {
		b.pack, b.used, b.bad = int32(len(x.packs)-1), false, slices.Contains(bad, b.ID)
		x.add(b)
	}
	return nil
}

// trustAgain lets find return the bad blobs of which there is no other copy. A restore has nothing to lose by trying them.
func (x *index) trustAgain() {
	for i := range x.count {
		if b := x.at(i); b.bad && x.find(b.Kind, b.ID) == nil {
			b.bad = false
		}
	}
}

// uses reports whether a snapshot needs any blob of a pack.
func (x *index) uses(p pack) bool {
	return slices.ContainsFunc(x.blobsOf(p), func(b blob) bool { return b.used })
}

func (x *index) blobsOf(p pack) []blob {
	blobs := make([]blob, p.count)
	for i := range blobs {
		blobs[i] = *x.at(p.first + i)
	}
	return blobs
}

type indexFile struct {
	Packs []indexedPack `json:"packs"`
}

type indexedPack struct {
	ID    id     `json:"id"`
	Blobs []blob `json:"blobs"`
}

// loadIndex reads the index files. It leaves out packs that are missing or have
// a wrong size, so that a backup uploads their data again.
func (r *Repository) loadIndex(ctx context.Context) (x *index, err error) {
	for range maxIndexReads {
		if x, err = r.readIndex(ctx); !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	return x, err
}

func (r *Repository) readIndex(ctx context.Context) (x *index, err error) {
	x = newIndex()
	// In this order every pack that an index file names has been written before it is looked for.
	if x.files, err = r.list(ctx, indexDir); err != nil {
		return nil, err
	}
	sizes, err := r.listPacks(ctx, x)
	if err != nil {
		return nil, err
	}
	if x.noted, err = readNotes[damageNote](ctx, r, damagedDir); err != nil {
		return nil, err
	}
	maps.DeleteFunc(x.noted, func(packID id, _ damageNote) bool { return sizes[packID] == 0 })
	for _, f := range x.files {
		var doc indexFile
		if err := r.readDocument(ctx, indexDir, f, maxIndexFile, &doc); errors.Is(err, ErrDamaged) {
			x.damage = err
			continue
		} else if err != nil {
			return nil, err
		}
		for _, p := range doc.Packs {
			slices.SortFunc(p.Blobs, func(a, b blob) int { return cmp.Compare(a.Offset, b.Offset) })
			size, ok := packSize(p.Blobs)
			if !ok {
				x.damage = damaged("index/%s describes pack %s wrongly", f.id.short(), p.ID.short())
			}
			if !ok || sizes[p.ID] != size {
				x.stale = true
				continue
			}
			delete(sizes, p.ID)
			if err := x.addPack(p.ID, size, p.Blobs); err != nil {
				return nil, err
			}
		}
	}
	for packID, size := range sizes {
		x.unindexed = append(x.unindexed, file{id: packID, size: size})
	}
	return x, nil
}

// listPacks returns the size of each pack, and notes temporary files in x.
func (r *Repository) listPacks(ctx context.Context, x *index) (map[id]int64, error) {
	const maxPacks = 1 << 21
	folders, err := target.Folders(ctx, r.target, dataDir)
	if err != nil {
		return nil, err
	}
	sizes := map[id]int64{}
	for _, folder := range folders {
		if _, ok := parseID(folder + id{}.String()[2:]); !ok {
			continue
		}
		entries, err := r.target.List(ctx, dataDir+"/"+folder)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			if packID, ok := parseID(e.Name); ok && !e.Dir && e.Name[:2] == folder {
				sizes[packID] = e.Size
			} else if e.Temporary() {
				x.temporary = append(x.temporary, dataDir+"/"+folder+"/"+e.Name)
			}
		}
		if len(sizes)+len(x.temporary) > maxPacks {
			return nil, fmt.Errorf("the repository has more than %d packs, which holon does not hold in memory; use restic", maxPacks)
		}
	}
	return sizes, nil
}

// writeIndex writes index files for some packs of x.
func (r *Repository) writeIndex(ctx context.Context, z *zstd.Encoder, x *index, packs []pack) (written []file, err error) {
	var doc indexFile
	blobs := 0
	for i, p := range packs {
		doc.Packs = append(doc.Packs, indexedPack{p.id, x.blobsOf(p)})
		if blobs += p.count; blobs < blobsPerIndexFile && i < len(packs)-1 {
			continue
		}
		data, err := r.sealDocument(z, doc)
		if err != nil {
			return nil, err
		}
		f := file{id: hash(data), size: int64(len(data))}
		if err := r.target.Put(ctx, fileName(indexDir, f.id), data); err != nil {
			return written, err
		}
		written, doc, blobs = append(written, f), indexFile{}, 0
	}
	return written, nil
}
