package traffic

import (
	"net/netip"
	"testing"

	"holon/node/network"
)

func TestPeersAreWhereTheMeshMeetsThem(t *testing.T) {
	var met netip.Addr
	l := locator{meets: func(string) netip.Addr { return met }}
	for i, step := range []struct{ says, met, told string }{
		{says: "10.0.0.1", told: "10.0.0.1"},
		{met: "192.0.2.1", told: "192.0.2.1"}, // behind NAT
		{},                                    // its daemon restarts
		{says: "10.0.0.2", told: "10.0.0.2"},  // it has moved
	} {
		var said *network.Overlay
		if step.says != "" {
			said = &network.Overlay{Peers: []network.Peer{{Node: "n2", Address: netip.MustParseAddr(step.says)}}}
		}
		met, _ = netip.ParseAddr(step.met)
		told := ""
		if o := l.locate(said); o != nil {
			told = o.Peers[0].Address.String()
		}
		if told != step.told {
			t.Errorf("step %d: the data path hears %q, want %q", i, told, step.told)
		}
	}
}
