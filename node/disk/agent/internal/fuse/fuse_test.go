package fuse

import (
	"errors"
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"holon/node/disk/mirror"
)

type recorder struct {
	writes []string
	err    error
}

func (*recorder) Size() int64              { return 1 << 20 }
func (*recorder) Read([]byte, int64) error { return nil }
func (*recorder) Flush() error             { return nil }

func (r *recorder) Write(p []byte, _ int64) error {
	r.writes = append(r.writes, string(p))
	return r.err
}

// A successor finds the last request of each slot there, whether it was answered or not.
func TestAWriteIsMadeOnceAndKeepsItsOutcome(t *testing.T) {
	var ends [2]int
	if err := unix.Pipe(ends[:]); err != nil {
		t.Fatal(err)
	}
	defer unix.Close(ends[0])
	defer unix.Close(ends[1])
	device := &recorder{err: errors.New("failed")}
	w := &worker{ends[1], make([]byte, slotBytes), device}
	for id, want := range []int32{2: -int32(unix.EIO), 0} {
		if id < 2 {
			continue
		}
		order.PutUint32(w.slot[requestAt+4:], opWrite)
		order.PutUint64(w.slot[requestAt+8:], uint64(id))
		order.PutUint32(w.slot[requestAt+inHeader+16:], 1)
		w.slot[dataAt] = '0' + byte(id)
		for range 2 {
			w.handle()
			device.err = nil
			answer := make([]byte, 64)
			if _, err := unix.Read(ends[0], answer); err != nil || int32(order.Uint32(answer[4:])) != want || order.Uint64(answer[8:]) != uint64(id) {
				t.Errorf("request %d is answered with %x (%v)", id, answer[:outHeader], err)
			}
		}
	}
	if !slices.Equal(device.writes, []string{"2", "3"}) {
		t.Errorf("the device has got %q", device.writes)
	}
}

func TestTheStreamTakesEveryWrite(t *testing.T) {
	if WriteMax > mirror.Real.WriteMax() {
		t.Errorf("the kernel may write %d bytes, and the stream takes %d", WriteMax, mirror.Real.WriteMax())
	}
}
