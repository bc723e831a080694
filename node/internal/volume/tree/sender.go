package tree

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"time"
)

// Progress counts the bytes of regular files in one pass.
type Progress struct {
	Bytes int64 // gone through, including holes and files that did not have to be read
	Sent  int64 // that differed
}

// A Sender makes the directory at the other end of a stream, where Receive runs, equal to one here.
//
// It first asks what the target has, so it resumes whatever an earlier one left. After that it keeps track itself,
// reads only the files that can have changed, and sends only the pieces that have.
//
// A context cannot interrupt a stream, so the caller must break the stream when the context ends. After an
// error, the Sender and its stream are of no further use. It is not safe for concurrent use.
type Sender struct {
	Part Part // of the directory that is sent; set it before the first pass

	dir, scratch string
	in           *frameReader
	out          frameWriter
	hasher       *hasher
	settled      time.Duration
	target       *manifest // nil until the first pass
	err          error
}

// NewSender returns a Sender of dir. It keeps two lists in scratchDir, each of about
// 100 bytes a file and a thousandth of the data. The caller must call Close.
func NewSender(stream io.ReadWriter, dir, scratchDir string) *Sender {
	return &Sender{
		dir: dir, scratch: scratchDir, in: newFrameReader(stream), out: frameWriter{to: stream},
		hasher: newHasher(uint64(rand.Int64())), settled: settleTime,
	}
}

// Pass copies the directory while it may be changing, and returns once the target has that on disk.
// It calls report, if that is not nil, whenever either side gets on, even if the numbers stay the same.
func (s *Sender) Pass(ctx context.Context, report func(Progress)) (Progress, error) {
	return s.run(ctx, report, false)
}

// Finish is the last pass, for when nothing changes the directory any more. It returns once the target has
// synced its copy, walked it, and found the same names, sizes, links and attributes. Receive then returns, too.
func (s *Sender) Finish(ctx context.Context, report func(Progress)) (Progress, error) {
	return s.run(ctx, report, true)
}

// Close releases the Sender, but does not close its stream.
func (s *Sender) Close() {
	s.target.close()
	s.target, s.err = nil, fs.ErrClosed
}

func (s *Sender) run(ctx context.Context, report func(Progress), last bool) (Progress, error) {
	if s.err != nil {
		return Progress{}, s.err
	}
	if report == nil {
		report = func(Progress) {}
	}
	p := &pass{out: &s.out, hasher: s.hasher, report: report, tree: sha256.New()}
	if s.target == nil {
		s.err = s.learnTarget(ctx, p)
	}
	if s.err == nil {
		s.err = s.pass(ctx, p, last)
	}
	if s.err != nil {
		s.err = cmp.Or(context.Cause(ctx), s.err)
		return p.progress, s.err
	}
	if last {
		s.Close()
	}
	return p.progress, nil
}

// read returns the next frame from the target, and turns a failure into an error.
func (s *Sender) read() (frame, error) {
	f, err := s.in.next()
	if err != nil {
		return f, fmt.Errorf("read from the target: %w", err)
	} else if f.kind == kindFailed {
		return f, f.failure("target")
	}
	return f, nil
}

// await is read for as long as the target is busy.
func (s *Sender) await(ctx context.Context, p *pass) (frame, error) {
	for {
		f, err := s.read()
		if errors.As(err, new(failure)) {
			s.giveUp(err)
		}
		if err = cmp.Or(err, context.Cause(ctx)); err != nil {
			return f, err
		}
		if p.report(p.progress); f.kind != kindBusy {
			return f, nil
		}
	}
}

// giveUp lets Receive return. If the stream is broken, it does so anyway.
func (s *Sender) giveUp(err error) { _ = s.out.send(kindFailed, appendFailure(nil, err)) }

func (s *Sender) learnTarget(ctx context.Context, p *pass) (err error) {
	if s.target, err = newManifest(s.scratch); err != nil {
		return err
	}
	if err := s.out.send(kindHello, appendNumbers(nil, wireVersion, s.hasher.seed)); err != nil {
		return err
	}
	l := targetListing{into: s.target}
	for {
		f, err := s.await(ctx, p)
		if err != nil {
			return err
		} else if f.kind == kindDone {
			return s.target.complete()
		} else if err := l.add(f); err != nil {
			return fmt.Errorf("the target's list of files: %w", err)
		}
	}
}

// A targetListing checks that what the target says it has is in the order that a pass relies on.
type targetListing struct {
	into   *manifest
	entry  *Entry
	offset int64 // the least for the entry's next chunk
}

func (l *targetListing) add(f frame) error {
	switch {
	case f.kind == kindEntry:
		e, err := (&fields{rest: f.body}).entry()
		if err != nil {
			return err
		} else if l.entry != nil && comparePaths(l.entry.Path, e.Path) >= 0 {
			return errMalformed
		}
		l.entry, l.offset = e, 0
		return l.into.add(e, stamp{})
	case f.kind == kindSums && l.entry != nil:
		offset, s, err := decodeSums(f.body)
		if err != nil || offset < l.offset || offset >= l.entry.Size {
			return errMalformed
		}
		l.offset = offset + chunkSize
		return l.into.addSums(offset, &s)
	}
	return f.unexpected()
}

func (s *Sender) pass(ctx context.Context, p *pass, last bool) (err error) {
	if p.next, err = newManifest(s.scratch); err != nil {
		return err
	}
	p.last, s.target = s.target, p.next
	defer p.last.close()
	f, err := s.sendAndListen(ctx, func(ctx context.Context) error { return s.sendChanges(ctx, p, last) })
	if err == nil && f.kind == kindBusy {
		f, err = s.await(ctx, p)
	}
	switch {
	case err != nil || f.kind == kindDone:
		return err
	case last && f.kind == kindEntry:
		return s.explain(ctx, p, f)
	}
	return f.unexpected()
}

// sendAndListen runs send, and returns the target's first answer. A failure there ends send early.
func (s *Sender) sendAndListen(ctx context.Context, send func(context.Context) error) (answer frame, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	heard := make(chan error, 1)
	go func() {
		var err error
		if answer, err = s.read(); err != nil {
			cancel(err)
		}
		heard <- err
	}()
	if err = send(ctx); err != nil {
		s.giveUp(err)
	}
	theirs := <-heard
	failed := errors.As(theirs, new(failure))
	if err == nil && failed {
		s.giveUp(theirs)
	}
	if err == nil || failed && s.out.err != nil {
		return answer, theirs
	}
	return answer, err
}

func (s *Sender) sendChanges(ctx context.Context, p *pass, last bool) error {
	sys := newSystem()
	defer sys.close()
	w := newWalker(sys)
	w.part = s.Part
	if w.settled = s.settled; last {
		w.settled = -1 // making a file Stable waits for the disk, and no later pass would gain from it
	}
	if err := p.run(ctx, w, s.dir); err != nil {
		return err
	}
	if last {
		return s.out.send(kindFinish, p.tree.Sum(nil))
	}
	return s.out.send(kindSync)
}

// explain reads the listing of a copy that has another hash, and names the first file that differs.
func (s *Sender) explain(ctx context.Context, p *pass, f frame) error {
	want, err := s.target.open(0)
	path := ""
	for ; err == nil && f.kind == kindEntry; f, err = s.await(ctx, p) {
		got, err := (&fields{rest: f.body}).entry()
		switch {
		case err != nil:
			return err
		case path != "":
		case want.entry == nil || comparePaths(got.Path, want.entry.Path) < 0:
			path = got.Path
		case !bytes.Equal(appendIdentity(nil, got), appendIdentity(nil, want.entry)):
			path = want.entry.Path
		default:
			if err := want.nextEntry(); err != nil {
				return err
			}
		}
	}
	if err != nil {
		return err
	}
	if path == "" && want.entry != nil {
		path = want.entry.Path
	}
	return fmt.Errorf("%w, first at %q; another program has changed the copy, or its file system cannot keep all attributes", errDiffers, path)
}
