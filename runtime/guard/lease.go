package guard

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"time"
)

// Lease is the permission for one run to go on until a deadline.
type Lease struct {
	Run, Name string
	Fence     uint64
	// Term is the length of the lease. Until is its deadline on CLOCK_BOOTTIME, see Now.
	Term, Until time.Duration
}

// A file has a version byte; Fence, Term and Until in 8 bytes each; the boot ID, Run and Name, each after its length in 2 bytes;
// zeros; and a CRC-32 of all that. Numbers are big-endian. Its size is fixed, so that a renewal needs no new block.
const (
	version   = 1
	fileBytes = 1024
	sumAt     = fileBytes - crc32.Size

	// A read that meets a write is tried again.
	readTries = 20
	readPause = time.Millisecond
)

var errUnreadable = errors.New("it is damaged, or of a later version of holon")

// record is what a file holds. A deadline means nothing in another boot.
type record struct {
	Lease
	boot string
}

func (r record) encode() ([]byte, error) {
	b := append(make([]byte, 0, fileBytes), version)
	for _, n := range []uint64{r.Fence, uint64(r.Term), uint64(r.Until)} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	for _, s := range []string{r.boot, r.Run, r.Name} {
		b = append(binary.BigEndian.AppendUint16(b, uint16(len(s))), s...)
	}
	if len(b) > sumAt {
		return nil, fmt.Errorf("its names are %d bytes too long for a lease file; use shorter ones", len(b)-sumAt)
	}
	b = b[:sumAt]
	return binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b)), nil
}

func decode(b []byte) (record, error) {
	if len(b) != fileBytes || b[0] != version || binary.BigEndian.Uint32(b[sumAt:]) != crc32.ChecksumIEEE(b[:sumAt]) {
		return record{}, errUnreadable
	}
	var r record
	r.Fence = binary.BigEndian.Uint64(b[1:])
	r.Term = time.Duration(binary.BigEndian.Uint64(b[9:]))
	r.Until = time.Duration(binary.BigEndian.Uint64(b[17:]))
	b = b[25:sumAt]
	for _, s := range []*string{&r.boot, &r.Run, &r.Name} {
		if len(b) < 2 {
			return record{}, errUnreadable
		}
		end := 2 + int(binary.BigEndian.Uint16(b))
		if end > len(b) {
			return record{}, errUnreadable
		}
		*s, b = string(b[2:end]), b[end:]
	}
	return r, nil
}

// read never returns a mixture of two writes.
func read(f io.ReaderAt) (record, error) {
	var b [fileBytes]byte
	for try := 1; ; try++ {
		n, err := f.ReadAt(b[:], 0)
		if err != nil && !errors.Is(err, io.EOF) {
			return record{}, err
		}
		if r, err := decode(b[:n]); err == nil || try == readTries {
			return r, err
		}
		time.Sleep(readPause)
	}
}
