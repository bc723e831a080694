package restic

import (
	"encoding/hex"
	"encoding/json"
	"io/fs"
	"strconv"
	"strings"
	"time"
)

// A node is a name in a tree.
type node struct {
	Name       string      `json:"name"`
	Type       string      `json:"type"`
	Mode       fs.FileMode `json:"mode,omitempty"`
	ModTime    time.Time   `json:"mtime"`
	AccessTime time.Time   `json:"atime"`
	// ChangeTime is left out if the file was so new that it could change again unnoticed.
	ChangeTime    time.Time `json:"ctime,omitzero"`
	UID           uint32    `json:"uid"`
	GID           uint32    `json:"gid"`
	Inode         uint64    `json:"inode,omitempty"`
	DeviceID      uint64    `json:"device_id,omitempty"`
	Size          int64     `json:"size,omitempty"`
	Links         uint64    `json:"links,omitempty"`
	LinkTarget    string    `json:"linktarget,omitempty"`
	RawLinkTarget []byte    `json:"linktarget_raw,omitempty"` // only in JSON, for one that is not UTF-8
	Xattrs        []xattr   `json:"extended_attributes,omitempty"`
	Device        uint64    `json:"device,omitempty"`
	Content       []id      `json:"content,omitzero"` // restic wants a list for an empty file too
	Subtree       id        `json:"subtree,omitzero"`
	Sparse        bool      `json:"holon_sparse,omitempty"` // holon's addition: the file has holes
}

type xattr struct {
	Name  string `json:"name"`
	Value []byte `json:"value"`
	// RawName is holon's addition, for a name that is not UTF-8.
	RawName []byte `json:"name_raw,omitempty"`
}

const (
	typeFile    = "file"
	typeDir     = "dir"
	typeSymlink = "symlink"
	typeFIFO    = "fifo"
	typeSocket  = "socket"
	typeBlock   = "dev"
	typeChar    = "chardev"
)

// appendNode appends what json.Marshal makes of n. Ordinary files go a quicker
// way, since every pass encodes every file, also while the pod is frozen.
func appendNode(text []byte, n *node) ([]byte, error) {
	needsEscape := func(r rune) bool { return r < ' ' || r > '~' || strings.ContainsRune(`"\<>&`, r) }
	if n.Type != typeFile || n.Links > 0 || n.Sparse || n.Xattrs != nil || strings.ContainsFunc(n.Name, needsEscape) {
		slow, err := json.Marshal(*n)
		return append(text, slow...), err
	}
	number := func(field string, v uint64, always bool) {
		if v != 0 || always {
			text = strconv.AppendUint(append(text, field...), v, 10)
		}
	}
	instant := func(field string, t time.Time) {
		text = append(t.AppendFormat(append(text, field...), time.RFC3339Nano), '"')
	}
	text = append(append(append(text, `{"name":"`...), n.Name...), `","type":"file"`...)
	number(`,"mode":`, uint64(n.Mode), false)
	instant(`,"mtime":"`, n.ModTime)
	instant(`,"atime":"`, n.AccessTime)
	if !n.ChangeTime.IsZero() {
		instant(`,"ctime":"`, n.ChangeTime)
	}
	number(`,"uid":`, uint64(n.UID), true)
	number(`,"gid":`, uint64(n.GID), true)
	number(`,"inode":`, n.Inode, false)
	number(`,"size":`, uint64(n.Size), false)
	text = append(text, `,"content":[`...)
	for i := range n.Content {
		if i > 0 {
			text = append(text, ',')
		}
		text = append(hex.AppendEncode(append(text, '"'), n.Content[i][:]), '"')
	}
	return append(text, "]}"...), nil
}
