package agent

import (
	"net"
	"net/netip"
	"path/filepath"
	"testing"
	"time"

	"holon/node/network"
)

// However slow the daemon is to tell a new agent what there is, the former one serves until then.
func TestTheFormerAgentServesUntilTheNextOneDoes(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "net.sock")
	place := network.Place{Range: netip.MustParsePrefix("10.96.0.0/16"), Local: netip.MustParsePrefix("127.229.0.0/16"), ProxyOnly: true}
	web := network.Service{Name: "web", Address: netip.MustParseAddr("10.96.1.1"), Ports: []network.Port{{Protocol: "TCP", Port: 8080}}}
	web.Endpoints = []network.Endpoint{echo(t)}
	if _, err := begin(t, socket, "1").Apply(t.Context(), network.Update{Place: place, Services: []network.Service{web}}); err != nil {
		t.Fatal(err)
	}
	next := begin(t, socket, "2")
	start := next.Start
	next.Start = func() error {
		err := start()
		time.Sleep(2 * lookEvery)
		c, refused := net.Dial("tcp", "127.229.1.1:8080")
		if refused != nil {
			t.Fatal(refused)
		}
		defer c.Close()
		says(t, c, "hello")
		return err
	}
	if _, err := next.Apply(t.Context(), network.Update{Place: place}); err != nil {
		t.Fatal(err)
	}
	if err := begin(t, socket, "2").greet(t.Context(), socket); err != nil {
		t.Errorf("the next agent has not taken over: %v", err)
	}
}
