package restic

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"

	"github.com/klauspost/compress/zstd"

	"holon/node/internal/volume/tree"
)

// A pass reads the directory once. Its trees go to its spool, since only those
// of the last pass are uploaded. So does its data if the pod is frozen.
type pass struct {
	*Backup
	frozen  bool
	spool   *spool
	spooled int64 // bytes of data
	z       *zstd.Decoder
	open    []*openDir // from the top to where the walk is

	tree     id
	top      *node // the directory itself, for which a tree has no place
	progress Progress
}

type openDir struct {
	path  string
	node  node
	nodes treeWriter
	was   packed      // its tree before, if that is known
	old   *treeReader // the rest of that
	ahead *node       // read from old, and not reached yet
}

func (b *Backup) newPass(frozen bool) *pass {
	return &pass{Backup: b, frozen: frozen, spool: newSpool(b.options.SpoolDir), z: newDecompressor(nil)}
}

func (p *pass) walk(ctx context.Context) error {
	p.watch.Part = p.options.Part
	walk := p.watch.Walk
	if p.frozen && p.Still {
		walk = p.watch.WalkAgain
	} else if p.frozen {
		walk = p.options.Part.Walk
	}
	err := walk(ctx, p.dir, func(e *tree.Entry, open tree.Opener) error { return p.visit(ctx, e, open) })
	for err == nil && len(p.open) > 0 {
		err = p.leave()
	}
	return err
}

func (p *pass) visit(ctx context.Context, e *tree.Entry, open tree.Opener) error {
	n, err := nodeOf(e)
	if err != nil {
		return err
	}
	if e.Path == "." {
		return p.enter(ctx, e.Path, n, p.base, nil)
	}
	for above := path.Dir(e.Path); p.open[len(p.open)-1].path != above; {
		if err := p.leave(); err != nil {
			return err
		}
	}
	dir := p.open[len(p.open)-1]
	old := dir.before(n.Name)
	switch n.Type {
	case typeDir:
		return p.enter(ctx, e.Path, n, old.Subtree, dir.old)
	case typeFile:
		if err := p.file(ctx, e, open, &n, old); err != nil {
			return err
		}
	}
	return dir.nodes.add(n)
}

// before returns the node that had this name, or an empty one. Names must rise.
func (d *openDir) before(name string) *node {
	for d.old != nil && (d.ahead == nil || d.ahead.Name < name) {
		// The old tree only saves work, so the rest of a damaged one is left out.
		if d.ahead, _ = d.old.next(); d.ahead == nil {
			d.old = nil
		}
	}
	if d.ahead != nil && d.ahead.Name == name {
		return d.ahead
	}
	return &node{}
}

func (p *pass) enter(ctx context.Context, path string, n node, old id, above *treeReader) (err error) {
	d := &openDir{path: path, node: n}
	if old != (id{}) {
		if d.old, err = openTree(ctx, p.from, p.z, old, above); err == nil {
			d.was = d.old.packed
		} else if !errors.Is(err, ErrDamaged) {
			return err
		} else if rd, ok := p.from.(*reader); ok { // an unchanged directory would get the same tree again
			if err := rd.examineSuspects(ctx, err); errors.Is(err, ErrUnnoted) {
				return err
			}
		}
	}
	p.open = append(p.open, d)
	return nil
}

func (p *pass) leave() (err error) {
	last := len(p.open) - 1
	d := p.open[last]
	p.open[last], p.open = nil, p.open[:last]
	finished, err := p.finishTree(&d.nodes, d.was)
	if err != nil {
		return err
	}
	if last == 0 {
		top := d.node
		p.tree, p.top = finished, &top
		return nil
	}
	d.node.Subtree = finished
	return p.open[last-1].nodes.add(d.node)
}

func (p *pass) finishTree(w *treeWriter, was packed) (id, error) {
	b, err := w.finish()
	if err != nil {
		return id{}, err
	}
	if b.id == was.id {
		b = was // which is compressed already
	}
	return b.id, p.spool.add(p.packer.compress(b))
}

// file fills in the content of n, and reads it only if it may differ from that of old.
func (p *pass) file(ctx context.Context, e *tree.Entry, open tree.Opener, n, old *node) error {
	defer p.report()
	p.progress.Files++
	cuts := p.cutsOf(old)
	unchanged := e.Untouched || !old.ChangeTime.IsZero() && old.ChangeTime.Equal(n.ChangeTime)
	same := unchanged && old.ModTime.Equal(n.ModTime) && old.Inode == n.Inode && old.Size == e.Size
	if same && old.Type == typeFile && len(cuts) == len(old.Content) {
		n.Content, n.Size = append(n.Content, old.Content...), old.Size
		p.progress.Bytes += n.Size
		return nil
	}
	if e.Size == 0 {
		return nil
	}
	f, err := open()
	if err != nil {
		return err
	}
	defer f.Close()
	// What is appended meanwhile is left for the next pass, or a busy log would never end.
	content := io.NewSectionReader(f, 0, e.Size)
	// Lost pieces must be cut as they were, which also mends the older snapshots.
	if paged(n.Name, e.Size) || e.Size == old.Size && e.Size > minPage && len(cuts) == len(old.Content) {
		return p.cutter.byPosition(content, old.Content, cuts, p.taker(ctx, n))
	}
	return p.cutter.afterPrefix(content, old.Content, cuts, p.taker(ctx, n))
}

// cutsOf returns where the pieces of a file end, up to the first that the repository lacks.
func (p *pass) cutsOf(n *node) (cuts []int64) {
	var end int64
	for _, piece := range n.Content {
		b := p.packer.index.find(dataBlob, piece)
		if b == nil {
			break
		}
		end += b.size()
		cuts = append(cuts, end)
	}
	return cuts
}

// taker returns a function that stores a piece and appends it to n.
func (p *pass) taker(ctx context.Context, n *node) taker {
	return func(i id, data []byte) error {
		if err := context.Cause(ctx); err != nil {
			return err
		}
		if len(n.Content) == maxPieces {
			return fmt.Errorf("%q is too large for a backup; split it", n.Name)
		}
		size := int64(len(data))
		n.Content, n.Size = append(n.Content, i), n.Size+size
		p.progress.Bytes += size
		p.progress.Read += size
		defer p.report()
		if p.packer.has(dataBlob, i) || p.spool.index.find(dataBlob, i) != nil {
			return nil
		}
		p.progress.New += size
		piece := packed{kind: dataBlob, id: i, data: data}
		if !p.frozen {
			return p.packer.save(ctx, piece)
		}
		if p.spooled += size; p.spooled > p.options.MaxSpool {
			return fmt.Errorf("%w: more than %d MiB since the last upload", ErrSpoolFull, p.options.MaxSpool>>20)
		}
		return p.spool.add(piece)
	}
}

func (p *pass) report() {
	if p.options.Progress != nil {
		p.options.Progress(p.progress)
	}
}
