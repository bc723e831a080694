package image

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"holon/node/image/internal/transfer"
	"holon/runtime"
)

const (
	// archiveSlack is what an archive may have beyond the unpacked size: headers.
	archiveSlack = 64 << 20
	// progressSteps is how often the progress of a transfer changes. Pods' statuses repeat it,
	// and each change of a status goes to every node.
	progressSteps = 20
)

// fetchAny gets the archive from one holder after the other until one is whole and
// holds the image. A holder whose archive is not what was asked for is left out.
func (s *Store) fetchAny(ctx context.Context, t *Transfer, holders []holder, r *Result) (err error) {
	if err := os.MkdirAll(s.cfg.Dir, 0o700); err != nil {
		return err
	}
	path := s.partialPath(t.id)
	file, err := transfer.Open(path)
	if err != nil {
		return err
	}
	defer func() {
		file.Close()
		if _, full := errors.AsType[*SpaceError](err); full || err == nil { // otherwise the next try resumes it
			err = errors.Join(err, os.Remove(path))
		}
	}()
	d := s.download(t, holders, file)
	defer s.release(t)
	if err := d.CheckSpace(); err != nil {
		return err
	}
	for {
		got, err := file.Fetch(ctx, d)
		r.Bytes += got.Bytes
		r.From = append(r.From, slices.DeleteFunc(got.Senders, func(name string) bool { return slices.Contains(r.From, name) })...)
		if err != nil {
			return err
		}
		t.say("unpacking %s, %s", t.ref, Bytes(file.Size()))
		if err = s.unpack(ctx, file.Contents(), t.id); err == nil {
			return nil
		}
		if kind := runtime.KindOf(err); ctx.Err() != nil || kind == runtime.Unavailable || kind == runtime.OutOfMemory {
			return err
		}
		s.cfg.Log.Warn("a node sent an invalid image", "image", t.ref, "id", t.id, "from", got.Last.Name, "error", err)
		d.Sources = transfer.Without(d.Sources, got.Last)
		if err2 := file.Reset(); err2 != nil || len(d.Sources) == 0 {
			return errors.Join(fmt.Errorf("%s did not send image %s: %w", got.Last.Name, Short(t.id), err), err2)
		}
	}
}

// download describes how the archive of t gets from its holders into file.
func (s *Store) download(t *Transfer, holders []holder, file *transfer.Partial) transfer.Download {
	size, reserve := holders[0].Size, uint64(Reserve)
	if t.wanted.Keep {
		reserve = KeepReserve
	}
	d := transfer.Download{
		First: len(s.cfg.Self) + int(t.id[0]), // so that nodes that want one image do not all ask the same holder
		Size:  size, MaxSize: min(2*size+archiveSlack, archiveBytesMax),
		// The image needs its size twice: for the archive, and for what the runtime unpacks.
		CheckSpace: func() error { return s.promise(t, t.ref, uint64(max(2*size-file.Size(), 0)), reserve) },
		Progress: func(source string) {
			step := max(size/progressSteps, 1)
			t.say("getting %s from %s, %s of %s", t.ref, source, Bytes(file.Size()/step*step), Bytes(size))
		},
		Waiting: func(source, reason string) { t.say("getting %s from %s, which is %.100s", t.ref, source, reason) },
		Interrupted: func(source string, err error, willRetry bool) {
			s.cfg.Log.Info("an image transfer was interrupted", "image", t.ref, "from", source, "bytes", file.Size(), "error", err)
			if willRetry {
				t.say("getting %s, %s of %s: %s: %v; trying again", t.ref, Bytes(file.Size()), Bytes(size), source, err)
			}
		},
	}
	for _, h := range holders {
		open := func(ctx context.Context, from transfer.Position) (io.ReadCloser, error) {
			return s.dial(ctx, h.peer.ID, request{Op: opRead, ID: t.id, Offset: from.Offset, Prefix: from.SHA256})
		}
		d.Sources = append(d.Sources, &transfer.Source{Name: h.peer.Name, Open: open})
	}
	return d
}

// unpack loads an archive and makes sure that it held what was wanted. What else it
// held, and was not here before, goes again.
func (s *Store) unpack(ctx context.Context, archive io.ReadSeeker, id string) error {
	before, err := s.cfg.Images.Images(ctx)
	if err != nil {
		return err
	}
	if err := checkNames(archive); err != nil {
		return err
	}
	if _, err := archive.Seek(0, io.SeekStart); err != nil {
		return err
	}
	loaded, err := s.cfg.Images.LoadImages(ctx, archive)
	if err != nil {
		return err
	}
	has := func(list []runtime.Image, id string) bool {
		return slices.ContainsFunc(list, func(i runtime.Image) bool { return i.ID == id })
	}
	for _, i := range loaded {
		if i.ID != id && !has(before, i.ID) {
			err = errors.Join(err, s.cfg.Images.RemoveImage(ctx, i.ID))
		}
	}
	if !has(loaded, id) {
		return errors.Join(fmt.Errorf("the archive contains %d images, but not this one", len(loaded)), err)
	}
	return err
}
