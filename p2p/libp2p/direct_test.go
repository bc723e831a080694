package libp2p

import "testing"

func TestRemoteAddr(t *testing.T) {
	a, b := start(t, nil), start(t, nil)
	if got := mesh(a).RemoteAddr(b.ID()); got.IsValid() {
		t.Errorf("a stranger is at %s", got)
	}
	introduce(t, a, b)
	if got := mesh(a).RemoteAddr(b.ID()); got.String() != "127.0.0.1" {
		t.Errorf("a member on loopback is at %s", got)
	}
	b.Mesh.Close()
	a.Events.AwaitDown(t, b.ID())
	if got := mesh(a).RemoteAddr(b.ID()); got.IsValid() {
		t.Errorf("a member that is gone is at %s", got)
	}
}
