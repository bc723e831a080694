package roster

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"holon/node/core/internal/frame"
	"holon/p2p"
)

// introduce makes a peer a member, live or not, connected or not.
func (ro *Roster) introduce(peer p2p.PeerID, live, connected bool) {
	ro.byPeer[peer] = &member{peer: peer, live: live}
	if connected {
		ro.connected[peer] = true
	}
}

// Who gets a frame: each connected member directly, and everybody by gossip if
// somebody is there whom this node does not reach, or if they are too many.
func TestSpreadGoesDirectlyOrByGossip(t *testing.T) {
	many := func(ro *Roster) {
		for i := range p2p.PeersDialledMax + 1 {
			ro.introduce(p2p.PeerID(fmt.Sprint("q", i)), true, true)
		}
	}
	for _, test := range []struct {
		name string
		make func(*Roster)
		want []p2p.PeerID
	}{
		{"alone", func(*Roster) {}, nil},
		{"all connected", func(ro *Roster) { ro.introduce("p2", true, true); ro.introduce("p3", true, true) }, []p2p.PeerID{"p2", "p3"}},
		{"one is dead", func(ro *Roster) { ro.introduce("p2", true, true); ro.introduce("p3", false, false) }, []p2p.PeerID{"p2"}},
		{"others reach one", func(ro *Roster) { ro.introduce("p2", true, true); ro.introduce("p3", true, false) }, []p2p.PeerID{"p2", ""}},
		{"connected, not yet judged", func(ro *Roster) { ro.introduce("p2", false, true) }, []p2p.PeerID{"p2"}},
		{"connected, its record is still to come", func(ro *Roster) { ro.connected["p2"] = true }, []p2p.PeerID{"p2"}},
		{"connected, has left", func(ro *Roster) {
			ro.introduce("p2", false, true)
			ro.byPeer["p2"].Left = true
		}, nil},
		{"too many", many, []p2p.PeerID{""}},
	} {
		t.Run(test.name, func(t *testing.T) {
			ro := newRoster(t, 0)
			test.make(ro)
			var to []p2p.PeerID
			for _, e := range ro.Address([][]byte{{frame.Put}}) {
				to = append(to, e.To)
			}
			if !slices.Equal(to, test.want) {
				t.Errorf("sent to %q, want %q", to, test.want)
			}
		})
	}
}

// The mesh's words make and end a direct way.
func TestConnectionsAreFollowed(t *testing.T) {
	ro := newRoster(t, 0)
	ro.PeerUp("p2")
	if got := ro.connectedPeers(); !slices.Equal(got, []p2p.PeerID{"p2"}) {
		t.Fatalf("connected after PeerUp: %q", got)
	}
	ro.PeerDown("p2")
	if got := ro.connectedPeers(); len(got) > 0 {
		t.Fatalf("connected after PeerDown: %q", got)
	}
}

// Each peer that is connected gets every frame, in order.
func TestEveryFrameIsAddressedToEach(t *testing.T) {
	ro := newRoster(t, 0)
	ro.introduce("p2", true, true)
	ro.introduce("p3", true, true)
	frames := [][]byte{{1}, {2}, {3}}
	got := map[p2p.PeerID][][]byte{}
	for _, e := range ro.Address(frames) {
		got[e.To] = append(got[e.To], e.Frame)
	}
	if want := map[p2p.PeerID][][]byte{"p2": frames, "p3": frames}; !reflect.DeepEqual(got, want) {
		t.Errorf("sent %v, want %v", got, want)
	}
}
