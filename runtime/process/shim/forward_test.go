package shim

import (
	"errors"
	"io"
	"net"
	"syscall"
	"testing"
	"time"
)

func forwardTo(pod net.Addr) Forward {
	host, port, _ := net.SplitHostPort(pod.String())
	number, _ := net.LookupPort(pod.Network(), port)
	return Forward{Target: Listen{Protocol: pod.Network(), IP: host, Port: number}}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func TestAForwardedResetArrives(t *testing.T) {
	pod, port := must(net.Listen("tcp", "127.0.0.1:0")), must(net.Listen("tcp", "127.0.0.1:0"))
	defer pod.Close()
	go forwardTo(pod.Addr()).carryTCP(port)
	client := must(net.Dial("tcp", port.Addr().String())).(*net.TCPConn)
	server := must(pod.Accept())
	defer server.Close()
	must(io.WriteString(client, "half a file"))
	_, _ = client.SetLinger(0), client.Close()
	if text, err := io.ReadAll(server); string(text) != "half a file" || !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the pod gets %q and %v", text, err)
	}
}

func TestEachQuestionMayComeFromANewPort(t *testing.T) {
	pod, port := must(net.ListenPacket("udp", "127.0.0.1:0")), must(net.ListenPacket("udp", "127.0.0.1:0"))
	defer pod.Close()
	go forwardTo(pod.LocalAddr()).carryUDP(port.(*net.UDPConn))
	go func() {
		for _, from, err := pod.ReadFrom(make([]byte, 1)); err == nil; _, from, err = pod.ReadFrom(make([]byte, 1)) {
			_, _ = pod.WriteTo([]byte{1}, from)
		}
	}()
	for i := range 2 * forwardSessionsMax {
		c := must(net.Dial("udp", port.LocalAddr().String()))
		defer c.Close()
		_ = c.SetDeadline(time.Now().Add(time.Minute))
		must(c.Write([]byte{1}))
		if _, err := c.Read([]byte{0}); err != nil {
			t.Fatalf("question %d: %v", i, err)
		}
	}
}
