// Package stream runs the two ends of package mirror on real connections.
//
// A connection begins with the name of a volume, and the answer is empty or a refusal. Each has one byte of length before it. The
// records of package mirror follow.
package stream

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"time"

	"holon/node/disk/mirror"
	"holon/node/internal/lib/progress"
)

// Protocol names this in TLS.
const Protocol = "holon/disk/1"

// Image is an image whose use has to be paced.
type Image interface {
	mirror.Image
	Pace() error
}

const (
	// patience is how long a connection may be silent. It is much longer than mirror.Silence, since a slow copy may still arrive.
	patience = 15 * time.Second
	// answerMax bounds the records of a copy.
	answerMax = 8 << 10
)

var born = time.Now()

// Now is the clock of both ends. It is never 0.
func Now() mirror.Instant { return time.Since(born) + 1 }

func writeText(w io.Writer, text string) error {
	text = text[:min(len(text), math.MaxUint8)]
	_, err := w.Write(append([]byte{byte(len(text))}, text...))
	return err
}

func readText(r io.Reader) (string, error) {
	var text [1 + math.MaxUint8]byte
	if _, err := io.ReadFull(r, text[:1]); err != nil {
		return "", err
	}
	n, err := io.ReadFull(r, text[1:][:text[0]])
	return string(text[1:][:n]), err
}

// Asked reads for which volume a connection is.
func Asked(conn net.Conn) (volume string, err error) {
	_ = conn.SetDeadline(time.Now().Add(patience)) // on a closed connection, the read fails as well
	return readText(conn)
}

// Refuse answers a connection for which there is no Receiver.
func Refuse(conn net.Conn) {
	_ = writeText(conn, "it has not been told to keep a copy for this node") // the connection ends anyway
}

// records reads those of a connection, and puts its deadline off while anything moves in either direction. On a thin link
// one record can take longer than patience, and a copy that is being filled answers only after many.
type records struct {
	conn   net.Conn
	in     *bufio.Reader
	putOff mirror.Instant
	watch  progress.Watch
}

func newRecords(conn net.Conn, longest int) *records {
	return &records{conn: conn, in: bufio.NewReaderSize(conn, longest)}
}

func (r *records) wait() {
	r.putOff, r.watch = Now(), progress.Of(r.conn)
	_ = r.conn.SetReadDeadline(time.Now().Add(patience))
}

func (r *records) peek(n int) ([]byte, error) {
	for {
		text, err := r.in.Peek(n)
		if !errors.Is(err, os.ErrDeadlineExceeded) || !r.watch.Advanced() {
			return text, err
		}
		r.wait()
	}
}

// next returns a record that is valid until the next call.
func (r *records) next() ([]byte, error) {
	if r.putOff == 0 || Now() > r.putOff+time.Second {
		r.wait()
	}
	header, err := r.peek(mirror.HeaderBytes)
	if err != nil {
		return nil, err
	}
	length := mirror.Length(header)
	if length > r.in.Size() {
		return nil, fmt.Errorf("%w: it has %d bytes", mirror.ErrGarbled, length)
	}
	text, err := r.peek(length)
	if err == nil {
		_, err = r.in.Discard(length)
	}
	return text, err
}

func poke(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
