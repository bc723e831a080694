package tree

import (
	"archive/tar"
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// Stats counts the entries of an archive, and the sizes of its regular files.
type Stats struct{ Entries, Bytes int64 }

const (
	tarBlock    = 512
	xattrRecord = "SCHILY.xattr."
)

// GNU tar escapes these two characters in the name of an extended attribute.
var (
	escapeXattr   = strings.NewReplacer("%", "%25", "=", "%3D")
	unescapeXattr = strings.NewReplacer("%25", "%", "%3D", "=")
)

var errTruncated = errors.New("the archive is truncated; copy or create it again")

// otherFormats are the first bytes of files that users may take for a tar archive.
var otherFormats = map[string]string{"BZh9": "bzip2", "\xfd7zXZ\x00": "xz", "\x28\xb5\x2f\xfd": "zstd", "PK\x03\x04": "zip"}

// Import unpacks a tar archive, plain or compressed with gzip, into a directory, and syncs it.
// Owners are taken by number. A leading "/" is dropped from names, and a name with ".." is an error.
// So is an archive that lacks its end, after which the directory holds a part of it.
func Import(ctx context.Context, dir string, r io.Reader) (Stats, error) {
	in, err := decompress(ctx, r)
	if err != nil {
		return Stats{}, err
	}
	w, err := NewWriter(dir)
	if err != nil {
		return Stats{}, err
	}
	defer w.Abort()
	stats, err := unpack(w, in)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return stats, fmt.Errorf("%w (%w)", errTruncated, err)
	} else if err != nil {
		return stats, err
	}
	return stats, w.Close()
}

// A readFunc is an io.Reader.
type readFunc func([]byte) (int, error)

func (f readFunc) Read(p []byte) (int, error) { return f(p) }

func decompress(ctx context.Context, r io.Reader) (io.Reader, error) {
	in := bufio.NewReaderSize(readFunc(func(p []byte) (int, error) {
		if err := context.Cause(ctx); err != nil {
			return 0, err
		}
		return r.Read(p)
	}), copyBufferSize)
	head, err := in.Peek(tarBlock)
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return nil, err
	case len(head) == 0:
		return nil, errors.New("the archive is empty; check the command that made it")
	case bytes.HasPrefix(head, []byte("\x1f\x8b\x08")):
		return gzip.NewReader(in)
	}
	for magic, format := range otherFormats {
		if bytes.HasPrefix(head, []byte(magic)) && !bytes.Contains(head, []byte("ustar")) {
			return nil, fmt.Errorf("the archive is in %s format; give a tar archive, plain or compressed with gzip", format)
		}
	}
	return in, nil
}

func unpack(w *Writer, in io.Reader) (stats Stats, err error) {
	// archive/tar accepts an archive that stops between two files. A whole one ends with two blocks of zeros instead.
	archive := tar.NewReader(readFunc(func(p []byte) (int, error) {
		n, err := in.Read(p)
		if errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		if n > 0 && errors.Is(err, io.ErrUnexpectedEOF) {
			err = nil
		}
		return n, err
	}))
	for {
		h, err := archive.Next()
		switch {
		case errors.Is(err, io.EOF):
			return stats, checkPadding(in)
		case errors.Is(err, tar.ErrHeader):
			return stats, fmt.Errorf("after %d entries, the input is not a tar archive or is damaged; if docker wrote it, run that without -t", stats.Entries)
		case err != nil:
			return stats, err
		case h.Typeflag == tar.TypeXGlobalHeader || h.Typeflag == 'V': // a comment, or GNU tar's label
			continue
		}
		e, err := entryOfHeader(h)
		if err != nil {
			return stats, fmt.Errorf("%q in the archive: %w", h.Name, err)
		}
		if err := w.Add(e, archive); err != nil {
			return stats, err
		}
		stats.Entries, stats.Bytes = stats.Entries+1, stats.Bytes+e.Size
	}
}

// paddingMax bounds the zeros after the end of an archive.
const paddingMax = 64 << 20

// checkPadding reads what follows the archive, which also checks gzip's checksum.
func checkPadding(in io.Reader) error {
	buf := make([]byte, len(zeros))
	for total := 0; ; {
		n, err := in.Read(buf)
		if total += n; total > paddingMax || !isZero(buf[:n]) {
			return errors.New("more data follows the end of the archive; give one archive and nothing else")
		}
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// archivePath turns "./a//b/" and "/a/b" into "a/b". It keeps "..", which a Writer refuses.
func archivePath(name string) string {
	names := slices.DeleteFunc(strings.Split(name, "/"), func(n string) bool { return n == "" || n == "." })
	if len(names) == 0 {
		return "."
	}
	return strings.Join(names, "/")
}

func entryOfHeader(h *tar.Header) (*Entry, error) {
	for _, n := range []int64{int64(h.Uid), int64(h.Gid), h.Devmajor, h.Devminor} {
		if n < 0 || n > math.MaxUint32 {
			return nil, errors.New("its owner or device number is out of range")
		}
	}
	e := &Entry{
		Path: archivePath(h.Name), Mode: goMode(unix.S_IFREG | uint32(h.Mode&0o7777)),
		UID: uint32(h.Uid), GID: uint32(h.Gid), ModTime: h.ModTime, AccessTime: h.AccessTime,
	}
	switch h.Typeflag {
	case tar.TypeReg, tar.TypeCont, tar.TypeGNUSparse:
		e.Size, e.Sparse = h.Size, h.Typeflag == tar.TypeGNUSparse
	case tar.TypeLink:
		e.HardLink = archivePath(h.Linkname)
	case tar.TypeDir:
		e.Mode |= fs.ModeDir
	case tar.TypeSymlink:
		e.Mode, e.Target = e.Mode|fs.ModeSymlink, h.Linkname
	case tar.TypeFifo:
		e.Mode |= fs.ModeNamedPipe
	case tar.TypeChar, tar.TypeBlock:
		e.Mode, e.Device = e.Mode|fs.ModeDevice, unix.Mkdev(uint32(h.Devmajor), uint32(h.Devminor))
		if h.Typeflag == tar.TypeChar {
			e.Mode |= fs.ModeCharDevice
		}
	default:
		return nil, fmt.Errorf("entries of type %q are not supported; incremental and multi-volume archives cannot be imported", h.Typeflag)
	}
	for _, key := range slices.Sorted(maps.Keys(h.PAXRecords)) {
		if name, ok := strings.CutPrefix(key, xattrRecord); ok {
			e.Xattrs = append(e.Xattrs, Xattr{unescapeXattr.Replace(name), []byte(h.PAXRecords[key])})
		}
		e.Sparse = e.Sparse || strings.HasPrefix(key, "GNU.sparse.")
	}
	return e, checkACLs(h)
}

// checkACLs refuses an ACL that the archive has only as text. That names users, whose numbers are unknown here.
func checkACLs(h *tar.Header) error {
	for _, kind := range []string{"access", "default"} {
		text, binary := h.PAXRecords["SCHILY.acl."+kind], h.PAXRecords[xattrRecord+"system.posix_acl_"+kind]
		if binary == "" && (strings.Contains(text, "mask:") || kind == "default" && text != "") {
			return errors.New("its ACL is stored as text; create the archive with --xattrs --xattrs-include='*' instead of --acls")
		}
	}
	return nil
}
