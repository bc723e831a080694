package tree

import (
	"bytes"
	"context"
	"hash"
	"io/fs"
	"os"
)

// A pass walks the source beside the manifest of the target, and sends what differs. It never waits for an answer.
type pass struct {
	out    *frameWriter
	hasher *hasher
	report func(Progress)

	last, next *manifest
	old        *cursor // in last, at the first entry that the walk has not passed
	tree       hash.Hash
	progress   Progress
	a, b       []byte // for encoding
}

func (p *pass) run(ctx context.Context, w *walker, dir string) (err error) {
	if p.old, err = p.last.open(0); err != nil {
		return err
	}
	if err := w.walk(ctx, dir, func(e *Entry, open Opener) error { return p.visit(ctx, e, open) }); err != nil {
		return err
	}
	for p.old.entry != nil {
		if err := p.drop(ctx); err != nil {
			return err
		}
	}
	if err := p.clearShelf(); err != nil {
		return err
	}
	return p.next.complete()
}

// isFile reports whether an entry comes with content.
func isFile(e *Entry) bool { return e.HardLink == "" && e.Mode.IsRegular() }

func (p *pass) visit(ctx context.Context, e *Entry, open Opener) error {
	for p.old.entry != nil && comparePaths(p.old.entry.Path, e.Path) < 0 {
		if err := p.drop(ctx); err != nil {
			return err
		}
	}
	there := p.old.entry != nil && p.old.entry.Path == e.Path
	if there && !p.reusable(e) {
		if err := p.drop(ctx); err != nil {
			return err
		}
		there = false
	}
	p.a = appendIdentity(p.a[:0], e)
	p.tree.Write(p.a)

	var err error
	switch {
	case isFile(e):
		err = p.file(ctx, e, open, there)
	case there && e.HardLink == "" && p.same(p.old.entry, e):
		err = p.next.add(e, stamp{})
	default: // a hard link is always sent, since the file that it names may have been replaced
		if err = p.next.add(e, stamp{}); err == nil {
			err = p.send(e)
		}
	}
	p.report(p.progress)
	if err == nil && there {
		err = p.old.nextEntry()
	}
	return err
}

// reusable reports whether the old entry of the same path can be turned into e, rather than removed.
func (p *pass) reusable(e *Entry) bool {
	old := p.old.entry
	if l := p.last.largeAt(p.old); l != nil && l.shelved {
		return false
	}
	if isFile(e) {
		return isFile(old) && p.renamed(e) == nil
	}
	return !isFile(old) && old.Mode&fs.ModeDir == e.Mode&fs.ModeDir
}

func (p *pass) same(old, e *Entry) bool {
	p.a, p.b = appendIdentity(p.a[:0], old), appendIdentity(p.b[:0], e)
	return bytes.Equal(p.a, p.b) && old.ModTime.Equal(e.ModTime)
}

func (p *pass) send(e *Entry) error {
	p.a = appendEntry(p.a[:0], e)
	return p.out.put(kindEntry, p.a)
}

func (p *pass) remove(path string) error { return p.out.put(kindRemove, appendText(nil, path)) }

// drop removes the old entry from the target, after all that is below it.
func (p *pass) drop(ctx context.Context) error {
	path, l := p.old.entry.Path, p.last.largeAt(p.old)
	if err := p.old.nextEntry(); err != nil {
		return err
	}
	for p.old.entry != nil && within(p.old.entry.Path, path) {
		if err := p.drop(ctx); err != nil {
			return err
		}
	}
	p.report(p.progress)
	if err := context.Cause(ctx); err != nil {
		return err
	}
	if l != nil {
		return p.shelve(l)
	}
	return p.remove(path)
}

func (p *pass) file(ctx context.Context, e *Entry, open Opener, there bool) (err error) {
	old, s := &cursor{offset: noOffset}, stampOf(e)
	if there {
		old = p.old
		if was := old.stamp; was.stable && was.inode == s.inode && was.changed == s.changed && p.same(old.entry, e) {
			return p.keep(e)
		}
	} else if l := p.renamed(e); l != nil {
		if old, err = p.take(l, e.Path); err != nil {
			return err
		}
	}
	if err := p.next.add(e, s); err != nil {
		return err
	}
	d := difference{pass: p, entry: e}
	if e.Size > 0 {
		f, err := open()
		if err != nil {
			return err
		}
		defer f.Close()
		if err := d.compare(ctx, f, old); err != nil {
			return err
		}
	}
	if there && p.same(old.entry, e) {
		return nil
	}
	return d.begin()
}

// keep carries over a file that cannot have changed.
func (p *pass) keep(e *Entry) error {
	p.progress.Bytes += e.Size
	err := p.next.add(e, p.old.stamp)
	for err == nil && p.old.offset != noOffset {
		if err = p.next.addSums(p.old.offset, &p.old.sums); err == nil {
			err = p.old.nextChunk()
		}
	}
	return err
}

// A difference sends the pieces of one file that the target lacks.
type difference struct {
	*pass
	entry *Entry
	begun bool
}

// begin sends the entry, once. The target does not hear of a file that turns out to be unchanged.
func (d *difference) begin() error {
	if d.begun {
		return nil
	}
	d.begun = true
	return d.send(d.entry)
}

// compare goes through the chunks in which either side has data.
func (d *difference) compare(ctx context.Context, f *os.File, old *cursor) error {
	before := d.progress.Bytes
	for offset := int64(0); ; offset += chunkSize {
		next, err := nextChunk(f, d.entry, offset)
		if err != nil {
			return err
		}
		offset = min(next, old.offset)
		if d.progress.Bytes = before + min(offset, d.entry.Size); offset >= d.entry.Size {
			return nil
		}
		if offset > 0 {
			d.report(d.progress)
		}
		if err := context.Cause(ctx); err != nil {
			return err
		}
		var was sums
		if old.offset == offset {
			was = old.sums
			if err := old.nextChunk(); err != nil {
				return err
			}
		}
		if err := d.chunk(f, offset, &was); err != nil {
			return err
		}
	}
}

func (d *difference) chunk(f *os.File, offset int64, was *sums) error {
	data, is, err := d.hasher.read(f, d.entry, offset)
	if err != nil {
		return err
	}
	for i := 0; i*pieceSize < len(data); {
		first, hole := i, is[i] == 0
		if i++; is[first] == was[first] {
			continue
		}
		for i*pieceSize < len(data) && is[i] != was[i] && (is[i] == 0) == hole {
			i++
		}
		if err := d.pieces(offset+int64(first*pieceSize), data[first*pieceSize:min(len(data), i*pieceSize)], hole); err != nil {
			return err
		}
	}
	return d.next.addSums(offset, &is)
}

func (d *difference) pieces(offset int64, data []byte, hole bool) error {
	if err := d.begin(); err != nil {
		return err
	}
	d.a = appendNumbers(d.a[:0], uint64(offset))
	if hole {
		return d.out.put(kindHole, appendNumbers(d.a, uint64(len(data))))
	}
	d.progress.Sent += int64(len(data))
	return d.out.put(kindData, d.a, data)
}
