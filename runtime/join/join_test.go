package join

import (
	"errors"
	"io"
	"net"
	"syscall"
	"testing"

	"holon/testnet/testenv"
)

func connection(t *testing.T) (dialed, accepted *net.TCPConn) {
	t.Helper()
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if dialed, err = net.DialTCP("tcp", nil, l.Addr().(*net.TCPAddr)); err != nil {
		t.Fatal(err)
	}
	if accepted, err = l.AcceptTCP(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = dialed.Close(), accepted.Close() })
	return dialed, accepted
}

// A socket reports a reset once, and splice drops that report if it has already moved some bytes.
// The client must still learn whether the pod's answer was whole.
func TestAnAnswerEndsAsItWasSentThoughTheResetIsNotReported(t *testing.T) {
	for name, c := range map[string]struct {
		whole, uploadEndsFirst bool
		want                   error
	}{
		"broken off, and the answer ends first": {want: syscall.ECONNRESET},
		"broken off, and the upload ends first": {uploadEndsFirst: true, want: syscall.ECONNRESET},
		"whole, and the answer ends first":      {whole: true},
		"whole, and the upload ends first":      {whole: true, uploadEndsFirst: true},
	} {
		t.Run(name, func(t *testing.T) {
			client, toClient := connection(t)
			toPod, pod := connection(t)
			_, _ = io.WriteString(client, "an upload")
			_, _ = io.WriteString(pod, "an answer")
			if c.whole {
				_ = pod.CloseWrite()
			}
			passReset(pod, pod) // once all of that has arrived
			testenv.Eventually(t, "a write takes the report of the reset", func() error {
				if _, err := toPod.Write([]byte{0}); err == nil {
					return errors.New("writes still succeed")
				}
				return nil
			})

			first, second := pour(toPod, toClient), pour(toClient, toPod)
			if c.uploadEndsFirst {
				first, second = second, first
			}
			other := make(chan ending, 1)
			other <- second
			first.settle(other)

			if text, err := io.ReadAll(client); string(text) != "an answer" || !errors.Is(err, c.want) {
				t.Errorf("the client gets %q and %v, want the answer and %v", text, err, c.want)
			}
		})
	}
}
