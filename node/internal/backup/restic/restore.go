package restic

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"holon/node/internal/volume/tree"
)

// A Visitor gets an entry, which it may keep. For a regular file, content
// fetches the bytes during the call. It may return fs.SkipDir for a directory.
type Visitor = func(e *tree.Entry, content io.Reader) error

// Walk visits the files of a snapshot in the order of tree.Walk. If there are
// paths, it visits only those and what is below them; if one is missing, it
// visits nothing and fails with ErrNoFile. A snapshot that holon did not make
// of a directory has no entry for ".".
func (r *Repository) Walk(ctx context.Context, snapshotID string, paths []string, visit Visitor) error {
	return r.walk(ctx, snapshotID, paths, visit, func(*tree.Entry) error { return nil })
}

// ReadFile returns a regular file of a snapshot that has at most limit bytes.
func (r *Repository) ReadFile(ctx context.Context, snapshotID, name string, limit int64) (data []byte, err error) {
	err = r.Walk(ctx, snapshotID, []string{name}, func(e *tree.Entry, content io.Reader) (err error) {
		if !e.Mode.IsRegular() || e.Size > limit {
			return fmt.Errorf("%q in snapshot %.8s is not a regular file of at most %d bytes", name, snapshotID, limit)
		}
		data = make([]byte, e.Size)
		_, err = io.ReadFull(content, data)
		return err
	})
	return data, err
}

// RestoreOptions are all optional.
type RestoreOptions struct {
	Paths []string // as for Walk
	// Progress is called after each piece, so it must be quick.
	Progress func(Progress)
}

// Restore writes the files of a snapshot into a directory that exists, and
// returns when they are on disk. It replaces files of the same name and leaves others alone.
func (r *Repository) Restore(ctx context.Context, snapshotID, dir string, o RestoreOptions) (Progress, error) {
	w, err := tree.NewWriter(dir)
	if err != nil {
		return Progress{}, err
	}
	defer w.Abort()
	c := &counter{report: o.Progress}
	write := func(e *tree.Entry, content io.Reader) error {
		c.content = content
		if err := w.Add(e, c); err != nil || !e.Mode.IsRegular() {
			return err
		}
		if c.Files++; e.HardLink != "" {
			c.Bytes += e.Size
		}
		c.add(0)
		return nil
	}
	// A directory on the way to a path gets its old owner and mode only if it is gone.
	pass := func(e *tree.Entry) error {
		if !isMissing(dir, e.Path) {
			return nil
		}
		return w.Add(e, nil)
	}
	if err = r.walk(ctx, snapshotID, o.Paths, write, pass); err == nil {
		err = w.Close()
	}
	return c.Progress, err
}

// isMissing is false if in doubt: without root, this process may not see into a pod's directory.
func isMissing(dir, path string) bool {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return false
	}
	defer root.Close()
	_, err = root.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
}

type counter struct {
	Progress
	content io.Reader
	report  func(Progress)
}

func (c *counter) Read(p []byte) (int, error) {
	n, err := c.content.Read(p)
	c.add(n)
	return n, err
}

func (c *counter) add(bytes int) {
	if c.Bytes += int64(bytes); c.report != nil {
		c.report(c.Progress)
	}
}

// A walker reads a snapshot.
type walker struct {
	reader *reader
	paths  []string
	visit  Visitor
	pass   func(*tree.Entry) error // gets the directories on the way to paths
	links  map[id]*firstLink
}

type firstLink struct {
	path   string
	unseen uint64
}

func (r *Repository) walk(ctx context.Context, snapshotID string, paths []string, visit Visitor, pass func(*tree.Entry) error) (err error) {
	w := &walker{reader: r.newReader(newIndex(), cacheForData), visit: visit, pass: pass, links: map[id]*firstLink{}}
	defer func() {
		if r.damaged != nil && errors.Is(err, ErrDamaged) {
			r.damaged(ctx, w.reader.examineSuspects(ctx, err))
		}
	}()
	s, err := r.Snapshot(ctx, snapshotID)
	if err != nil {
		return err
	}
	if w.reader.index, err = r.loadIndex(ctx); err != nil {
		return err
	}
	w.reader.reloads = maxReloads
	for _, p := range paths {
		w.paths = append(w.paths, path.Join(".", path.Join("/", p)))
	}
	if len(paths) == 0 || slices.Contains(w.paths, ".") {
		w.paths = []string{"."}
	} else if err := w.findPaths(ctx, s); err != nil {
		return err
	}
	if s.top == nil {
		return w.directory(ctx, ".", s.tree, nil)
	}
	top := *s.top
	top.Type, top.Subtree = typeDir, s.tree
	return w.node(ctx, ".", &top, nil)
}

// findPaths fails if a path is not in the snapshot.
func (w *walker) findPaths(ctx context.Context, s Snapshot) error {
	for _, p := range w.paths {
		n := &node{Type: typeDir, Subtree: s.tree}
		for name := range strings.SplitSeq(p, "/") {
			var err error
			if n, err = w.child(ctx, n, name); err != nil {
				return err
			} else if n == nil || n.Type == typeSocket {
				return fmt.Errorf("%w: %.200q is not in snapshot %.8s", ErrNoFile, p, s.ID)
			}
		}
	}
	return nil
}

// child returns nil if dir has no such name.
func (w *walker) child(ctx context.Context, dir *node, name string) (*node, error) {
	if dir.Type != typeDir {
		return nil, nil
	}
	t, err := openTree(ctx, w.reader, w.reader.z, dir.Subtree, nil)
	if err != nil {
		return nil, err
	}
	for {
		if n, err := t.next(); n == nil || n.Name == name {
			return n, err
		}
	}
}

// within reports whether path is dir or below it.
func within(path, dir string) bool {
	return dir == "." || strings.HasPrefix(path, dir) && (len(path) == len(dir) || path[len(dir)] == '/')
}

func (w *walker) directory(ctx context.Context, dir string, treeID id, above *treeReader) error {
	t, err := openTree(ctx, w.reader, w.reader.z, treeID, above)
	for err == nil {
		var n *node
		if n, err = t.next(); n == nil {
			break
		}
		err = w.node(ctx, path.Join(dir, n.Name), n, t)
	}
	return err
}

func (w *walker) node(ctx context.Context, path string, n *node, in *treeReader) error {
	wanted := slices.ContainsFunc(w.paths, func(p string) bool { return within(path, p) })
	if n.Type == typeSocket || !wanted && !slices.ContainsFunc(w.paths, func(p string) bool { return within(p, path) }) {
		return context.Cause(ctx)
	}
	e, err := n.entry(path)
	if err = errors.Join(err, context.Cause(ctx)); err != nil {
		return err
	}
	if wanted {
		e.HardLink = w.earlierLink(path, n)
		err = w.visit(e, &content{ctx: ctx, reader: w.reader, path: path, pieces: n.Content, left: e.Size})
	} else {
		err = w.pass(e)
	}
	switch {
	case n.Type == typeDir && errors.Is(err, fs.SkipDir):
		return nil
	case n.Type == typeDir && err == nil:
		return w.directory(ctx, path, n.Subtree, in)
	}
	return err
}

// earlierLink returns the path under which the same file was visited before.
// The content counts too: while a pod runs, a new file can get the inode of a deleted one.
func (w *walker) earlierLink(path string, n *node) string {
	if n.Links < 2 || n.Type == typeDir {
		return ""
	}
	sum := sha256.New()
	fmt.Fprintf(sum, "%d %d %q %q ", n.DeviceID, n.Inode, n.Type, n.LinkTarget)
	for _, piece := range n.Content {
		sum.Write(piece[:])
	}
	key := id(sum.Sum(nil))
	first, ok := w.links[key]
	if !ok {
		w.links[key] = &firstLink{path, n.Links - 1}
		return ""
	}
	if first.unseen--; first.unseen == 0 {
		delete(w.links, key)
	}
	return first.path
}

// content reads the pieces of one file.
type content struct {
	ctx    context.Context
	reader *reader
	path   string
	pieces []id
	left   int64 // of the file's size, after data
	data   []byte
}

func (c *content) Read(p []byte) (int, error) {
	for len(c.data) == 0 {
		if c.left == 0 {
			return 0, io.EOF
		}
		var data []byte
		if len(c.pieces) > 0 {
			var err error
			if data, err = c.reader.piece(c.ctx, c.pieces[0]); errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
				return 0, errors.New(err.Error()) // a broken connection must not pass for the end of the file
			} else if err != nil {
				return 0, err
			}
			c.pieces = c.pieces[1:]
		}
		left := c.left - int64(len(data))
		if left < 0 || (left == 0) != (len(c.pieces) == 0) {
			return 0, damaged("the pieces of %.200q do not add up to its size", c.path)
		}
		c.data, c.left = data, left
	}
	n := copy(p, c.data)
	c.data = c.data[n:]
	return n, nil
}
