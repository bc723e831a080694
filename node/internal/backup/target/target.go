// Package target stores the files of backups: in a directory on this node or
// another, in an S3 bucket, or on an SFTP server. It knows nothing of what is
// in them.
package target

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"
)

// A Target is a tree of files. Names are relative and separated by slashes.
// Directories come into being with their first file. It is safe for
// concurrent use.
type Target interface {
	// Put writes a file, in place of any other of that name. The file appears
	// whole or not at all, and is durable when Put returns.
	Put(ctx context.Context, name string, data []byte) error
	// Create is like Put, but leaves an existing file alone, without an error.
	// Read the file to learn who came first.
	Create(ctx context.Context, name string, data []byte) error
	// ReadAt fills buf from a file. It fails with fs.ErrNotExist or ErrShort.
	ReadAt(ctx context.Context, name string, buf []byte, offset int64) error
	// List returns what is directly in dir, in any order; "" is the top. A
	// missing directory is empty.
	List(ctx context.Context, dir string) ([]Entry, error)
	// Remove deletes a file. It is no error if there is none.
	Remove(ctx context.Context, name string) error
	Close() error
}

// An Entry is a file or a directory in a listing.
type Entry struct {
	Name string // without its directory
	Dir  bool
	Size int64
	Time time.Time // of the last write, by the target's clock
}

const (
	// MaxFileSize bounds one Put or ReadAt.
	MaxFileSize = 272 << 20
	// maxEntries bounds one listing.
	maxEntries = 100_000
	maxName    = 1024
)

var (
	// ErrFull means that the target has no room for a file.
	ErrFull = errors.New("the target is full; make room there, or keep fewer backups")
	// ErrShort means that a file ends before the bytes that were asked for.
	ErrShort = errors.New("the file is shorter than expected")
	// ErrRefused means that the credentials or the settings are at fault, so
	// that trying again is of no use.
	ErrRefused = errors.New("refused")

	errTooMany = fmt.Errorf("%w: a directory has more than %d entries; give holon a directory of its own", ErrRefused, maxEntries)
)

// Credentials are all that a target is reached with. Nothing is taken from the
// environment, a home directory, an agent or a metadata service.
type Credentials struct {
	AccessKeyID, SecretAccessKey string
	Region                       string // if empty, the server is asked
	CACert                       string // PEM; if empty, the system's authorities

	SSHKey      string // a private key without a passphrase
	SSHPassword string
	HostKey     string // as in authorized_keys; see LearnHostKey
}

// Dial opens a stream to a node, which is to Serve its directory path on it.
// The stream outlives ctx, and closing it must end any Read or Write.
type Dial func(ctx context.Context, node, path string) (io.ReadWriteCloser, error)

// Open returns the target at u. It connects at the first request, and tries
// each request several times. If dial is nil, a directory is on this machine.
func Open(u URL, c Credentials, dial Dial) (Target, error) {
	var (
		connect connector
		err     error
	)
	switch {
	case u.Kind == KindS3:
		connect, err = s3Connector(u, c)
	case u.Kind == KindSFTP:
		connect, err = sftpConnector(u, c)
	case u.Kind == KindDir && dial != nil:
		connect = streamConnector(u, dial)
	case u.Kind == KindDir:
		return Dir(u.Path), nil
	default:
		err = errors.New("unknown kind of target")
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", u, err)
	}
	return newRetrying(u.String(), connect), nil
}

// Folders returns the sorted names of the directories in dir.
func Folders(ctx context.Context, t Target, dir string) ([]string, error) {
	entries, err := t.List(ctx, dir)
	var names []string
	for _, e := range entries {
		if e.Dir {
			names = append(names, e.Name)
		}
	}
	slices.Sort(names)
	return names, err
}

// Sub returns the part of t below dir. Closing it leaves t open.
func Sub(t Target, dir string) Target { return sub{t, dir} }

type sub struct {
	t   Target
	dir string
}

// in does not clean the name, so that one with ".." is still refused.
func (s sub) in(name string) string {
	if name == "" || s.dir == "" {
		return s.dir + name
	}
	return s.dir + "/" + name
}

func (s sub) Put(ctx context.Context, name string, data []byte) error {
	return s.t.Put(ctx, s.in(name), data)
}

func (s sub) Create(ctx context.Context, name string, data []byte) error {
	return s.t.Create(ctx, s.in(name), data)
}

func (s sub) ReadAt(ctx context.Context, name string, buf []byte, offset int64) error {
	return s.t.ReadAt(ctx, s.in(name), buf, offset)
}

func (s sub) List(ctx context.Context, dir string) ([]Entry, error) { return s.t.List(ctx, s.in(dir)) }
func (s sub) Remove(ctx context.Context, name string) error         { return s.t.Remove(ctx, s.in(name)) }
func (s sub) Close() error                                          { return nil }

// checkRequest refuses a name that could lead out of the target, and more bytes than one request may carry.
func checkRequest(name string, size int) error {
	if !fs.ValidPath(name) || len(name) > maxName || strings.ContainsRune(name, 0) {
		return fmt.Errorf("%w: %.100q is not a name inside the target", ErrRefused, name)
	}
	if size > MaxFileSize {
		return fmt.Errorf("%w: %s has more than %d MiB", ErrRefused, name, MaxFileSize>>20)
	}
	return nil
}

// orDot turns the name of the top directory into a valid path.
func orDot(dir string) string {
	if dir == "" {
		return "."
	}
	return dir
}

const temporaryPrefix = "tmp-holon-"

// temporaryBeside returns a new name under which to write a file before it gets its own.
func temporaryBeside(name string) string {
	return path.Join(path.Dir(name), temporaryPrefix+rand.Text())
}

// Temporary reports whether the entry belongs to a write that is under way or
// was interrupted. Removing it can only make that write fail.
func (e Entry) Temporary() bool { return !e.Dir && strings.HasPrefix(e.Name, temporaryPrefix) }

// checkRoom keeps large files from taking the last bytes of a disk. Others may
// live on that disk, and a prune has to write small files before it can free
// anything. The reserve grows with the file, up to a twentieth of the disk.
func checkRoom(size int, free, total uint64) error {
	const reservePerByte = 64
	if need := uint64(size) + min(reservePerByte*uint64(size), total/20); total > 0 && free < need {
		return fmt.Errorf("%d MiB are left: %w", free>>20, ErrFull)
	}
	return nil
}
