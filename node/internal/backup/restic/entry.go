package restic

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"holon/node/internal/volume/tree"
)

// modeOfType has the types of nodes that can be restored.
var modeOfType = map[string]fs.FileMode{
	typeFile: 0, typeDir: fs.ModeDir, typeSymlink: fs.ModeSymlink, typeFIFO: fs.ModeNamedPipe,
	typeBlock: fs.ModeDevice, typeChar: fs.ModeDevice | fs.ModeCharDevice,
}

var typeOfMode = func() map[fs.FileMode]string {
	types := map[fs.FileMode]string{}
	for name, mode := range modeOfType {
		types[mode] = name
	}
	return types
}()

// nodeOf describes an entry, without its content. Like restic it leaves out the
// time of access, which would make every tree that was read a new one.
func nodeOf(e *tree.Entry) (node, error) {
	n := node{
		Name: path.Base(e.Path), Type: typeOfMode[e.Mode.Type()], Mode: e.Mode, UID: e.UID, GID: e.GID,
		ModTime: jsonTime(e.ModTime), AccessTime: jsonTime(e.ModTime), LinkTarget: e.Target, Device: e.Device,
	}
	if n.Type == "" {
		return n, fmt.Errorf("%q is of a type that a backup cannot hold; remove it", e.Path)
	}
	if n.Type == typeFile {
		n.Inode, n.Sparse, n.Content = e.Inode, e.Sparse, []id{}
	}
	if e.Stable {
		n.ChangeTime = jsonTime(e.ChangeTime)
	}
	if e.Links > 1 && n.Type != typeDir {
		n.Inode, n.DeviceID, n.Links = e.Inode, e.Filesystem, e.Links
	}
	for _, x := range e.Xattrs {
		stored := xattr{Name: x.Name, Value: x.Value}
		if !utf8.ValidString(x.Name) {
			stored.RawName = []byte(x.Name)
		}
		n.Xattrs = append(n.Xattrs, stored)
	}
	return n, nil
}

// jsonTime moves a time into the years that JSON can hold.
func jsonTime(t time.Time) time.Time {
	switch t = t.UTC(); {
	case t.Year() < 0:
		return time.Date(0, 1, 1, 0, 0, 0, 0, time.UTC)
	case t.Year() > 9999:
		return time.Date(9999, 12, 31, 0, 0, 0, 0, time.UTC)
	}
	return t
}

// entry is the reverse of nodeOf.
func (n *node) entry(path string) (*tree.Entry, error) {
	kind, ok := modeOfType[n.Type]
	if !ok {
		return nil, fmt.Errorf("%q has the type %.20q, which holon cannot restore; use restic", path, n.Type)
	}
	e := &tree.Entry{
		Path: path, Mode: kind | n.Mode&(fs.ModePerm|fs.ModeSetuid|fs.ModeSetgid|fs.ModeSticky),
		UID: n.UID, GID: n.GID, ModTime: n.ModTime, AccessTime: n.AccessTime,
	}
	switch n.Type {
	case typeFile:
		e.Size, e.Sparse = n.Size, n.Sparse
	case typeSymlink:
		e.Target = n.LinkTarget
	case typeBlock, typeChar:
		e.Device = n.Device
	}
	for _, x := range n.Xattrs {
		if x.RawName != nil {
			x.Name = string(x.RawName)
		}
		e.Xattrs = append(e.Xattrs, tree.Xattr{Name: x.Name, Value: x.Value})
	}
	slices.SortFunc(e.Xattrs, func(a, b tree.Xattr) int { return strings.Compare(a.Name, b.Name) })
	return e, nil
}
