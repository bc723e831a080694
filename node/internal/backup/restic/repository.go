package restic

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sync/atomic"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/restic/chunker"

	"holon/node/internal/backup/target"
)

var (
	ErrNoRepository  = errors.New("there is no repository at the target; check its URL")
	ErrWrongPassword = errors.New("wrong password: it opens no key of the repository; give the one that the backups were made with")
	ErrLocked        = errors.New("the repository is locked")
	ErrDamaged       = errors.New("the repository is damaged")
	ErrNoSnapshot    = errors.New("the repository has no such snapshot")
	ErrNoFile        = errors.New("no such file")
	ErrSpoolFull     = errors.New("too much has changed to keep on this node")
)

// damaged returns an ErrDamaged.
func damaged(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrDamaged, fmt.Sprintf(format, args...))
}

// The directories of a repository.
const (
	keysDir      = "keys"
	locksDir     = "locks"
	snapshotsDir = "snapshots"
	indexDir     = "index"
	dataDir      = "data"
	configName   = "config"
)

const (
	maxKeys = 20 // as in restic
	// maxDocument bounds the config, a key, a lock and a snapshot, and
	// maxIndexFile an index file, both as stored and as JSON.
	maxDocument  = 1 << 20
	maxIndexFile = 32 << 20
	// The window that holon compresses with is restic's. It reads larger ones.
	window    = 512 << 10
	maxWindow = 8 << 20
)

// Options say who uses a repository.
type Options struct {
	Password string
	// Writer names the cluster, and Host the node. Only its Writer may forget
	// a snapshot. A lock of the same Writer and Host is cleared at once,
	// unless this process holds it.
	Writer, Host string
	// Damaged hears of the damage that a restore meets. If it is nil, a restore writes no note of that either.
	Damaged func(context.Context, error)
}

// A Repository is safe for concurrent use. It keeps only its key: each
// operation reads the index anew.
type Repository struct {
	target       target.Target
	key          *key
	config       config
	writer, host string
	damaged      func(context.Context, error)
	forgot       atomic.Bool // Forget has removed a snapshot
}

type config struct {
	Version    int         `json:"version"`
	ID         id          `json:"id"`
	Polynomial chunker.Pol `json:"chunker_polynomial"`
}

// Open opens an existing repository. It writes nothing.
func Open(ctx context.Context, t target.Target, o Options) (*Repository, error) {
	r := &Repository{target: t, writer: o.Writer, host: o.Host, damaged: o.Damaged}
	sealed, err := r.readConfig(ctx)
	if err != nil {
		return nil, err
	}
	for master, err := range r.masterKeys(ctx, o.Password) {
		if err != nil {
			return nil, err
		}
		if r.key = master; r.fits(sealed) {
			return r, r.parseConfig(sealed)
		}
	}
	return nil, damaged("the password is right, but its key does not open the file config")
}

// Init opens the repository, and makes it if there is none. Two nodes may call it at once.
func Init(ctx context.Context, t target.Target, o Options) (*Repository, error) {
	if o.Password == "" {
		return nil, errors.New("a repository needs a password")
	}
	if r, err := Open(ctx, t, o); !errors.Is(err, ErrNoRepository) {
		return r, err
	}
	r := &Repository{target: t, writer: o.Writer, host: o.Host}
	// An Init that was interrupted may have left a key. It is used, because
	// restic gives up at a key that takes the password but not the config.
	for master, err := range r.masterKeys(ctx, o.Password) {
		if err != nil && !errors.Is(err, ErrWrongPassword) && !errors.Is(err, ErrDamaged) {
			return nil, err
		}
		r.key = master
		break
	}
	var written string
	if r.key == nil {
		file, master, err := newKeyFile(o.Password)
		if err != nil {
			return nil, err
		}
		r.key, written = master, fileName(keysDir, hash(file))
		if err := t.Put(ctx, written, file); err != nil {
			return nil, err
		}
	}
	sealed, err := r.createConfig(ctx)
	if err != nil {
		return nil, err
	}
	if r.fits(sealed) {
		return r, r.parseConfig(sealed)
	}
	if written != "" { // another was faster
		if err := t.Remove(ctx, written); err != nil {
			return nil, err
		}
	}
	return Open(ctx, t, o)
}

// ID tells the repository from any other that is made in its place.
func (r *Repository) ID() string { return r.config.ID.String() }

// Present fails with ErrNoRepository if the repository has gone since it was opened. Listings do not tell, since a missing
// directory is an empty one.
func (r *Repository) Present(ctx context.Context) error {
	sealed, err := r.readConfig(ctx)
	if err == nil && !r.fits(sealed) {
		return ErrNoRepository
	}
	return err
}

// createConfig returns the config that is at the target afterwards, which may be another's.
func (r *Repository) createConfig(ctx context.Context) (sealed []byte, err error) {
	polynomial, err := chunker.RandomPolynomial()
	if err != nil {
		return nil, err
	}
	plain, err := json.Marshal(config{Version: 2, ID: id(random(len(id{}))), Polynomial: polynomial})
	if err != nil {
		return nil, err
	}
	if err := r.target.Create(ctx, configName, r.key.seal(nil, plain)); err != nil {
		return nil, err
	}
	return r.readConfig(ctx)
}

func (r *Repository) readConfig(ctx context.Context) (sealed []byte, err error) {
	// Snapshots are listed first, so that a repository which another node is
	// making right now does not look as if it had lost its config.
	snapshots, err := r.list(ctx, snapshotsDir)
	if err != nil {
		return nil, err
	}
	entries, err := r.target.List(ctx, "")
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(entries, func(e target.Entry) bool { return e.Name == configName && !e.Dir })
	switch {
	case i < 0 && len(snapshots) > 0:
		return nil, damaged("it has snapshots, but the file config is missing")
	case i < 0:
		return nil, ErrNoRepository
	case entries[i].Size < overhead || entries[i].Size > maxDocument:
		return nil, damaged("the file config has %d bytes", entries[i].Size)
	}
	sealed = make([]byte, entries[i].Size)
	return sealed, r.target.ReadAt(ctx, configName, sealed, 0)
}

// fits reports whether the key of r opens the config.
func (r *Repository) fits(sealed []byte) bool {
	_, ok := r.key.open(bytes.Clone(sealed))
	return ok
}

func (r *Repository) parseConfig(sealed []byte) error {
	plain, _ := r.key.open(sealed)
	if err := json.Unmarshal(plain, &r.config); err != nil {
		return damaged("the file config: %v", err)
	}
	if r.config.Version != 2 {
		return fmt.Errorf("the repository has version %d of restic's format, and holon knows version 2; use restic, or a new directory", r.config.Version)
	}
	if r.config.Polynomial.Deg() != 53 {
		return damaged("the file config has a wrong polynomial")
	}
	return nil
}

// masterKeys yields the keys that the password opens. If there is none, it yields the reason.
func (r *Repository) masterKeys(ctx context.Context, password string) func(yield func(*key, error) bool) {
	return func(yield func(*key, error) bool) {
		files, err := r.list(ctx, keysDir)
		if err != nil {
			yield(nil, err)
			return
		}
		reason, opened := damaged("it has no key"), false
		for i, f := range files[:min(len(files), maxKeys)] {
			var master *key
			data, err := r.readFile(ctx, keysDir, f, maxDocument)
			if err == nil {
				if master, err = openKeyFile(data, password); err != nil && !errors.Is(err, ErrWrongPassword) {
					err = damaged("key %s: %v", f.id.short(), err)
				}
			}
			switch {
			case err == nil:
				if opened = true; !yield(master, nil) {
					return
				}
			case errors.Is(err, ErrDamaged), errors.Is(err, ErrWrongPassword) && i == 0:
				reason = err
			case errors.Is(err, ErrWrongPassword), errors.Is(err, fs.ErrNotExist):
			default:
				yield(nil, err)
				return
			}
		}
		if !opened {
			yield(nil, reason)
		}
	}
}

// A file is a file of the repository that is named by its hash.
type file struct {
	id   id
	size int64
	time time.Time
}

func fileName(dir string, i id) string {
	name := i.String()
	if dir == dataDir {
		return dir + "/" + name[:2] + "/" + name
	}
	return dir + "/" + name
}

// list returns the files in dir, by name. It leaves out what is not named like one.
func (r *Repository) list(ctx context.Context, dir string) ([]file, error) {
	entries, err := r.target.List(ctx, dir)
	var files []file
	for _, e := range entries {
		if i, ok := parseID(e.Name); ok && !e.Dir {
			files = append(files, file{i, e.Size, e.Time})
		}
	}
	slices.SortFunc(files, func(a, b file) int { return bytes.Compare(a.id[:], b.id[:]) })
	return files, err
}

// readFile reads a whole file and checks it against its name.
func (r *Repository) readFile(ctx context.Context, dir string, f file, limit int64) ([]byte, error) {
	if f.size <= 0 || f.size > limit {
		return nil, damaged("%s/%s has %d bytes", dir, f.id.short(), f.size)
	}
	data := make([]byte, f.size)
	err := r.target.ReadAt(ctx, fileName(dir, f.id), data, 0)
	if errors.Is(err, target.ErrShort) || err == nil && hash(data) != f.id {
		return nil, damaged("%s/%s has changed since it was written", dir, f.id.short())
	}
	return data, err
}

// compressedJSON is the first byte of a document whose rest is compressed.
const compressedJSON = 2

// readDocument reads an index file, a snapshot or a lock into v.
func (r *Repository) readDocument(ctx context.Context, dir string, f file, limit int64, v any) error {
	data, err := r.readFile(ctx, dir, f, limit)
	if err != nil {
		return err
	}
	plain, ok := r.key.open(data)
	if !ok {
		return damaged("%s/%s was not written with this repository's key", dir, f.id.short())
	}
	if err := decodeDocument(plain, limit, v); err != nil {
		return damaged("%s/%s: %v", dir, f.id.short(), err)
	}
	return nil
}

func decodeDocument(plain []byte, limit int64, v any) error {
	if len(plain) > 0 && plain[0] == compressedJSON {
		z := newDecompressor(bytes.NewReader(plain[1:]))
		defer z.Close()
		var err error
		if plain, err = io.ReadAll(io.LimitReader(z, limit)); err != nil {
			return err
		}
	}
	return json.Unmarshal(plain, v)
}

// sealDocument returns v as an index file, a snapshot or a lock is stored.
// Without a compressor it is plain JSON, which the format allows.
func (r *Repository) sealDocument(z *zstd.Encoder, v any) ([]byte, error) {
	plain, err := json.Marshal(v)
	if z != nil {
		plain = z.EncodeAll(plain, []byte{compressedJSON})
	}
	return r.key.seal(nil, plain), err
}

// Neither of these starts a goroutine, and neither fails with these options.

func newCompressor(w io.Writer) *zstd.Encoder {
	z, _ := zstd.NewWriter(w, zstd.WithEncoderConcurrency(1), zstd.WithEncoderCRC(false), zstd.WithWindowSize(window),
		zstd.WithAllLitEntropyCompression(true))
	return z
}

func newDecompressor(r io.Reader) *zstd.Decoder {
	z, _ := zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindow), zstd.WithDecodeAllCapLimit(true))
	return z
}
