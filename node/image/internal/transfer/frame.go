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
	"sync"
	"time"

	"holon/p2p"
)

// The types of frames.
const (
	FrameHead byte = iota + 1 // a Head, as JSON
	FrameData                 // the next bytes
	FrameWait                 // a text that says why no data has come yet
	FrameEnd                  // an End, as JSON
)

const (
	// FrameMax bounds the payload of a frame, in bytes.
	FrameMax = 64 << 10
	// StallTimeout is how long a reader waits for the next frame.
	StallTimeout = 30 * time.Second
	// WaitEvery is how often a sender that has no data yet should send a Wait frame.
	WaitEvery = 5 * time.Second
)

// ErrStalled means that no frame came for StallTimeout.
var ErrStalled = fmt.Errorf("no data received for %v", StallTimeout)

// Position is how much of the stream a receiver has.
type Position struct {
	Offset int64
	SHA256 string // of the first Offset bytes, in hex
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
	mu sync.Mutex
	w  io.Writer
}

// NewWriter returns a Writer that writes to w.
func NewWriter(w io.Writer) *Writer { return &Writer{w: w} }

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
	w.mu.Lock()
	defer w.mu.Unlock()
	return p2p.WritePart(w.w, kind, payload)
}

func (w *Writer) writeJSON(kind byte, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return w.write(kind, text)
}

// reader reads the frames of one answer, and gives up after StallTimeout without one.
type reader struct {
	ctx     context.Context
	cancel  context.CancelCauseFunc
	stalled *time.Timer
	stream  io.Closer
	in      *bufio.Reader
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
	r.stream, r.in, r.buf = stream, bufio.NewReaderSize(stream, FrameMax), make([]byte, FrameMax)
	return r, nil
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
