package tree

import (
	"errors"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// These methods change a copy that nothing uses yet. Unlike Add, they work in place and keep what
// an interruption leaves, so that the next stream can build on it.

// edit opens the regular file of an entry, or creates it. The caller passes it to closeFile, or closes it.
func (w *Writer) edit(e *Entry) (*file, error) {
	parent, name, err := w.prepare(e)
	if err != nil {
		return nil, err
	}
	f := &file{disk: w.disk, size: e.Size, sparse: e.Sparse}
	parent.change()
	fd, err := w.sys.open(parent.fd, name, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL)
	if errors.Is(err, unix.EEXIST) {
		fd, f.end, err = w.openRegular(parent.fd, name)
	}
	if err != nil {
		return nil, err
	}
	f.File = os.NewFile(uintptr(fd), strconv.Quote(e.Path))
	return f, nil
}

// openRegular looks before it opens for writing, since the name may be that of a device.
func (w *Writer) openRegular(dir int, name string) (fd int, size int64, err error) {
	found, err := w.sys.open(dir, name, unix.O_PATH)
	if err != nil {
		return -1, 0, err
	}
	defer unix.Close(found)
	st, err := stat(found)
	if err := errors.Join(err, checkNoMount(found)); err != nil {
		return -1, 0, err
	}
	mode := goMode(uint32(st.Mode))
	if !mode.IsRegular() {
		return -1, 0, errors.New("it is not a regular file")
	}
	makeWritable(found, mode)
	fd, err = w.sys.open(found, "", unix.O_WRONLY)
	return fd, int64(st.Size), err
}

// enterToChange enters the directory that holds a path.
func (w *Writer) enterToChange(path string) (dir int, name string, err error) {
	if err := checkEntry(&Entry{Path: path}); err != nil {
		return -1, "", err
	}
	above, name := split(path)
	parent, err := w.enter(above)
	if err != nil {
		return -1, "", err
	}
	parent.change()
	return parent.fd, name, nil
}

// remove deletes a file or an empty directory.
func (w *Writer) remove(path string) error {
	dir, name, err := w.enterToChange(path)
	if err != nil {
		return err
	}
	if err = w.sys.unlink(dir, name, 0); errors.Is(err, unix.EISDIR) {
		err = w.sys.unlink(dir, name, unix.AT_REMOVEDIR)
	}
	return err
}

// move renames a file into or out of the top directory, which is the only one that stays open beside another.
func (w *Writer) move(from, to string) error {
	var dirs [2]int
	var names [2]string
	paths, order := [2]string{from, to}, [2]int{0, 1}
	if above, _ := split(from); above != "." {
		order = [2]int{1, 0}
	}
	if above, _ := split(paths[order[0]]); above != "." {
		return errors.New("neither name is in the top directory")
	}
	for _, i := range order {
		var err error
		if dirs[i], names[i], err = w.enterToChange(paths[i]); err != nil {
			return err
		}
	}
	return w.sys.rename(dirs[0], names[0], dirs[1], names[1])
}
