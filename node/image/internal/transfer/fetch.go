package transfer

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"os"
	"slices"
	"time"
)

const (
	// TriesMax is how many attempts in a row may fail without getting further.
	TriesMax = 6
	// SpaceEvery is how many bytes are written between two checks of the free space.
	SpaceEvery = 16 << 20

	retryPause = 300 * time.Millisecond // times the number of such attempts

	// A busy source is asked again this often, with pauses, before one that is farther away gets its turn.
	nearTriesMax = 30
	nearPause    = 2 * time.Second
)

// These errors say what Fetch does after an attempt. The Partial keeps its bytes in any case,
// since the next source compares them with its own.
var (
	errBusy  = errors.New("it is busy")
	ErrLied  = errors.New("the data that it sent does not match its own description") // the source is dropped
	errLocal = errors.New("this node cannot continue")                                // no other source can help
)

// Partial is the file that a stream is received into. It outlives the process, but it is
// never synced: a damaged one is noticed by its hash and received again.
type Partial struct {
	file       *os.File
	size       int64
	sum        hash.Hash // of the whole file
	untilCheck int64     // bytes until the next check of the free space
}

// Open opens or creates a Partial.
func Open(path string) (*Partial, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	p := &Partial{file: f, sum: sha256.New()}
	if p.size, err = io.Copy(p.sum, f); err != nil {
		f.Close()
		return nil, err
	}
	return p, nil
}

// Size is how many bytes the file has.
func (p *Partial) Size() int64 { return p.size }

// Contents returns a reader of the bytes received so far.
func (p *Partial) Contents() *io.SectionReader { return io.NewSectionReader(p.file, 0, p.size) }

// Reset empties the file.
func (p *Partial) Reset() error {
	p.sum.Reset()
	p.size = 0
	return p.file.Truncate(0)
}

// Close closes the file, which stays on disk.
func (p *Partial) Close() { p.file.Close() }

// A Source is a node that can send the stream.
type Source struct {
	Name string
	// Distance is equal for sources that are as near as each other.
	Distance int
	// Open asks for the stream from a position on. Reads from the answer must fail once ctx ends.
	Open func(ctx context.Context, from Position) (io.ReadCloser, error)
}

// Download describes what Fetch gets. All fields are required, and the functions
// are called on the goroutine of Fetch.
type Download struct {
	// Sources are asked in their order, the nearest first.
	Sources []*Source
	// A source that sends more than MaxSize is dropped.
	MaxSize int64
	// CheckSpace is called every SpaceEvery bytes. An error ends the download.
	CheckSpace func() error
	// Progress is called at the start of an attempt and after each Data frame.
	Progress func(source string)
	// Waiting is called for each Wait frame before the data.
	Waiting func(source, reason string)
	// Interrupted is called for an attempt that failed while there are sources left.
	Interrupted func(source string, err error, willRetry bool)
}

// Result tells what Fetch has received, also after an error.
type Result struct {
	Last    *Source  // the one asked last
	Senders []string // the sources that sent data, in order
	Bytes   int64    // of data, over all attempts
}

// Fetch receives the rest of the stream. It stays with a source while that makes progress, and
// otherwise asks the next. It returns nil when the file has the size and hash that the last source gave.
func (p *Partial) Fetch(ctx context.Context, d Download) (Result, error) { return retry(ctx, &d, p) }

// target is what a download is received into.
type target interface {
	Size() int64
	// receive is one attempt with one source.
	receive(ctx context.Context, d *Download, from *Source) (received int64, err error)
}

func retry(ctx context.Context, d *Download, p target) (r Result, err error) {
	sources, turn, furthest, nearTries := d.Sources, 0, p.Size(), 0
	for fruitless := 1; ; fruitless++ {
		r.Last = sources[turn%len(sources)]
		name := r.Last.Name
		received, err := p.receive(ctx, d, r.Last)
		if r.Bytes += received; received > 0 && !slices.Contains(r.Senders, name) {
			r.Senders = append(r.Senders, name)
		}
		switch {
		case err == nil:
			return r, nil
		case ctx.Err() != nil:
			return r, ctx.Err()
		case errors.Is(err, errLocal):
			return r, err
		case errors.Is(err, errBusy) && nearTries < nearTriesMax && sources[(turn+1)%len(sources)].Distance > r.Last.Distance:
			d.Waiting(name, "busy")
			turn = slices.IndexFunc(sources, func(s *Source) bool { return s.Distance == r.Last.Distance })
			nearTries, fruitless = nearTries+1, 0
			pause(ctx, nearPause)
			continue
		case errors.Is(err, ErrLied):
			turn = slices.Index(sources, r.Last) // where the next nearest will be
			if sources = Without(sources, r.Last); len(sources) == 0 {
				return r, fmt.Errorf("%s: %w", name, err)
			}
		}
		if p.Size() > furthest {
			furthest, fruitless = p.Size(), 0
		} else if !errors.Is(err, ErrLied) {
			turn++
		}
		d.Interrupted(name, err, fruitless < TriesMax)
		if fruitless == TriesMax {
			return r, fmt.Errorf("received only %d bytes; the last attempt was with %s: %w", p.Size(), name, err)
		}
		pause(ctx, time.Duration(fruitless)*retryPause)
	}
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// Without returns a copy of sources that lacks one.
func Without(sources []*Source, one *Source) []*Source {
	return slices.DeleteFunc(slices.Clone(sources), func(s *Source) bool { return s == one })
}

func (p *Partial) receive(ctx context.Context, d *Download, from *Source) (received int64, err error) {
	d.Progress(from.Name)
	in, err := openReader(ctx, func(ctx context.Context) (io.ReadCloser, error) {
		return from.Open(ctx, Position{Offset: p.size, SHA256: hexSum(p.sum)})
	})
	if err != nil {
		return 0, err
	}
	defer in.close()
	for began := false; ; {
		kind, payload, err := in.next()
		switch {
		case err != nil:
		case kind == FrameHead && !began: // with more than one, a source could start over forever
			began, err = true, p.begin(payload)
		case kind == FrameData && began:
			before := p.size
			err = p.write(d, payload)
			received += p.size - before
			d.Progress(from.Name)
		case kind == FrameHead || kind == FrameData:
			err = ErrLied
		case kind == FrameWait && received == 0:
			d.Waiting(from.Name, string(payload))
		case kind == FrameEnd:
			return received, p.finish(payload)
		}
		if err != nil {
			return received, err
		}
	}
}

// begin handles a Head frame.
func (p *Partial) begin(payload []byte) error {
	var h Head
	if err := json.Unmarshal(payload, &h); err != nil {
		return errors.Join(ErrLied, err)
	}
	switch h.Offset {
	case p.size:
		return nil
	case 0:
		return p.Reset()
	}
	return fmt.Errorf("%w: it continued at byte %d instead of %d", ErrLied, h.Offset, p.size)
}

// write handles a Data frame.
func (p *Partial) write(d *Download, data []byte) error {
	if p.size+int64(len(data)) > d.MaxSize {
		return fmt.Errorf("%w: it sent more than it announced", ErrLied)
	}
	if p.untilCheck -= int64(len(data)); p.untilCheck < 0 {
		p.untilCheck = SpaceEvery
		if err := d.CheckSpace(); err != nil {
			return fmt.Errorf("%w: %w", errLocal, err)
		}
	}
	n, err := p.file.WriteAt(data, p.size)
	p.sum.Write(data[:n])
	p.size += int64(n)
	if err != nil {
		return fmt.Errorf("%w: %w", errLocal, cmp.Or(d.CheckSpace(), err)) // if something else has filled the disk, that has the figures
	}
	return nil
}

// finish handles an End frame.
func (p *Partial) finish(payload []byte) error {
	e, err := decodeEnd(payload)
	if err == nil && (e.Size != p.size || e.SHA256 != hexSum(p.sum)) {
		err = fmt.Errorf("%w: the %d bytes that arrived have another digest than the %d that it sent", ErrLied, p.size, e.Size)
	}
	return err
}

// decodeEnd returns the error of an End, if it has one.
func decodeEnd(payload []byte) (e End, err error) {
	switch err := json.Unmarshal(payload, &e); {
	case err != nil:
		return e, errors.Join(ErrLied, err)
	case e.Busy:
		return e, errBusy
	case e.Error != "":
		return e, errors.New(e.Error)
	}
	return e, nil
}
