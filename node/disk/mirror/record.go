package mirror

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash/crc32"
)

// kind is what a record says. These numbers are on the wire.
type kind uint8

// A record has two numbers, a and b, and may have data.
const (
	// In the log:
	write kind = iota + 1 // a: offset; data
	flush                 // a: unless it is 0, the name of a checkpoint
	grow                  // a: size

	// Other records of a primary:
	hello // a: term; b: size; data: if there is any, it asks for the activity log
	ping
	check // a: piece; b: the primary's position, for a scrub; data: its sum
	begin // a: the position from which the log follows; b: size
	ask   // a: piece
	fill  // a: offset; data
	whole // the copy has got all that differed

	// The answers of a copy:
	welcome  // to hello; a: its term; b: its position, or 0; data: its seat, and if it was asked for, a newline and its activity log
	progress // a: the position that it has applied; b: that it has synced
	verdict  // to check; a and b as there; data: its own sum, if that is another
	sums     // to ask; a: piece; data: the sum of each block
	ready    // to whole; a and b as in progress
)

// HeaderBytes is the length of a record without its data: kind and length, checksum, a, b.
const HeaderBytes = 24

const seatMax = 256

type record struct {
	kind kind
	a, b uint64
	data []byte
}

var (
	order      = binary.LittleEndian
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

// Length is that of the record which begins with a header.
func Length(header []byte) int { return HeaderBytes + int(order.Uint32(header)>>8) }

func checksum(header, data []byte) uint32 {
	sum := crc32.Update(crc32.Checksum(header[:4], castagnoli), castagnoli, header[8:HeaderBytes])
	return crc32.Update(sum, castagnoli, data)
}

func (r record) appendHeader(to []byte) []byte {
	at := len(to)
	to = order.AppendUint32(order.AppendUint32(to, uint32(len(r.data))<<8|uint32(r.kind)), 0)
	to = order.AppendUint64(order.AppendUint64(to, r.a), r.b)
	order.PutUint32(to[at+4:], checksum(to[at:], r.data))
	return to
}

func (r record) append(to []byte) []byte { return append(r.appendHeader(to), r.data...) }

func parse(text []byte) (record, error) {
	if len(text) < HeaderBytes || Length(text) != len(text) || order.Uint32(text[4:]) != checksum(text, text[HeaderBytes:]) {
		return record{}, fmt.Errorf("%w: its length or checksum is wrong", ErrGarbled)
	}
	return record{kind(text[0]), order.Uint64(text[8:]), order.Uint64(text[16:]), text[HeaderBytes:]}, nil
}

func (r record) misplaced() error {
	return fmt.Errorf("%w: kind %d, %d, %d", ErrGarbled, r.kind, r.a, r.b)
}

const sumBytes = 16

var zeros [4 << 10]byte

// sumOf is all zeros for data that is. Most of a young volume is, and comparing is much faster than hashing.
func sumOf(data []byte) (sum [sumBytes]byte) {
	for rest := data; len(rest) > 0; {
		n := min(len(rest), len(zeros))
		if !bytes.Equal(rest[:n], zeros[:n]) {
			long := sha256.Sum256(data)
			return [sumBytes]byte(long[:])
		}
		rest = rest[n:]
	}
	return sum
}

// pieces reads an image a piece at a time.
type pieces struct {
	image Image
	opts  Options
	buf   []byte
}

// read returns a piece, which is valid until the next call.
func (p *pieces) read(index uint64) ([]byte, error) {
	if p.buf == nil {
		p.buf = make([]byte, p.opts.Piece)
	}
	return p.buf, p.image.Read(p.buf, int64(index)*int64(p.opts.Piece))
}

// Ping is a record that may stand between any two others of a primary, after its first.
func Ping() []byte { return record{kind: ping}.append(nil) }
