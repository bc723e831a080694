package progress

import (
	"crypto/tls"
	"io"
	"net"
	"testing"
)

func TestTheKernelCountsWhatHasMoved(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	near, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer near.Close()
	far, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer far.Close()
	sender, receiver := Of(tls.Client(near, nil)), Of(far)
	for _, size := range []int{Least / 2, 2 * Least, 1} {
		near.Write(make([]byte, size))
		io.ReadFull(far, make([]byte, size))
		far.Write([]byte{0}) // which acknowledges it
		near.Read([]byte{0})
		if sent, got, want := sender.Advanced(), receiver.Advanced(), size > Least; sent != want || got != want {
			t.Errorf("after %d bytes the sender has advanced: %v, the receiver: %v", size, sent, got)
		}
	}
}
