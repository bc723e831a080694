package target

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sync/atomic"
	"time"

	"holon/node/internal/lib/progress"
)

// A stream carries requests to a Target on another node, and their answers, in
// turn. docs/internals/formats.md has the bytes.
const streamVersion = 1

const (
	opPut = 1 + iota
	opCreate
	opRead
	opList
	opRemove
)

type requestHeader struct {
	Version, Op uint8
	NameLength  uint16
	Offset      int64
	Length      uint32 // of the data that follows the name, or of the data to read
}

type answerHeader struct {
	Status uint8
	Length uint32 // of the data, the listing or the error's text
}

type entryHeader struct {
	Dir        bool
	NameLength uint16
	Size       int64
	Time       int64 // Unix seconds
}

const (
	statusOK     = 0
	statusFailed = 1
	maxErrorText = 4096
)

// causes are the errors that keep their identity over a stream, by status.
var causes = []error{2: fs.ErrNotExist, 3: ErrShort, 4: ErrFull, 5: ErrRefused}

// A remoteError has the server's words.
type remoteError struct {
	text  string
	cause error
}

func (e remoteError) Error() string { return e.text }
func (e remoteError) Unwrap() error { return e.cause }

// Serve answers the requests on a stream from t, until the client closes it or
// ctx ends. It closes the stream.
func Serve(ctx context.Context, stream io.ReadWriteCloser, t Target) error {
	defer stream.Close()
	defer context.AfterFunc(ctx, func() { stream.Close() })()
	var buf bytes.Buffer
	for {
		var h requestHeader
		if err := binary.Read(stream, binary.BigEndian, &h); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if h.Version != streamVersion || h.Op < opPut || h.Op > opRemove || h.NameLength > maxName || h.Length > MaxFileSize {
			err := fmt.Errorf("%w: this node does not understand the request; run the same version of holon on both nodes", ErrRefused)
			return errors.Join(err, writeAnswer(stream, nil, err))
		}
		length := int64(h.NameLength)
		if h.Op == opPut || h.Op == opCreate {
			length += int64(h.Length)
		}
		buf.Reset()
		if _, err := io.CopyN(&buf, stream, length); err != nil { // memory is taken as the bytes arrive
			return err
		}
		name := string(buf.Next(int(h.NameLength)))
		body, err := perform(ctx, t, h, name, &buf)
		if err := writeAnswer(stream, body, err); err != nil {
			return err
		}
	}
}

// perform carries out one request. buf holds its data, and is reused for the answer.
func perform(ctx context.Context, t Target, h requestHeader, name string, buf *bytes.Buffer) ([]byte, error) {
	switch h.Op {
	case opPut:
		return nil, t.Put(ctx, name, buf.Bytes())
	case opCreate:
		return nil, t.Create(ctx, name, buf.Bytes())
	case opRemove:
		return nil, t.Remove(ctx, name)
	case opRead:
		buf.Grow(int(h.Length))
		body := buf.AvailableBuffer()[:h.Length]
		return body, t.ReadAt(ctx, name, body, h.Offset)
	}
	entries, err := t.List(ctx, name)
	for _, e := range entries {
		_ = binary.Write(buf, binary.BigEndian, entryHeader{e.Dir, uint16(len(e.Name)), e.Size, e.Time.Unix()}) // a Buffer never fails
		buf.WriteString(e.Name)
	}
	return buf.Bytes(), err
}

func writeAnswer(w io.Writer, body []byte, failure error) error {
	status := statusOK
	if failure != nil {
		status, body = statusFailed, []byte(failure.Error())
		body = body[:min(len(body), maxErrorText)]
		for i, cause := range causes {
			if cause != nil && errors.Is(failure, cause) {
				status = i
			}
		}
	}
	return writeFrame(w, answerHeader{uint8(status), uint32(len(body))}, "", body)
}

func writeFrame(w io.Writer, header any, name string, body []byte) error {
	head, err := binary.Append(nil, binary.BigEndian, header)
	if err == nil {
		_, err = w.Write(append(head, name...))
	}
	if err == nil && len(body) > 0 {
		_, err = w.Write(body)
	}
	return err
}

func streamConnector(u URL, dial Dial) connector {
	return func(ctx context.Context) (Target, error) {
		stream, err := dial(ctx, u.Node, u.Path)
		return streamClient{&countedStream{ReadWriteCloser: stream}}, err
	}
}

type streamClient struct{ stream io.ReadWriteCloser }

// Moved implements progress.Counter.
func (c streamClient) Moved() uint64 { return progress.Moved(c.stream) }

// countedStream writes in pieces, so that it can tell how far a large file has come.
type countedStream struct {
	io.ReadWriteCloser
	moved atomic.Uint64
}

const pieceBytes = 128 << 10

func (c *countedStream) Moved() uint64 { return c.moved.Load() }

func (c *countedStream) Read(p []byte) (int, error) {
	n, err := c.ReadWriteCloser.Read(p)
	c.moved.Add(uint64(n))
	return n, err
}

func (c *countedStream) Write(p []byte) (done int, err error) {
	for piece := range slices.Chunk(p, pieceBytes) {
		n, err := c.ReadWriteCloser.Write(piece)
		c.moved.Add(uint64(n))
		if done += n; err != nil {
			return done, err
		}
	}
	return done, nil
}

// ask sends a request, and returns the length of the answer, which is next on the stream.
func (c streamClient) ask(h requestHeader, name string, data []byte, maxAnswer int) (int, error) {
	h.Version, h.NameLength = streamVersion, uint16(len(name))
	if err := writeFrame(c.stream, h, name, data); err != nil {
		return 0, err
	}
	var a answerHeader
	if err := binary.Read(c.stream, binary.BigEndian, &a); err != nil {
		return 0, fmt.Errorf("the node did not answer: %w", err)
	}
	if a.Status != statusOK {
		maxAnswer = maxErrorText
	}
	if a.Length > uint32(maxAnswer) {
		return 0, errors.New("the node's answer is too long")
	}
	if a.Status == statusOK {
		return int(a.Length), nil
	}
	text := make([]byte, a.Length)
	if _, err := io.ReadFull(c.stream, text); err != nil {
		return 0, err
	}
	failure := remoteError{text: string(text)}
	if int(a.Status) < len(causes) {
		failure.cause = causes[a.Status]
	}
	return 0, failure
}

func (c streamClient) Put(_ context.Context, name string, data []byte) error {
	_, err := c.ask(requestHeader{Op: opPut, Length: uint32(len(data))}, name, data, 0)
	return err
}

func (c streamClient) Create(_ context.Context, name string, data []byte) error {
	_, err := c.ask(requestHeader{Op: opCreate, Length: uint32(len(data))}, name, data, 0)
	return err
}

func (c streamClient) Remove(_ context.Context, name string) error {
	_, err := c.ask(requestHeader{Op: opRemove}, name, nil, 0)
	return err
}

func (c streamClient) ReadAt(_ context.Context, name string, buf []byte, offset int64) error {
	n, err := c.ask(requestHeader{Op: opRead, Offset: offset, Length: uint32(len(buf))}, name, nil, len(buf))
	if err != nil {
		return err
	}
	if n != len(buf) {
		return errors.New("the node's answer is too short")
	}
	_, err = io.ReadFull(c.stream, buf)
	return err
}

func (c streamClient) List(_ context.Context, dir string) ([]Entry, error) {
	n, err := c.ask(requestHeader{Op: opList}, dir, nil, maxListing)
	if err != nil {
		return nil, err
	}
	var body bytes.Buffer
	if _, err := io.CopyN(&body, c.stream, int64(n)); err != nil {
		return nil, err
	}
	var entries []Entry
	for body.Len() > 0 {
		var h entryHeader
		if binary.Read(&body, binary.BigEndian, &h) != nil || int(h.NameLength) > body.Len() || len(entries) == maxEntries {
			return nil, errors.New("the node's listing is malformed")
		}
		entries = append(entries, Entry{Name: string(body.Next(int(h.NameLength))), Dir: h.Dir, Size: h.Size, Time: time.Unix(h.Time, 0)})
	}
	return entries, nil
}

func (c streamClient) Close() error { return c.stream.Close() }
