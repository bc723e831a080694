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

// fetch gets an image from the nearest holder, by layer if that can send it so. Older nodes send the whole archive.
func (s *Store) fetch(ctx context.Context, t *Transfer, holders []holder, r *Result) (err error) {
	if err := os.MkdirAll(s.cfg.Dir, 0o700); err != nil {
		return err
	}
	holders = nearestFirst(holders, s.zone(), t.id+s.cfg.Self)
	layered, old := partition(holders, func(h holder) bool { return h.Layered })
	nearer, rest := partition(old, func(h holder) bool { return len(layered) == 0 || h.distance < layered[0].distance })
	if len(nearer) > 0 {
		if err = s.fetchArchive(ctx, t, nearer, r); err == nil || isLocal(ctx, err) || len(layered) == 0 {
			return err
		}
	}
	if err = s.fetchLayers(ctx, t, layered, r); errors.Is(err, errNotByLayer) {
		s.cfg.Log.Warn("fetching a whole image, since its layers did not fit together", "image", t.ref, "error", err)
		rest = holders
	}
	if err == nil || isLocal(ctx, err) || len(rest) == 0 {
		return err
	}
	return s.fetchArchive(ctx, t, rest, r)
}

// isLocal reports whether a failure is of this node, so that no other holder can help.
func isLocal(ctx context.Context, err error) bool {
	_, full := errors.AsType[*SpaceError](err)
	kind := runtime.KindOf(err)
	return full || ctx.Err() != nil || kind == runtime.Unavailable || kind == runtime.OutOfMemory
}

// add counts what a download has received.
func (r *Result) add(got transfer.Result) {
	r.Bytes += got.Bytes
	r.From = append(r.From, slices.DeleteFunc(got.Senders, func(name string) bool { return slices.Contains(r.From, name) })...)
}

// fetchArchive gets the archive from one holder after the other until one is whole and
// holds the image. A holder whose archive is not what was asked for is left out.
func (s *Store) fetchArchive(ctx context.Context, t *Transfer, holders []holder, r *Result) (err error) {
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
	d := s.download(t, holders, file.Size, func() int64 { return holders[0].Size }, func(from transfer.Position) request {
		return request{Op: opRead, ID: t.id, Offset: from.Offset, Prefix: from.SHA256}
	})
	defer s.release(t)
	if err := d.CheckSpace(); err != nil {
		return err
	}
	for {
		got, err := file.Fetch(ctx, d)
		r.add(got)
		if err != nil {
			return err
		}
		t.say("unpacking %s, %s", t.ref, Bytes(file.Size()))
		if err = s.unpack(ctx, file.Contents(), t.id); err == nil {
			return nil
		}
		if isLocal(ctx, err) {
			return err
		}
		s.cfg.Log.Warn("a node sent an invalid image", "image", t.ref, "id", t.id, "from", got.Last.Name, "error", err)
		d.Sources = transfer.Without(d.Sources, got.Last)
		if err2 := file.Reset(); err2 != nil || len(d.Sources) == 0 {
			return errors.Join(fmt.Errorf("%s did not send image %s: %w", got.Last.Name, Short(t.id), err), err2)
		}
	}
}

// download describes how t gets from its holders into files, which have so many bytes of their final size.
func (s *Store) download(t *Transfer, holders []holder, have, size func() int64, ask func(transfer.Position) request) transfer.Download {
	reserve := uint64(Reserve)
	if t.wanted.Keep {
		reserve = KeepReserve
	}
	d := transfer.Download{
		MaxSize: min(2*holders[0].Size+archiveSlack, archiveBytesMax),
		// The image needs its size twice: for the files, and for what the runtime unpacks.
		CheckSpace: func() error { return s.promise(t, t.ref, uint64(max(2*size()-have(), 0)), reserve) },
		Progress: func(source string) {
			step := max(size()/progressSteps, 1)
			t.say("getting %s from %s, %s of %s", t.ref, source, Bytes(have()/step*step), Bytes(size()))
		},
		Waiting: func(source, reason string) { t.say("getting %s from %s, which is %.100s", t.ref, source, reason) },
		Interrupted: func(source string, err error, willRetry bool) {
			s.cfg.Log.Info("an image transfer was interrupted", "image", t.ref, "from", source, "bytes", have(), "error", err)
			if willRetry {
				t.say("getting %s, %s of %s: %s: %v; trying again", t.ref, Bytes(have()), Bytes(size()), source, err)
			}
		},
	}
	for _, h := range holders {
		open := func(ctx context.Context, from transfer.Position) (io.ReadCloser, error) {
			return s.dial(ctx, h.peer.ID, ask(from))
		}
		d.Sources = append(d.Sources, &transfer.Source{Name: h.peer.Name, Distance: h.distance, Open: open})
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
