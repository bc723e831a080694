package image

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"holon/node/image/internal/transfer"
	"holon/runtime"
)

// ErrBusy: as many archives are taken in as can be.
var ErrBusy = errors.New("this node is already loading as many archives as it can; try again in a moment")

// ErrDamaged: what arrived is not what was sent.
var ErrDamaged = errors.New("the archive was damaged in transit")

// Load takes in an archive of a user, which may be compressed. sum is its SHA-256 as the user's side counted
// it, once all has been read. say is told that it is being unpacked, now and then.
func (s *Store) Load(ctx context.Context, r io.Reader, sum func() string, say func(string)) ([]runtime.Image, error) {
	release, ok := tryTake(s.loads)
	if !ok {
		return nil, ErrBusy
	}
	defer release()
	if err := os.MkdirAll(s.cfg.Dir, 0o700); err != nil {
		return nil, err
	}
	f, err := os.CreateTemp(s.cfg.Dir, "load-*"+partialSuffix)
	if err != nil {
		return nil, err
	}
	name := strings.TrimSuffix(filepath.Base(f.Name()), partialSuffix)
	s.mu.Lock()
	s.files[name] = true
	s.mu.Unlock()
	defer func() {
		_ = errors.Join(f.Close(), os.Remove(f.Name()))
		s.mu.Lock()
		delete(s.files, name)
		s.mu.Unlock()
	}()
	n, digest, err := s.spool(f, r)
	if digest != "" { // all has been read
		if want := sum(); want != digest {
			return nil, fmt.Errorf("%w: %d bytes arrived with the SHA-256 %.12s, but the sender reported %.12q", ErrDamaged, n, digest, want)
		}
	}
	if err != nil {
		return nil, err
	}
	archive, images, err := readUserArchive(f, s.cfg.Arch)
	if err != nil {
		return nil, err
	}
	words := fmt.Sprintf("%s is unpacking %s", s.cfg.Self, Bytes(n))
	say(words)
	defer every(ctx, sayEvery, func() { say(words) })()
	var ids []string
	for _, i := range images {
		ids = append(ids, i.ID)
	}
	if err := s.load(ctx, func(w io.Writer) error { return archive.nameless(images, w) }, ids...); err != nil {
		return nil, err
	}
	var loaded []runtime.Image
	for _, i := range images {
		here, err := s.name(ctx, i)
		if err != nil {
			return loaded, err
		}
		loaded = append(loaded, here)
	}
	return loaded, nil
}

// load hands an archive to the runtime, and makes sure that it has the images of these IDs then.
func (s *Store) load(ctx context.Context, write func(io.Writer) error, ids ...string) error {
	var loaded []runtime.Image
	err := pipe(write, func(r io.Reader) (err error) {
		loaded, err = s.cfg.Images.LoadImages(ctx, r)
		return err
	})
	for _, id := range ids {
		if err == nil && !slices.ContainsFunc(loaded, func(l runtime.Image) bool { return l.ID == id }) {
			err = fmt.Errorf("%w: it did not contain image %s", ErrNoArchive, Short(id))
		}
	}
	return err
}

// name gives an image that was loaded its names, and says which. One without a registry may
// be of an image that was built, or of Docker Hub's: it is found as either.
func (s *Store) name(ctx context.Context, i *saved) (runtime.Image, error) {
	var names []string
	for _, written := range i.names {
		name, err := runtime.ParseImageName(written)
		if err != nil {
			return runtime.Image{}, err
		}
		for _, full := range name.Names() {
			if err := s.cfg.Images.TagImage(ctx, i.ID, full); err != nil {
				return runtime.Image{}, err
			}
		}
		names = append(names, name.Full)
	}
	slices.Sort(names)
	names = slices.Compact(names)
	repo := ""
	if len(names) > 0 {
		repo = names[0]
	}
	if err := s.addDigests(ctx, i.ID, repo, i.digests); err != nil {
		return runtime.Image{}, err
	}
	loaded, err := s.cfg.Images.FindImage(ctx, i.ID)
	if names != nil { // of the archive, whatever it was called before
		loaded.Names = names
	}
	return loaded, err
}

// addDigests has an image found by digests that the runtime does not know of it.
func (s *Store) addDigests(ctx context.Context, id, name string, digests []string) error {
	for _, digest := range digests {
		if found, err := s.cfg.Images.FindImage(ctx, digest); err == nil && found.ID == id {
			continue
		}
		pinned := digest
		if parsed, err := runtime.ParseImageName(name + "@" + digest); err == nil {
			pinned = parsed.Full
		}
		if err := s.cfg.Images.TagImage(ctx, id, pinned); err != nil {
			return err
		}
	}
	return nil
}

// spool writes what comes to a file, uncompressed, and leaves room for as much again. n and
// digest are of what came; there is no digest if that did not come to its end.
func (s *Store) spool(f *os.File, r io.Reader) (n int64, digest string, err error) {
	hash := sha256.New()
	came := &countingReader{r: io.TeeReader(r, hash)}
	in, err := unpacked(came)
	if err == nil {
		err = s.write(f, in)
	}
	if _, full := errors.AsType[*SpaceError](err); full || came.err != nil {
		return came.n, "", cmp.Or(came.err, err)
	}
	if err != nil {
		err = fmt.Errorf("%w: it cannot be unpacked: %w", ErrNoArchive, err)
	}
	// What follows the compressed part belongs to the sum, too.
	if _, rest := io.Copy(io.Discard, io.LimitReader(came, archiveBytesMax)); rest != nil {
		return came.n, "", rest
	}
	return came.n, hex.EncodeToString(hash.Sum(nil)), err
}

func (s *Store) write(f *os.File, in io.Reader) error {
	for n := int64(0); ; {
		if err := s.room("the archive", uint64(n)+2*transfer.SpaceEvery, Reserve); err != nil {
			return err
		}
		part, err := io.CopyN(f, in, transfer.SpaceEvery)
		n += part
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case n > archiveBytesMax:
			return fmt.Errorf("it has more than %s", Bytes(archiveBytesMax))
		}
	}
}

// countingReader knows how much came, and what went wrong with it.
type countingReader struct {
	r   io.Reader
	n   int64
	err error
}

func (c *countingReader) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	c.n += int64(n)
	if err != nil && !errors.Is(err, io.EOF) {
		c.err = err
	}
	return n, err
}

// Resolve finds the ID that a name stands for: here, or else with most of the peers.
func (s *Store) Resolve(ctx context.Context, ref string) (string, error) {
	if i, err := s.cfg.Images.FindImage(ctx, ref); err == nil {
		return i.ID, nil
	}
	found := s.ask(ctx, ref)
	if len(found) == 0 {
		return "", ErrNobody
	}
	chosen, _ := choose(ref, found)
	return chosen[0].ID, nil
}

// Copy makes a node get an image of a name and an ID from whoever has it.
func (s *Store) Copy(ctx context.Context, node, ref, id string, say func(string)) error {
	if node != s.cfg.Self {
		for _, p := range s.cfg.Peers() {
			if p.Name == node {
				return s.order(ctx, p, request{Op: opGet, Ref: ref, ID: id}, say)
			}
		}
		return fmt.Errorf("%s cannot be reached, or does not use images", node)
	}
	if i, err := s.cfg.Images.FindImage(ctx, ref); err == nil && i.ID == id {
		return nil
	}
	t := s.Bring(ref, Wanted{ID: id})
	defer every(ctx, sayEvery, func() { say(t.Words()) })()
	_, err := t.Await(ctx)
	return err
}
