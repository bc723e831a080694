package agent

import (
	"net/netip"
	"path/filepath"
	"strings"
	"testing"

	"holon/node/network"
)

func TestWhatAKilledAgentLeftIsRemoved(t *testing.T) {
	h := newHosts(t, 1)[0]
	kill := func() { _ = h.agent.Process.Kill(); _ = h.agent.Wait() }
	has := func(word string) bool {
		return strings.Contains(h.sh("ip route show table local; nft list tables; ip link"), word)
	}
	end := func(socket string) {
		if err := h.do(func() error { return End(t.Context(), socket) }); err != nil {
			t.Fatal(err)
		}
	}
	h.tell(network.Update{})
	kill()
	h.place.Range = netip.MustParsePrefix("10.112.0.0/12")
	h.place.Local = h.place.Range
	if h.tell(network.Update{}); has("10.96.0.0") {
		t.Error("the former range is still there after a start with another one")
	}

	kill()
	former := h.client.Socket
	h.connect(filepath.Join(t.TempDir(), "net.sock"), "1")
	h.tell(network.Update{})
	if end(former); !has("10.112.0.0/12") {
		t.Error("the range was taken from the node that has it now")
	}

	kill()
	if end(h.client.Socket); has("10.112.0.0") || has("holon-s") {
		t.Error("the range is still there after the end")
	}
}
