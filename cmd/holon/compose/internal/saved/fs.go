package saved

import (
	"bytes"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"
)

// Open makes a Project the file system of its files, from the root. A directory exists if a file lies below it.
func (p *Project) Open(name string) (fs.File, error) {
	if !fs.ValidPath(name) {
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrInvalid}
	}
	if f, isFile := p.Files["/"+name]; isFile {
		return &opened{Reader: bytes.NewReader(f.Data), info: info{path.Base(name), &f}}, nil
	}
	below, children := strings.TrimPrefix(name+"/", "./"), map[string]info{}
	for whole, f := range p.Files {
		if rest, inside := strings.CutPrefix(whole, "/"+below); inside {
			child, _, deeper := strings.Cut(rest, "/")
			if children[child] = (info{name: child}); !deeper {
				children[child] = info{child, &f}
			}
		}
	}
	if len(children) == 0 {
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
	}
	dir := &opened{Reader: bytes.NewReader(nil), info: info{name: path.Base(name)}}
	for _, child := range slices.Sorted(maps.Keys(children)) {
		dir.entries = append(dir.entries, fs.FileInfoToDirEntry(children[child]))
	}
	return dir, nil
}

type opened struct {
	*bytes.Reader
	info    info
	entries []fs.DirEntry // that are not yet read
}

func (o *opened) Stat() (fs.FileInfo, error) { return o.info, nil }
func (o *opened) Close() error               { return nil }

func (o *opened) ReadDir(n int) (some []fs.DirEntry, err error) {
	if n <= 0 {
		n = len(o.entries)
	} else if n = min(n, len(o.entries)); n == 0 {
		return nil, io.EOF
	}
	some, o.entries = o.entries[:n], o.entries[n:]
	return some, nil
}

type info struct {
	name string
	file *File // nil for a directory
}

func (i info) Name() string       { return i.name }
func (i info) IsDir() bool        { return i.file == nil }
func (i info) ModTime() time.Time { return time.Time{} }

func (i info) Size() int64 {
	if i.IsDir() {
		return 0
	}
	return int64(len(i.file.Data))
}

func (i info) Mode() fs.FileMode {
	if i.IsDir() {
		return fs.ModeDir | 0o755
	}
	return fs.FileMode(i.file.Mode).Perm()
}

func (i info) Sys() any {
	if i.IsDir() {
		return nil
	}
	return &syscall.Stat_t{Uid: i.file.UID, Gid: i.file.GID}
}
