package tree

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"slices"
	"time"
)

// The passes are a stream of frames. A frame is a kind, the length of its body, the body, and a CRC-32C of
// all that. The two numbers take four bytes each, little-endian. Numbers in a body are varints.
type kind byte

const (
	// From the sender.
	kindHello  kind = 1 // version, seed; answered with a listing: entries, each with its sums, and kindDone
	kindRemove kind = 2 // path of a file or an empty directory
	kindMove   kind = 3 // path, new path; one of them is in the top directory
	kindData   kind = 4 // offset, bytes; for the regular file of the last entry
	kindHole   kind = 5 // offset, length; likewise
	kindSync   kind = 6 // answered with kindDone
	kindFinish kind = 7 // hash of the tree; answered with kindDone, or with a listing without sums if the tree differs

	// From either side.
	kindEntry  kind = 8 // see appendEntry
	kindFailed kind = 9 // whether the disk is full, text; the last frame of either side, and answered in kind

	// From the receiver.
	kindSums kind = 10 // offset of a chunk, eight bytes for each of its pieces
	kindBusy kind = 11 // it is still working on the answer
	kindDone kind = 12

	// Only in a manifest.
	kindKnown kind = 13 // a stamp and an entry
)

const (
	wireVersion = 1
	// frameMax bounds a body. It has room for a chunk, or for an entry with many extended attributes.
	frameMax   = 1 << 20
	headerSize = 5
	// failureMax bounds the text of a failure.
	failureMax = 4 * pathMax
)

var (
	castagnoli   = crc32.MakeTable(crc32.Castagnoli)
	errMalformed = errors.New("a message is malformed")
)

// A frameWriter buffers frames. After an error it drops them, and keeps returning that error.
type frameWriter struct {
	to      io.Writer
	buf     []byte
	flushed int64
	err     error
}

// put writes a frame whose body is the concatenation of parts.
func (w *frameWriter) put(k kind, parts ...[]byte) error {
	length := 0
	for _, p := range parts {
		length += len(p)
	}
	if length > frameMax {
		return fmt.Errorf("a file has more than %d KiB of extended attributes", frameMax>>10)
	}
	start := len(w.buf)
	w.buf = binary.LittleEndian.AppendUint32(append(w.buf, byte(k)), uint32(length))
	for _, p := range parts {
		w.buf = append(w.buf, p...)
	}
	w.buf = binary.LittleEndian.AppendUint32(w.buf, crc32.Checksum(w.buf[start:], castagnoli))
	if len(w.buf) >= chunkSize {
		return w.flush()
	}
	return w.err
}

// send is put and flush.
func (w *frameWriter) send(k kind, parts ...[]byte) error {
	if err := w.put(k, parts...); err != nil {
		return err
	}
	return w.flush()
}

func (w *frameWriter) flush() error {
	if w.err == nil && len(w.buf) > 0 {
		_, w.err = w.to.Write(w.buf)
	}
	w.flushed, w.buf = w.offset(), w.buf[:0]
	return w.err
}

// offset is where the next frame begins.
func (w *frameWriter) offset() int64 { return w.flushed + int64(len(w.buf)) }

type frame struct {
	kind kind
	body []byte
}

func (f frame) unexpected() error {
	return fmt.Errorf("a message of kind %d is not expected here; check that both nodes run the same version", f.kind)
}

type frameReader struct {
	from *bufio.Reader
	buf  []byte
}

func newFrameReader(r io.Reader) *frameReader {
	const readAhead = 64 << 10
	return &frameReader{from: bufio.NewReaderSize(r, readAhead)}
}

// next returns a frame that is valid until the next call. Every stream ends with a frame that says so, so EOF is unexpected.
func (r *frameReader) next() (frame, error) {
	r.buf = r.buf[:0]
	if err := r.read(headerSize); err != nil {
		return frame{}, err
	}
	length := binary.LittleEndian.Uint32(r.buf[1:])
	if length > frameMax {
		return frame{}, errMalformed
	}
	if err := r.read(int(length) + crc32.Size); err != nil {
		return frame{}, err
	}
	end := headerSize + length
	if crc32.Checksum(r.buf[:end], castagnoli) != binary.LittleEndian.Uint32(r.buf[end:]) {
		return frame{}, errors.New("a message has a wrong checksum")
	}
	return frame{kind(r.buf[0]), r.buf[headerSize:end]}, nil
}

func (r *frameReader) read(n int) error {
	start := len(r.buf)
	r.buf = slices.Grow(r.buf, n)[:start+n]
	_, err := io.ReadFull(r.from, r.buf[start:])
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

func appendText[T string | []byte](b []byte, s T) []byte {
	return append(appendNumbers(b, uint64(len(s))), s...)
}

func bit(b bool) uint64 {
	if b {
		return 1
	}
	return 0
}

// fields takes a body apart. After a malformed field it returns zeros, and end reports it.
type fields struct {
	rest []byte
	bad  bool
}

func (f *fields) number(limit uint64) uint64 {
	n, size := binary.Uvarint(f.rest)
	if f.bad = f.bad || size <= 0 || n > limit; f.bad {
		return 0
	}
	f.rest = f.rest[size:]
	return n
}

func (f *fields) offset() int64 { return int64(f.number(math.MaxInt64 - chunkSize)) }

func (f *fields) flag() bool { return f.number(1) == 1 }

func (f *fields) text(limit uint64) string {
	n := f.number(limit)
	if f.bad = f.bad || n > uint64(len(f.rest)); f.bad {
		return ""
	}
	s := string(f.rest[:n])
	f.rest = f.rest[n:]
	return s
}

func (f *fields) time() time.Time {
	seconds := int64(f.number(math.MaxUint64))
	return time.Unix(seconds, int64(f.number(uint64(time.Second-1))))
}

func (f *fields) end() error {
	if f.bad || len(f.rest) > 0 {
		return errMalformed
	}
	return nil
}

// appendIdentity encodes what a copy must share with its original, apart from the content. It has the
// time in whole seconds, since some file systems keep no more.
func appendIdentity(b []byte, e *Entry) []byte {
	if b = appendText(appendText(b, e.Path), e.HardLink); e.HardLink != "" {
		return b
	}
	b = appendNumbers(b, uint64(unixMode(e.Mode)), uint64(e.UID), uint64(e.GID), uint64(e.Size), e.Device)
	b = appendNumbers(appendText(b, e.Target), uint64(len(e.Xattrs)))
	for _, x := range e.Xattrs {
		b = appendText(appendText(b, x.Name), x.Value)
	}
	return appendNumbers(b, uint64(e.ModTime.Unix()))
}

func appendEntry(b []byte, e *Entry) []byte {
	if b = appendIdentity(b, e); e.HardLink != "" {
		return b
	}
	return appendNumbers(b, uint64(e.ModTime.Nanosecond()), uint64(e.AccessTime.Unix()), uint64(e.AccessTime.Nanosecond()), bit(e.Sparse))
}

func (f *fields) uncheckedEntry() *Entry {
	e := &Entry{Path: f.text(pathMax), HardLink: f.text(pathMax)}
	if e.HardLink == "" {
		e.Mode = goMode(uint32(f.number(math.MaxUint16)))
		e.UID, e.GID = uint32(f.number(math.MaxUint32)), uint32(f.number(math.MaxUint32))
		e.Size, e.Device, e.Target = f.offset(), f.number(math.MaxUint32), f.text(pathMax)
		for n := f.number(xattrMax / 2); n > 0 && !f.bad; n-- {
			e.Xattrs = append(e.Xattrs, Xattr{f.text(xattrMax), []byte(f.text(xattrMax))})
		}
		e.ModTime, e.AccessTime, e.Sparse = f.time(), f.time(), f.flag()
	}
	return e
}

// entry decodes and checks the entry that ends a body.
func (f *fields) entry() (*Entry, error) {
	e := f.uncheckedEntry()
	if err := f.end(); err != nil {
		return nil, err
	}
	if err := checkEntry(e); err != nil {
		return nil, fmt.Errorf("%q: %w", e.Path, err)
	}
	return e, nil
}

// A failure is an error of the other side.
type failure struct {
	text string
	full bool
}

func (f failure) Error() string { return f.text }

func (f failure) Is(target error) bool { return f.full && target == ErrFull }

func appendFailure(b []byte, err error) []byte {
	text := err.Error()
	return appendText(appendNumbers(b, bit(errors.Is(err, ErrFull))), text[:min(len(text), failureMax)])
}

func (f frame) failure(side string) failure {
	body := fields{rest: f.body}
	full, text := body.flag(), body.text(failureMax)
	if err := body.end(); err != nil {
		text = err.Error()
	}
	return failure{"at the " + side + ": " + text, full}
}
