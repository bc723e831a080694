//go:build remote

package podman

import (
	"net"
	"testing"

	"holon/runtime"
)

// There is no Podman behind this runtime, so it must not be asked.
func TestATakenPortIsNoticedBeforePodmanRedirectsIt(t *testing.T) {
	l, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	at := l.Addr().(*net.TCPAddr).AddrPort()
	spec := runtime.Spec{Containers: []runtime.Container{{Ports: []runtime.Port{{HostPort: int(at.Port())}}}}}
	if err := (&Runtime{}).startPublishing(t.Context(), "start", spec, &podView{}); runtime.KindOf(err) != runtime.PortTaken {
		t.Error(err)
	}
	if _ = l.Close(); listenedOn(at) {
		t.Error("a free port counts as taken")
	}
}
