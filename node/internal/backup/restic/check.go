package restic

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"slices"
)

// A CheckResult says how much was read.
type CheckResult struct {
	Snapshots, Packs int
	Bytes            int64
}

// Check reads the whole repository back. It finds out whether every snapshot
// has all its data, and whether every pack is as it was written. progress may be nil.
func (r *Repository) Check(ctx context.Context, progress func(done, total int64)) (CheckResult, error) {
	var result CheckResult
	unlock, err := r.lockIfPossible(ctx)
	if err != nil {
		return result, err
	}
	defer unlock()
	x, err := r.loadIndex(ctx)
	if err != nil {
		return result, err
	}
	var total int64
	for _, p := range x.packs {
		total += p.size
	}
	rd := r.newReader(x, cacheForTrees)
	var damage error // it does not end the check, so that one backup can replace all that is bad
	for _, p := range x.packs {
		switch err := rd.examine(ctx, p); {
		case errors.Is(err, fs.ErrNotExist):
			damage = cmp.Or(damage, damaged("%s has vanished", fileName(dataDir, p.id)))
		case errors.Is(err, ErrDamaged) && !errors.Is(err, ErrUnnoted):
			damage = cmp.Or(damage, err)
		case err != nil:
			return result, err
		}
		result.Packs++
		if result.Bytes += p.size; progress != nil {
			progress(result.Bytes, total)
		}
	}
	result.Snapshots, err = r.judge(ctx)
	return result, cmp.Or(damage, err, r.Present(ctx))
}

// judge fails unless every snapshot has all its data, and no pack is known to be damaged. It reads no data.
func (r *Repository) judge(ctx context.Context) (snapshots int, err error) {
	rd, all, err := r.markUsed(ctx)
	if err != nil {
		return 0, err
	}
	for _, p := range rd.index.packs {
		if _, noted := rd.index.noted[p.id]; noted {
			return len(all), damaged("%s could not be read back as it was written", fileName(dataDir, p.id))
		}
	}
	return len(all), nil
}

// markUsed reads the snapshots, the index and all trees, and marks the blobs
// that a snapshot needs in the reader's index. It fails if anything is missing.
func (r *Repository) markUsed(ctx context.Context) (*reader, []Snapshot, error) {
	snapshots, err := r.Snapshots(ctx) // before the index, which is written first
	if err != nil {
		return nil, nil, err
	}
	x, err := r.loadIndex(ctx)
	if err != nil {
		return nil, nil, err
	}
	if x.damage != nil {
		return nil, nil, x.damage
	}
	rd := r.newReader(x, cacheForTrees)
	if _, err := markSnapshots(ctx, rd, snapshots); err != nil {
		return nil, nil, err
	}
	return rd, snapshots, nil
}

// markSnapshots goes on after damage, and returns the IDs of the snapshots that lack data with an ErrDamaged.
func markSnapshots(ctx context.Context, rd *reader, snapshots []Snapshot) (lacking []string, damage error) {
	for _, s := range snapshots {
		if err := markTree(ctx, rd, s.tree, nil); errors.Is(err, ErrDamaged) {
			lacking, damage = append(lacking, s.ID), fmt.Errorf("%.8s of %s: %w", s.ID, s.Time.UTC().Format("2006-01-02 15:04 MST"), err)
		} else if err != nil {
			return nil, fmt.Errorf("snapshot %.8s: %w", s.ID, err)
		}
	}
	if damage == nil {
		return nil, nil
	}
	return lacking, rd.examineSuspects(ctx, fmt.Errorf("data is missing from %d of %d backups, the newest being %w", len(lacking), len(snapshots), damage))
}

func markTree(ctx context.Context, rd *reader, treeID id, above *treeReader) error {
	b := rd.index.find(treeBlob, treeID)
	if b == nil {
		return missing(treeBlob, treeID)
	}
	if b.used {
		return nil
	}
	b.used = true
	t, err := openTree(ctx, rd, rd.z, treeID, above)
	for err == nil {
		var n *node
		if n, err = t.next(); n == nil {
			break
		}
		// Whatever a node names is kept, also under a type that holon does not know.
		if err = markContent(rd.index, n); err == nil && (n.Type == typeDir || n.Subtree != id{}) {
			err = markTree(ctx, rd, n.Subtree, t)
		}
	}
	b.used = err == nil // or the next snapshot with this tree would pass for sound
	return err
}

func markContent(x *index, n *node) error {
	for _, piece := range n.Content {
		b := x.find(dataBlob, piece)
		if b == nil {
			return fmt.Errorf("%.100q: %w", n.Name, missing(dataBlob, piece))
		}
		b.used = true
	}
	return nil
}

// checkPack checks a pack against its name, its header against the index, and each blob against its ID. With an ErrDamaged
// it returns the blobs that cannot be used.
func checkPack(ctx context.Context, rd *reader, p pack) (bad []id, damage error) {
	blobs, sum := rd.index.blobsOf(p), sha256.New()
	var (
		sealed []byte
		offset int64
	)
	next := func(length int) error {
		sealed = slices.Grow(sealed[:0], length)[:length]
		err := rd.readAt(ctx, p, sealed, offset)
		sum.Write(sealed)
		offset += int64(length)
		return err
	}
	for _, b := range blobs {
		if err := next(int(b.Length)); err != nil {
			return nil, err
		}
		if data, ok := rd.repo.key.open(sealed); !ok {
			bad, damage = append(bad, b.ID), changedPack(p)
		} else if err := rd.verify(packed{b.Kind, b.ID, data, b.PlainLength}); err != nil {
			bad, damage = append(bad, b.ID), err
		}
	}
	if damage != nil {
		return bad, damage
	}
	if err := next(int(p.size - offset)); err != nil {
		return nil, err
	}
	end := len(sealed) - headerLengthSize
	header, ok := rd.repo.key.open(sealed[:end])
	if !ok || int(binary.LittleEndian.Uint32(sealed[end:])) != end || id(sum.Sum(nil)) != p.id {
		return nil, changedPack(p)
	}
	if !bytes.Equal(header, appendHeader(nil, blobs)) {
		return nil, damaged("the index describes pack %s wrongly", p.id.short())
	}
	return nil, nil
}

// verify checks a blob against its ID.
func (r *reader) verify(b packed) (err error) {
	if b.kind == treeBlob {
		_, err = treeText(r.z, b)
		return err
	}
	r.plain = slices.Grow(r.plain[:0], int(b.plainLength))
	_, err = unpack(r.z, b, r.plain)
	return err
}
