package agent

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"holon/node/disk"
	"holon/testnet/golden"
)

var (
	sampleSetup = &Setup{Program: "/usr/bin/holon", Seed: [32]byte{1}, Listen: netip.MustParseAddr("127.0.0.1"), Port: 6476, Blocked: []string{"n3"}}
	sampleOrder = disk.Order{
		Volume: "v", Serial: 7, Role: disk.Primary, Size: 1 << 30, Seat: "db", Term: 3, Mount: true, Async: true, MinCopies: 2, Scrub: "now",
		Peers: []disk.Peer{{Node: "n2", Address: "192.0.2.2:6476", Key: [32]byte{2}, Pinned: true}},
	}
	sampleSaved   = saved{Version: savedVersion, Setup: sampleSetup, Port: 6476, Orders: map[string]disk.Order{"v": sampleOrder}}
	sampleRequest = Request{Setup: sampleSetup, Orders: []disk.Order{sampleOrder}, Unmount: true, Change: &Change{".new-x", "v", "w"}, Restart: true}
	sampleAnswer  = Answer{Version: "1", Port: 6476, Changed: &Outcome{"no", true}, Volumes: []disk.State{{
		Volume: "v", Serial: 7, Label: disk.Label{ID: "id", Size: 1 << 30, Term: 3, Inconsistent: true, Failed: "EIO"}, Problem: "full",
		Written: time.Unix(1e9, 0).UTC(), Follows: true, Position: 9, Leads: true, Mount: disk.Mounted, Deposed: true, Held: true,
		Copies: []disk.CopyState{{Node: "n2", Seat: "db/id", Phase: disk.Following, Current: true, Lag: 1, Percent: 2, Differs: []int64{3}, Problem: "slow"}},
	}}}
)

// later leaves out the fields that are newer than the samples, as long as they read as absent.
var later = strings.NewReplacer(" Revive:<nil>", "", " Flaw:{Kind: Why:}", "", " Fitted:0", "", " Activity:", "")

func lines(values ...any) []byte {
	var text bytes.Buffer
	for _, v := range values {
		json.NewEncoder(&text).Encode(v)
	}
	return text.Bytes()
}

func TestGolden(t *testing.T) {
	golden.Check(t, golden.Format{Name: "diskorders.v1", Text: true, Make: func(*testing.T) []byte { return lines(sampleSaved) },
		Read: func(data []byte) (string, error) {
			s, err := decodeSaved(data)
			return later.Replace(fmt.Sprintf("%+v\nport %d\n%+v\n", s.Setup, s.Port, s.Orders)), err
		}})
	golden.Check(t, golden.Format{Name: "diskcontrol.v1", Text: true, Make: func(*testing.T) []byte { return lines(sampleRequest, sampleAnswer) },
		Read: func(data []byte) (string, error) {
			var r Request
			var a Answer
			in := json.NewDecoder(bytes.NewReader(data))
			if err := in.Decode(&r); err != nil {
				return "", err
			}
			err := in.Decode(&a)
			return later.Replace(fmt.Sprintf("%+v\n%+v\n%+v\nunmount %t, restart %t\nversion %s, port %d\n%+v\n%+v\n",
				r.Setup, r.Orders, r.Change, r.Unmount, r.Restart, a.Version, a.Port, a.Changed, a.Volumes)), err
		}})
}

func FuzzSaved(f *testing.F) {
	f.Add(lines(sampleSaved))
	f.Fuzz(func(t *testing.T, text []byte) {
		if s, err := decodeSaved(text); err == nil && s.Setup != nil {
			if s.with([]disk.Order{sampleOrder}).order("v"); s.knows([32]byte{}) {
				t.Error("it knows a peer without a key")
			}
		}
	})
}

// FuzzRequest checks that no order makes a process forget where a peer is.
func FuzzRequest(f *testing.F) {
	f.Add(lines(sampleRequest))
	f.Add([]byte(`{"orders":[{"volume":"w","peers":[{"node":"n2"}]}]}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		var r Request
		if json.Unmarshal(text, &r) != nil {
			return
		}
		for _, o := range sampleSaved.with(r.Orders).Orders {
			for _, p := range o.Peers {
				if p.Node == "n2" && p.Address == "" {
					t.Errorf("%+v has lost its address", p)
				}
			}
		}
	})
}
