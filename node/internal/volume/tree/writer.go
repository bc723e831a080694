package tree

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// A Writer creates files below a directory. Whatever the entries say, it writes nothing outside, and never
// follows a symbolic link. It is fastest with entries in the order of Walk, but takes any.
// It is not safe for concurrent use.
type Writer struct {
	sys  system
	disk *disk
	// open leads from the top to the directory of the last entry. A directory gets its
	// mode and times when it is left, since writing to it needs the one and changes the other.
	open []openDir
	buf  []byte
}

type openDir struct {
	fd    int
	entry *Entry
	dirty bool // it differs from entry, or has new content
}

// copyBufferSize is how much of a file is read or written at once.
const copyBufferSize = 256 << 10

// NewWriter returns a Writer for a directory that exists. The caller must call Close or Abort.
func NewWriter(dir string) (*Writer, error) {
	top, err := openTop(dir)
	if err != nil {
		return nil, err
	}
	w := &Writer{sys: newSystem(), buf: make([]byte, copyBufferSize)}
	if err = w.push(top, "."); err == nil {
		w.disk, err = openDisk(w.sys, top)
	}
	if err != nil {
		w.Abort()
		return nil, writeError(dir, err)
	}
	return w, nil
}

// UseWholeDisk lets the Writer fill its file system. That is for the inside of an image, where the node needs no reserve.
func (w *Writer) UseWholeDisk() { w.disk.whole = true }

func writeError(path string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, unix.ENOSPC), errors.Is(err, unix.EDQUOT):
		return fmt.Errorf("%w: write %q: %w; free some space and try again", ErrFull, path, err)
	case errors.Is(err, ErrFull):
		return err
	}
	return fmt.Errorf("write %q: %w", path, err)
}

// Add creates the file of an entry. For a regular file that is no hard link, it reads e.Size bytes of content.
//
// Missing directories above it are made, as root's with mode 0755. A directory that exists keeps its content.
// Any other file is replaced in one step, but a directory with content is never replaced.
func (w *Writer) Add(e *Entry, content io.Reader) error {
	return writeError(e.Path, w.add(e, func(f *file) error { return f.copyFrom(content, w.buf) }))
}

func checkEntry(e *Entry) error {
	if err := checkPath(e.Path); err != nil {
		return err
	}
	switch {
	case e.Path == "." && (!e.Mode.IsDir() || e.HardLink != ""):
		return errors.New("the top of a volume must be a directory")
	case e.HardLink != "":
		if err := checkPath(e.HardLink); err != nil {
			return fmt.Errorf("hard link to %q: %w", e.HardLink, err)
		}
	case unixMode(e.Mode)&unix.S_IFMT == 0 || e.Mode&fs.ModeSocket != 0:
		return fmt.Errorf("files of mode %v are not supported", e.Mode)
	case e.Size < 0 || e.UID == math.MaxUint32 || e.GID == math.MaxUint32 || e.Device > math.MaxUint32:
		return errors.New("its size, owner or device number is out of range")
	}
	return nil
}

// add is Add with a function that writes the content.
func (w *Writer) add(e *Entry, fill func(*file) error) error {
	parent, name, err := w.prepare(e)
	if err != nil {
		return err
	}
	switch {
	case e.HardLink != "":
		return w.addLink(parent, name, e.HardLink)
	case e.Mode.IsDir():
		return w.addDir(parent, name, e)
	case e.Mode.IsRegular():
		return w.place(parent, name, func(as string) error { return w.createFile(parent.fd, as, e, fill, as != name) })
	}
	w.disk.syncAllLater()
	return w.place(parent, name, func(as string) error { return w.createSpecial(parent.fd, as, e) })
}

// prepare checks an entry and enters its directory. The result is valid until another one is entered.
func (w *Writer) prepare(e *Entry) (parent *openDir, name string, err error) {
	if len(w.open) == 0 {
		return nil, "", fs.ErrClosed
	}
	if err := errors.Join(checkEntry(e), w.disk.use(blockSize)); err != nil {
		return nil, "", err
	}
	dir, name := split(e.Path)
	parent, err = w.enter(dir)
	return parent, name, err
}

func (w *Writer) current() *openDir { return &w.open[len(w.open)-1] }

// enter makes path the last open directory.
func (w *Writer) enter(path string) (*openDir, error) {
	for !within(path, w.current().entry.Path) {
		if err := w.leave(); err != nil {
			return nil, err
		}
	}
	for at := w.current().entry.Path; at != path; at = w.current().entry.Path {
		rest := path
		if at != "." {
			rest = path[len(at)+1:]
		}
		name, _, _ := strings.Cut(rest, "/")
		if err := w.descend(name); errors.Is(err, unix.ENOTDIR) {
			return nil, fmt.Errorf("%q is not a directory, and links are not followed", join(at, name))
		} else if err != nil {
			return nil, err
		}
	}
	return w.current(), nil
}

// descend opens a directory in the current one, and makes it if it is missing.
func (w *Writer) descend(name string) error {
	parent := w.current()
	implied := &Entry{Path: join(parent.entry.Path, name), Mode: fs.ModeDir | 0o755}
	fd, err := w.sys.open(parent.fd, name, unix.O_PATH|unix.O_DIRECTORY)
	if err == nil {
		if err := checkNoMount(fd); err != nil {
			unix.Close(fd)
			return err
		}
		return w.push(fd, implied.Path)
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	parent.change()
	if err := w.sys.create(parent.fd, name, implied); err != nil {
		return err
	}
	if fd, err = w.sys.open(parent.fd, name, unix.O_PATH|unix.O_DIRECTORY); err != nil {
		return err
	}
	w.open = append(w.open, openDir{fd, implied, true})
	return nil
}

// push takes over the descriptor of a directory that was there, and notes how to leave it as it was.
func (w *Writer) push(fd int, path string) error {
	e, err := w.sys.describe(fd)
	if err != nil {
		unix.Close(fd)
		return err
	}
	e.Path = path
	w.open = append(w.open, openDir{fd: fd, entry: e})
	return nil
}

// change must be called before a directory or its list of names is changed.
func (d *openDir) change() {
	if !d.dirty {
		d.dirty = true
		makeWritable(d.fd, d.entry.Mode)
	}
}

// makeWritable is for a process without root, which a read-only mode would stop. If it fails, the write that follows says why.
func makeWritable(fd int, mode fs.FileMode) {
	if mode&0o200 == 0 && os.Geteuid() != 0 {
		_ = chmod(fd, mode|0o200)
	}
}

func (w *Writer) leave() error {
	d := *w.current()
	defer unix.Close(d.fd)
	w.open = w.open[:len(w.open)-1]
	return w.finish(&d)
}

func (w *Writer) finish(d *openDir) error {
	if !d.dirty {
		return nil
	}
	d.dirty = false
	w.disk.syncLater(func() (*os.File, error) { return reopen(w.sys, d.fd, d.entry.Path, unix.O_RDONLY) })
	if err := w.sys.apply(d.fd, d.entry); err != nil {
		return fmt.Errorf("directory %q: %w", d.entry.Path, err)
	}
	return nil
}

func (w *Writer) addDir(parent *openDir, name string, e *Entry) error {
	if e.Path != "." {
		err := w.descend(name)
		if errors.Is(err, unix.ENOTDIR) {
			parent.change()
			if err = w.sys.unlink(parent.fd, name, 0); err == nil {
				err = w.descend(name)
			}
		}
		if err != nil {
			return err
		}
	}
	d, kept := w.current(), *e
	d.change()
	d.entry = &kept
	return nil
}

// place calls create with the name, or, if that is taken, with a temporary one that then replaces it.
// create must leave nothing behind when it fails.
func (w *Writer) place(parent *openDir, name string, create func(as string) error) error {
	parent.change()
	if err := create(name); !errors.Is(err, errTaken) {
		return err
	}
	temporary := ".holon-" + rand.Text()
	if err := create(temporary); err != nil {
		return err
	}
	err := w.sys.rename(parent.fd, temporary, parent.fd, name)
	if errors.Is(err, unix.EISDIR) {
		if err = w.sys.unlink(parent.fd, name, unix.AT_REMOVEDIR); err == nil {
			err = w.sys.rename(parent.fd, temporary, parent.fd, name)
		}
	}
	return w.undo(parent.fd, temporary, err)
}

// errTaken is how a create function tells place that the name exists. Its other errors may wrap an EEXIST from the content.
var errTaken = errors.New("the name is taken")

func taken(err error) error {
	if errors.Is(err, unix.EEXIST) {
		return errTaken
	}
	return err
}

// undo removes a new file if err is not nil, and returns err.
func (w *Writer) undo(dir int, name string, err error) error {
	if err != nil {
		_ = w.sys.unlink(dir, name, 0)
	}
	return err
}

func (w *Writer) createFile(dir int, name string, e *Entry, fill func(*file) error, replaces bool) error {
	fd, err := w.sys.open(dir, name, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL)
	if err != nil {
		return taken(err)
	}
	f := &file{File: os.NewFile(uintptr(fd), strconv.Quote(e.Path)), disk: w.disk, size: e.Size, sparse: e.Sparse}
	return w.undo(dir, name, w.fillFile(f, e, fill, replaces))
}

// fillFile writes and closes a regular file. One that replaces another is synced at once, so that a power cut leaves one of them.
func (w *Writer) fillFile(f *file, e *Entry, fill func(*file) error, replaces bool) error {
	if err := fill(f); err != nil {
		return errors.Join(err, f.Close())
	}
	return w.closeFile(f, e, replaces)
}

// closeFile gives a file that has its content the size and attributes of e.
func (w *Writer) closeFile(f *file, e *Entry, syncNow bool) (err error) {
	if f.end != e.Size {
		err = f.Truncate(e.Size)
	}
	if err == nil {
		err = w.sys.apply(int(f.Fd()), e)
	}
	if err == nil && syncNow {
		err = f.Sync()
	}
	if err == nil && w.disk.syncLater(func() (*os.File, error) { return f.File, nil }) {
		return nil
	}
	return errors.Join(err, f.Close())
}

func (w *Writer) createSpecial(dir int, name string, e *Entry) error {
	if err := w.sys.create(dir, name, e); err != nil {
		return taken(err)
	}
	fd, err := w.sys.open(dir, name, unix.O_PATH)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	return w.undo(dir, name, w.sys.apply(fd, e))
}

func (w *Writer) addLink(parent *openDir, name, to string) error {
	toPath, toName := split(to)
	toDir, err := w.lookup(toPath)
	if err == nil {
		defer unix.Close(toDir)
		if w.sameFile(toDir, toName, parent.fd, name) {
			return nil
		}
		w.disk.syncAllLater()
		err = w.place(parent, name, func(as string) error { return taken(w.sys.link(toDir, toName, parent.fd, as)) })
	}
	if err != nil {
		return fmt.Errorf("hard link to %q: %w", to, err)
	}
	return nil
}

// lookup opens a directory without entering it.
func (w *Writer) lookup(path string) (int, error) {
	fd, err := unix.FcntlInt(uintptr(w.open[0].fd), unix.F_DUPFD_CLOEXEC, 0)
	for name := range strings.SplitSeq(path, "/") {
		if err != nil {
			break
		}
		above := fd
		fd, err = w.sys.open(above, name, unix.O_PATH|unix.O_DIRECTORY)
		unix.Close(above)
	}
	return fd, err
}

func (w *Writer) sameFile(dirA int, a string, dirB int, b string) bool {
	identify := func(dir int, name string) (id inode, ok bool) {
		fd, err := w.sys.open(dir, name, unix.O_PATH)
		if err != nil {
			return id, false
		}
		defer unix.Close(fd)
		st, err := stat(fd)
		return inode{filesystem: unix.Mkdev(st.Dev_major, st.Dev_minor), number: st.Ino}, err == nil
	}
	idA, okA := identify(dirA, a)
	idB, okB := identify(dirB, b)
	return okA && okB && idA == idB
}

// flush finishes the open directories and makes everything durable. The Writer remains usable.
func (w *Writer) flush() error {
	if len(w.open) == 0 {
		return fs.ErrClosed
	}
	top, err := w.enter(".")
	if err == nil {
		err = w.finish(top)
	}
	if err == nil {
		err = w.disk.sync()
	}
	return writeError(".", err)
}

// Close gives the directories their modes and times, and returns once all that was written is on disk.
func (w *Writer) Close() error {
	defer w.Abort()
	return w.flush()
}

// Abort releases the Writer and leaves the files as they are. It does nothing after Close.
func (w *Writer) Abort() {
	for _, d := range w.open {
		unix.Close(d.fd)
	}
	if w.disk != nil {
		w.disk.close()
	}
	if w.sys != nil {
		w.sys.close()
	}
	*w = Writer{}
}
