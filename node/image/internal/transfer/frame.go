// Package transfer sends a large stream of bytes from one node to another, and resumes
// it after a broken connection or a crash. It does not know what the bytes are.
//
// The receiver writes to a file, a Partial. Each request says how much it has and the
// SHA-256 of that, a Position. The sender produces its bytes again and skips that many.
// If they have the same hash it continues there, and otherwise it starts from the
// beginning. So a transfer can change its source halfway, even if two sources produce
// different bytes. At the end the size and hash of the whole are compared.
//
// The request belongs to the caller's protocol. The answer is a sequence of frames, each
// a part as in p2p.WritePart:
//
//	Head Data... End
//
// Several files whose hashes the receiver knows, Blobs, come in one answer. That is a zstd stream of frames, flushed after each:
//
//	(Blob Data...)... End
//
// Wait frames may come at any point before End, and an End with an error may come
// without a Head. A reader skips frames of a type that it does not know.
package transfer

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/klauspost/compress/zstd"

	"holon/p2p"
)

// The types of frames.
const (
	FrameHead byte = iota + 1 // a Head, as JSON
	FrameData                 // the next bytes
	FrameWait                 // a text that says why no data has come yet
	FrameEnd                  // an End, as JSON
	FrameBlob                 // a BlobHead, as JSON
)

const (
	// FrameMax bounds the payload of a frame, in bytes.
	FrameMax = 64 << 10
	// StallTimeout is how long a reader waits for the next byte.
	StallTimeout = 30 * time.Second
	// WaitEvery is how often a sender that has no data yet should send a Wait frame.
	WaitEvery = 5 * time.Second
	// window is how far back compression looks, which each side keeps in memory.
	window = 4 << 20
)

// ErrStalled means that nothing came for StallTimeout.
var ErrStalled = fmt.Errorf("no data received for %v", StallTimeout)

// Position is how much of the stream a receiver has.
type Position struct {
	Offset  int64
	SHA256  string  // of the first Offset bytes, in hex
	Offsets []int64 // for Blobs, in place of the other fields
}

// Head says where the data starts: at the receiver's offset, or at 0 if it has other bytes.
type Head struct {
	Offset int64 `json:"offset"`
}

// End is the last frame. It has the size and hash of the whole stream, or an error.
type End struct {
	Size   int64  `json:"size,omitempty"`
	SHA256 string `json:"sha256,omitempty"`
	Error  string `json:"error,omitempty"`
	// Busy tells the receiver to try again later, or to try another source.
	Busy bool `json:"busy,omitempty"`
}

// Writer writes frames. It is safe for concurrent use.
type Writer struct {
	turn  chan struct{} // a lock that may be held for long
	w     io.Writer
	flush func() error // nil: w needs none
}

// NewWriter returns a Writer that writes to w.
func NewWriter(w io.Writer) *Writer { return &Writer{turn: make(chan struct{}, 1), w: w} }

// NewCompressingWriter returns the Writer for an answer with Blobs.
func NewCompressingWriter(w io.Writer) *Writer {
	z, _ := zstd.NewWriter(w, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(window), zstd.WithEncoderCRC(false)) // the options are valid
	return &Writer{turn: make(chan struct{}, 1), w: z, flush: z.Flush}
}

// Head writes a Head frame.
func (w *Writer) Head(h Head) error { return w.writeJSON(FrameHead, h) }

// Data writes p as Data frames.
func (w *Writer) Data(p []byte) error {
	for len(p) > 0 {
		n := min(len(p), FrameMax)
		if err := w.write(FrameData, p[:n]); err != nil {
			return err
		}
		p = p[n:]
	}
	return nil
}

// Wait writes a Wait frame. It returns no error, because the next frame reports a broken stream.
func (w *Writer) Wait(reason string) { _ = w.write(FrameWait, []byte(reason)) }

// End writes the last frame.
func (w *Writer) End(e End) error { return w.writeJSON(FrameEnd, e) }

func (w *Writer) write(kind byte, payload []byte) error {
	w.turn <- struct{}{}
	defer func() { <-w.turn }()
	if err := p2p.WritePart(w.w, kind, payload); err != nil || w.flush == nil {
		return err
	}
	return w.flush()
}

func (w *Writer) writeJSON(kind byte, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return w.write(kind, text)
}

// reader reads the frames of one answer, and gives up after StallTimeout without a byte.
type reader struct {
	ctx     context.Context
	cancel  context.CancelCauseFunc
	stalled *time.Timer
	stream  io.ReadCloser
	count   int64 // bytes read from stream
	in      io.Reader
	buf     []byte
}

// openReader calls open, which sends a request and returns the answer. Reads from that must fail once its ctx ends.
func openReader(ctx context.Context, open func(context.Context) (io.ReadCloser, error)) (*reader, error) {
	r := &reader{}
	r.ctx, r.cancel = context.WithCancelCause(ctx)
	r.stalled = time.AfterFunc(StallTimeout, func() { r.cancel(ErrStalled) })
	stream, err := open(r.ctx)
	if err != nil {
		r.close()
		return nil, err
	}
	r.stream, r.in, r.buf = stream, bufio.NewReaderSize(r, FrameMax), make([]byte, FrameMax)
	return r, nil
}

// Read reads from the stream. Any byte is progress, since a whole frame can take longer than StallTimeout on a thin link.
func (r *reader) Read(p []byte) (int, error) {
	n, err := r.stream.Read(p)
	r.count += int64(n)
	r.stalled.Reset(StallTimeout)
	return n, err
}

// decompress is for the answer of a compressing Writer.
func (r *reader) decompress() (err error) {
	// With more concurrency it would start goroutines.
	r.in, err = zstd.NewReader(r.in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(window))
	return err
}

// next returns the next frame. Its payload is valid until the next call.
func (r *reader) next() (kind byte, payload []byte, err error) {
	r.stalled.Reset(StallTimeout)
	if kind, payload, err = p2p.ReadPart(r.in, FrameMax, r.buf); err != nil {
		err = errors.Join(err, context.Cause(r.ctx))
	}
	return kind, payload, err
}

func (r *reader) close() {
	if r.stream != nil {
		r.stream.Close()
	}
	r.stalled.Stop()
	r.cancel(nil)
}

// Await follows a long operation on a peer, whose answer has only Wait frames and an End.
// It passes the text of each Wait frame to progress, and returns the End's error.
func Await(ctx context.Context, peer string, open func(context.Context) (io.ReadCloser, error), progress func(string)) error {
	in, err := openReader(ctx, open)
	if err != nil {
		return fmt.Errorf("%s cannot be reached: %w", peer, err)
	}
	defer in.close()
	for {
		kind, payload, err := in.next()
		if err != nil {
			return fmt.Errorf("lost the connection to %s: %w", peer, err)
		}
		switch kind {
		case FrameWait:
			progress(string(payload))
		case FrameEnd:
			var e End
			if err := json.Unmarshal(payload, &e); err != nil || e.Error == "" {
				return err
			}
			return errors.New(e.Error)
		}
	}
}
