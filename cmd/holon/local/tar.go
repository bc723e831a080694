package local

import (
	"archive/tar"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
)

// WriteTar archives the file or directory source under another name. Sockets, pipes and
// devices are left out and reported to skip.
func WriteTar(w io.Writer, source, name string, skip func(path string)) error {
	source, err := filepath.EvalSymlinks(source)
	if err != nil {
		return err
	}
	archive := tar.NewWriter(w)
	err = filepath.Walk(source, func(file string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		if info.Mode().Type()&^(fs.ModeDir|fs.ModeSymlink) != 0 {
			skip(file)
			return nil
		}
		below, err := filepath.Rel(source, file)
		entry := path.Join(name, below)
		if err != nil || entry == "." { // the directory that is unpacked into keeps its mode
			return err
		}
		return writeEntry(archive, file, entry, info)
	})
	if err != nil {
		return err
	}
	return archive.Close()
}

func writeEntry(archive *tar.Writer, file, name string, info fs.FileInfo) error {
	header, err := tar.FileInfoHeader(info, "")
	if err == nil && header.Typeflag == tar.TypeSymlink {
		header.Linkname, err = os.Readlink(file)
	}
	if err != nil {
		return err
	}
	header.Name = name
	header.Uid, header.Gid, header.Uname, header.Gname = 0, 0, "", "" // this machine's users mean nothing elsewhere
	if err := archive.WriteHeader(header); err != nil || !info.Mode().IsRegular() {
		return err
	}
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = io.CopyN(archive, f, header.Size)
	return err
}

// ExtractTar unpacks the entry called name, and all below it, as target. The archive is not
// trusted: any other entry is an error, and symbolic links and devices are only reported to skip.
func ExtractTar(r io.Reader, name, target string, skip func(path string)) error {
	dir, base := filepath.Dir(target), filepath.Base(target)
	if info, err := os.Stat(target); err == nil && info.IsDir() {
		dir, base = target, "."
	} else if err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%s is neither a file nor a directory; choose another destination", target)
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	x := extraction{root: root, name: name, base: base, skip: skip}
	for archive := tar.NewReader(io.MultiReader(r, cutOff{})); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = x.entry(header, archive)
		}
		if err != nil {
			return err
		}
	}
}

// cutOff is only read if an archive lacks its end marker, which tar.Reader would forgive.
type cutOff struct{}

func (cutOff) Read([]byte) (int, error) { return 0, errors.New("the copy broke off; try again") }

// extraction unpacks what an archive calls name as base, in root.
type extraction struct {
	root       *os.Root
	name, base string
	skip       func(string)
}

func (x extraction) place(entry string) (string, error) {
	below, err := filepath.Rel(x.name, entry)
	if err != nil || !filepath.IsLocal(below) {
		return "", fmt.Errorf("the archive contains %q, which is not part of %q", entry, x.name)
	}
	return filepath.Join(x.base, below), nil
}

func (x extraction) entry(header *tar.Header, content io.Reader) error {
	file, err := x.place(header.Name)
	if err != nil {
		return err
	}
	mode := header.FileInfo().Mode().Perm()
	switch header.Typeflag {
	case tar.TypeDir:
		return x.root.MkdirAll(file, mode|0o700)
	case tar.TypeReg:
		return x.write(file, mode, content)
	case tar.TypeLink:
		first, err := x.place(header.Linkname)
		if err != nil {
			return err
		}
		f, err := x.root.Open(first)
		if err != nil {
			return err
		}
		defer f.Close()
		return x.write(file, mode, f)
	}
	x.skip(path.Clean(header.Name))
	return nil
}

// write replaces a file only once all of it has arrived.
func (x extraction) write(file string, mode fs.FileMode, content io.Reader) error {
	partial := filepath.Join(filepath.Dir(file), ".partial-"+rand.Text())
	f, err := x.root.OpenFile(partial, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, content)
	if err = errors.Join(err, f.Close()); err == nil {
		err = x.root.Rename(partial, file)
	}
	if err != nil {
		_ = x.root.Remove(partial)
	}
	return err
}
