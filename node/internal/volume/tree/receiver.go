package tree

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math"
	"time"
)

const (
	// busyEvery is how often the sender hears from a receiver that is working on an answer.
	busyEvery = time.Second
	// busyMax is how long a sync counts as work. After that the receiver is silent, so that a dead disk shows as a stall.
	busyMax = 10 * time.Minute
	// drainMax bounds the bytes that are skipped after a failure. It exceeds what a stream can have under way.
	drainMax = 64 << 20
)

var errDiffers = errors.New("the copy differs from the original")

// Receive lets the Sender at the other end of a stream change dir, which nothing else may use meanwhile.
// It returns nil only after a Finish, when dir is complete and on disk. After an error, dir keeps what has arrived.
// Whatever the stream says, nothing outside dir is read or written.
//
// The caller must break the stream when the context ends, and close it after Receive has returned.
func Receive(ctx context.Context, stream io.ReadWriter, dir string) error {
	r := &receiver{dir: dir, in: newFrameReader(stream), out: frameWriter{to: stream}, spoke: time.Now()}
	err := r.run(ctx)
	if err != nil && !r.over {
		r.giveUp(err)
	}
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	return nil
}

type receiver struct {
	dir   string
	in    *frameReader
	out   frameWriter
	spoke time.Time
	over  bool // the sender has been told all that it waits for

	w     *Writer
	file  *file // being edited
	entry *Entry
}

// giveUp reports an error, and reads on until the sender has seen it. Closing the stream sooner could lose the report.
func (r *receiver) giveUp(err error) {
	if r.out.send(kindFailed, appendFailure(nil, err)) != nil || errors.As(err, new(failure)) {
		return
	}
	for skipped := 0; skipped < drainMax; {
		f, err := r.in.next()
		if err != nil || f.kind == kindFailed {
			return
		}
		skipped += headerSize + len(f.body)
	}
}

func (r *receiver) read(ctx context.Context) (frame, error) {
	f, err := r.in.next()
	if err != nil {
		return f, fmt.Errorf("read from the source: %w", err)
	} else if f.kind == kindFailed {
		return f, f.failure("source")
	}
	return f, context.Cause(ctx)
}

func (r *receiver) run(ctx context.Context) error {
	f, err := r.read(ctx)
	if err != nil {
		return err
	}
	hello := fields{rest: f.body}
	if version := hello.number(math.MaxUint64); f.kind != kindHello || version != wireVersion {
		return errors.New("the source sends files in a format that this node does not know; update this node")
	}
	seed := hello.number(math.MaxUint64)
	if err := hello.end(); err != nil {
		return err
	}
	if r.w, err = NewWriter(r.dir); err != nil {
		return err
	}
	defer r.release()
	err = r.list(ctx, newHasher(seed))
	for err == nil && !r.over {
		if f, err = r.read(ctx); err == nil {
			err = r.handle(ctx, f)
		}
	}
	return err
}

func (r *receiver) release() {
	if r.file != nil {
		r.file.Close()
	}
	r.w.Abort()
}

func (r *receiver) handle(ctx context.Context, f frame) error {
	body := fields{rest: f.body}
	if r.file != nil && (f.kind == kindData || f.kind == kindHole) {
		return writeError(r.entry.Path, r.pieces(f.kind, &body))
	}
	if edited := r.file; edited != nil {
		r.file = nil
		if err := r.w.closeFile(edited, r.entry, false); err != nil {
			return writeError(r.entry.Path, err)
		}
	}
	switch f.kind {
	case kindEntry:
		return r.add(&body)
	case kindRemove:
		path := body.text(pathMax)
		if err := body.end(); err != nil {
			return err
		}
		return writeError(path, r.w.remove(path))
	case kindMove:
		from, to := body.text(pathMax), body.text(pathMax)
		if err := body.end(); err != nil {
			return err
		}
		return writeError(to, r.w.move(from, to))
	case kindSync:
		if err := r.sync(); err != nil {
			return err
		}
		return r.out.send(kindDone)
	case kindFinish:
		return r.finish(ctx, f.body)
	}
	return f.unexpected()
}

func (r *receiver) add(body *fields) (err error) {
	if r.entry, err = body.entry(); err != nil {
		return err
	}
	if !isFile(r.entry) {
		return r.w.Add(r.entry, nil)
	}
	r.file, err = r.w.edit(r.entry)
	return writeError(r.entry.Path, err)
}

func (r *receiver) pieces(k kind, body *fields) error {
	offset := body.offset()
	if k == kindData {
		if body.bad || int64(len(body.rest)) > r.file.size-offset {
			return errMalformed
		}
		return r.file.put(offset, body.rest)
	}
	length := int64(body.number(chunkSize))
	if body.end() != nil || length > r.file.size-offset {
		return errMalformed
	}
	return r.file.punch(offset, length)
}

// busy tells the sender, now and then, that its answer is being worked on.
func (r *receiver) busy() error {
	if time.Since(r.spoke) < busyEvery {
		return nil
	}
	r.spoke = time.Now()
	return r.out.send(kindBusy)
}

func (r *receiver) sync() error {
	synced := make(chan error, 1)
	go func() { synced <- r.w.flush() }()
	tick := time.NewTicker(busyEvery)
	defer tick.Stop()
	for range busyMax / busyEvery {
		select {
		case err := <-synced:
			return err
		case <-tick.C:
			_ = r.out.send(kindBusy) // the answer fails likewise
		}
	}
	return <-synced
}

func (r *receiver) walk(ctx context.Context, visit func(*Entry, Opener) error) error {
	w := newWalker(r.w.sys)
	w.settled = -1
	return w.walk(ctx, r.dir, func(e *Entry, open Opener) error {
		if err := r.busy(); err != nil {
			return err
		}
		return visit(e, open)
	})
}

// list sends what the directory holds. With a hasher, it reads every file: after a crash, a size or a time proves nothing.
func (r *receiver) list(ctx context.Context, h *hasher) error {
	var body []byte
	err := r.walk(ctx, func(e *Entry, open Opener) error {
		body = appendEntry(body[:0], e)
		if err := r.out.put(kindEntry, body); err != nil || h == nil || !isFile(e) || e.Size == 0 {
			return err
		}
		return r.listSums(ctx, h, e, open)
	})
	if err != nil {
		return err
	}
	return r.out.send(kindDone)
}

func (r *receiver) listSums(ctx context.Context, h *hasher, e *Entry, open Opener) error {
	f, err := open()
	if err != nil {
		return err
	}
	defer f.Close()
	var body []byte
	for offset := int64(0); ; offset += chunkSize {
		if offset, err = nextChunk(f, e, offset); err != nil || offset == noOffset {
			return err
		}
		_, s, err := h.read(f, e, offset)
		if err != nil {
			return err
		}
		body = appendSums(body[:0], offset, &s)
		if err := cmp.Or(r.out.put(kindSums, body), r.busy(), context.Cause(ctx)); err != nil {
			return err
		}
	}
}

func (r *receiver) finish(ctx context.Context, want []byte) error {
	if err := r.sync(); err != nil {
		return err
	}
	tree := sha256.New()
	var identity []byte
	err := r.walk(ctx, func(e *Entry, _ Opener) error {
		identity = appendIdentity(identity[:0], e)
		tree.Write(identity)
		return nil
	})
	if err != nil {
		return err
	}
	if bytes.Equal(tree.Sum(nil), want) {
		r.over = true
		return r.out.send(kindDone)
	}
	if err := r.list(ctx, nil); err != nil {
		return err
	}
	r.over = true
	return errDiffers
}
