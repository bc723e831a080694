package state

import (
	"bytes"
	"encoding/hex"
	"flag"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"holon/crdt"
)

var rewrite = flag.Bool("rewrite", false, "write what the tests make into testdata")

// golden compares with a file in testdata, or writes it.
func golden(t *testing.T, name string, have []byte) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *rewrite {
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, have, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(want, have) {
		t.Errorf("%s differs (go test -rewrite accepts it):\n%s\nwant\n%s", name, have, want)
	}
}

// fullStatus has every field set.
func fullStatus() *NodeStatus {
	ended := ContainerStatus{
		Name: "init", ID: "f01", Image: "i", State: "terminated", Ready: true, Restarts: 1, Spared: 1, Reason: "Completed", Message: "m", ExitCode: 1,
		Started: "2026-01-02T03:04:03Z", Finished: "2026-01-02T03:04:04Z", Starting: true,
		Last: Termination{ExitCode: 1, Reason: "Error", Message: "m", Started: "2026-01-02T03:04:01Z", Finished: "2026-01-02T03:04:02Z", ID: "e98"},
		Size: Size{CPURequest: 1, CPULimit: 2, MemoryRequest: 3, MemoryLimit: 4},
	}
	return &NodeStatus{
		Node: "n1", Epoch: 3, Seq: 9, Runtime: "podman", Version: "4.3.1", HostPortsOnly: true, Server: "https://127.77.1.1:6443", HostIP: "127.77.1.1",
		Allocatable: Resources{CPU: 4000, Memory: 8 << 30, Pods: 110}, Draining: true,
		Conditions: []Condition{{Type: "Ready", True: true, Reason: "HolonReady", Message: "holon runs pods here", Since: "2026-01-02T03:04:02Z"}},
		Runs: []RunStatus{{
			Slot: SlotID{Workload: crdt.UID{1, 2}, Index: 7}, Run: "0123456789abcdef", Revision: "c53b4e53d2", Phase: Running, Ready: true, Warming: true, Created: "2026-01-02T03:04:04Z",
			Refused: "OutOfcpu", Message: "m", IP: "127.77.1.9", Started: "2026-01-02T03:04:05Z", Stopping: true, Namespace: "default", Name: "web-c53b4e53d2-abcde",
			Containers: []ContainerStatus{{
				Name: "c", ID: "f00", Image: "i", State: "terminated", Ready: true, Restarts: 2, Spared: 1, Reason: "Error", Message: "m", ExitCode: 137,
				Started: "2026-01-02T03:04:05Z", Finished: "2026-01-02T03:04:06Z", Starting: true,
				Last: Termination{ExitCode: 3, Reason: "Error", Message: "m", Started: "2026-01-02T03:04:03Z", Finished: "2026-01-02T03:04:04Z", ID: "e99"},
				Size: Size{CPURequest: 1, CPULimit: 2, MemoryRequest: 3, MemoryLimit: 4},
			}},
			Init: []ContainerStatus{ended}, Ephemeral: []ContainerStatus{ended},
			Initializing: true, Fence: 1<<32 | 5, Since: "2026-01-02T03:04:05Z", Generation: 2, Resize: ResizeDeferred,
		}},
		Copies: []SnapshotCopy{{
			UID: crdt.UID{5, 6}, State: CopyKept, Bytes: 4096, Objects: 17, Taken: "2026-01-02T03:04:05Z", Sum: [32]byte{7, 8}, Message: "m",
		}},
		OS: "linux", Arch: "amd64", Kernel: "6.1", HolonVersion: "v0", Profile: "edge", Replica: crdt.ReplicaID{3, 1: 4}, Wall: 1_767_323_045_000, Level: 2, Lacks: []string{"pvc-1"},
		Unheard: []string{"n2"}, Enforcement: Enforcement{Able: true, Reason: "r"}, Range: "10.112.0.0/12",
		Troubles: []Trouble{{Reason: "FirewallBlocks", About: "nodes/n1", Text: "t", Since: 1_767_323_045}},
		Devices:  []Device{{Names: []string{"/dev/ttyUSB0", "squat.ai/serial"}, Seats: 1}},
		Votes:    Votes{Generation: 1, Origin: 2, Epoch: 3, Resigns: true}, Witness: true,
		Disks: Disks{Able: true, Reason: "r", Address: "192.0.2.1:6476", Key: [32]byte{9}, Free: 1 << 30, Images: []Image{{
			Volume: "pvc-1-at-0a", Term: 3, Usable: true, Failed: true, Problem: "p", Position: 25, Written: 1_767_323_045, Refused: true, Primary: true, Mounted: true, Waits: "w",
			Size: 1 << 24, AsksWaivers: true, Waived: 2, Flaw: Flaw{Kind: "Full", Why: "w"}, Frozen: true, Yields: "y", Tried: true,
			Copies: []ImageCopy{{Node: "n2", State: ReplicaBehind, Lag: 4096, Percent: 7, Differs: []int64{1 << 20}, Problem: "p"}},
		}}},
		Balancing: Balancing{Able: true, Web: []uint16{8080, 8443}, Withheld: []string{"default/dns"}},
		Floating: Floating{
			Links: []Link{{Subnet: netip.MustParsePrefix("2001:db8::1/64"), MAC: "02:00:5e:10:00:01", Down: true}},
			Held:  []netip.Addr{netip.MustParseAddr("2001:db8::f0")}, Leaving: []netip.Addr{netip.MustParseAddr("2001:db8::f0")},
			Seen: []Sighting{{Address: netip.MustParseAddr("2001:db8::f1"), MAC: "02:00:5e:10:00:02"}},
		},
		Scaled: []Scaled{{
			UID: crdt.UID{7, 8}, Current: 2, Desired: 5, Readings: []Reading{{Known: true, Average: 250, Percent: 125}},
			Conditions: []Condition{{Type: ScalingActive, True: true, Reason: "ValidMetricFound", Message: "m", Since: "2026-01-02T03:04:02Z"}}, At: "2026-01-02T03:04:05Z",
		}},
	}
}

// A field that this test forgets would be lost on the wire unnoticed.
func TestFullStatusIsFull(t *testing.T) {
	var walk func(path string, v reflect.Value)
	walk = func(path string, v reflect.Value) {
		if v.IsZero() && !strings.Contains(path, "UID") {
			t.Errorf("%s is not set", path)
		}
		switch v.Kind() {
		case reflect.Struct:
			for i := range v.NumField() {
				walk(path+"."+v.Type().Field(i).Name, v.Field(i))
			}
		case reflect.Slice:
			for i := range v.Len() {
				walk(path+"[]", v.Index(i))
			}
		}
	}
	walk("NodeStatus", reflect.ValueOf(*fullStatus()))
}

func TestStatusIsPinned(t *testing.T) {
	s := fullStatus()
	golden(t, "nodestatus.cbor.hex", []byte(hex.Dump(s.Encode())))
	back, err := DecodeStatus(s.Encode())
	if err != nil || !reflect.DeepEqual(s, back) {
		t.Errorf("%+v, %v", back, err)
	}
}

// A later version's fields are ignored, not refused.
func TestStatusOfALaterVersion(t *testing.T) {
	s, err := DecodeStatus([]byte{0xa3, 1, 0x61, 'n', 2, 1, 0x18, 99, 0x81, 5}) // {1: "n", 2: 1, 99: [5]}
	if err != nil || s.Node != "n" || s.Epoch != 1 {
		t.Errorf("%+v, %v", s, err)
	}
}

func TestDecodeStatusIsBounded(t *testing.T) {
	many := &NodeStatus{Node: "n", Runs: make([]RunStatus, RunsMax)}
	if _, err := DecodeStatus(many.Encode()); err != nil {
		t.Errorf("%d runs: %v", RunsMax, err)
	}
	many.Runs = append(many.Runs, RunStatus{})
	deep := append(bytes.Repeat([]byte{0x81}, 50), 0)
	for name, data := range map[string][]byte{
		"too many runs":    many.Encode(),
		"nobody's":         (&NodeStatus{}).Encode(),
		"negative room":    (&NodeStatus{Node: "n", Allocatable: Resources{Memory: -1}}).Encode(),
		"nothing":          nil,
		"cut":              fullStatus().Encode()[:40],
		"with a tail":      append(fullStatus().Encode(), 0),
		"another type":     {0x01},
		"an array for ten": {0xa1, 12, 0x9a, 0xff, 0xff, 0xff, 0xff},
		"deep":             append([]byte{0xa2, 1, 0x61, 'n', 0x18, 99}, deep...),
		"short UID":        {0xa2, 1, 0x61, 'n', 12, 0x81, 0xa1, 1, 0xa1, 1, 0x50, 1, 2},
	} {
		if s, err := DecodeStatus(data); err == nil {
			t.Errorf("%s is read as %+v", name, s)
		}
	}
}

func TestNewer(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		draw := func(label string) *NodeStatus {
			return &NodeStatus{Epoch: rapid.Uint64Range(0, 3).Draw(t, label), Seq: rapid.Uint64Range(0, 3).Draw(t, label)}
		}
		a, b, c := draw("a"), draw("b"), draw("c")
		same := a.Epoch == b.Epoch && a.Seq == b.Seq
		if a.Newer(b) && b.Newer(a) || same == (a.Newer(b) || b.Newer(a)) {
			t.Fatalf("%+v and %+v are not ordered", a, b)
		}
		if a.Newer(b) && b.Newer(c) && !a.Newer(c) {
			t.Fatal("not transitive")
		}
		if !a.Newer(nil) {
			t.Fatal("something is not newer than nothing")
		}
	})
}

func TestFind(t *testing.T) {
	s := fullStatus()
	if s.Find("0123456789abcdef") != &s.Runs[0] || s.Find("x") != nil || (*NodeStatus)(nil).Find("x") != nil {
		t.Error("Find finds wrongly")
	}
}

// FuzzDecodeStatus: no panic, and what is read is written and read alike.
func FuzzDecodeStatus(f *testing.F) {
	f.Add(fullStatus().Encode())
	f.Add((&NodeStatus{Node: "n"}).Encode())
	f.Add([]byte{0xa1, 12, 0x9a, 0xff, 0xff, 0xff, 0xff})
	f.Fuzz(func(t *testing.T, data []byte) {
		s, err := DecodeStatus(data)
		if err != nil {
			return
		}
		again, err := DecodeStatus(s.Encode())
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(s.Encode(), again.Encode()) {
			t.Fatalf("%+v\n%+v", s, again)
		}
		for i := range s.Runs {
			strict(t, StrayFace(s.Node, &s.Runs[i], false))
		}
		strict(t, NodeFace(NodeView{Node: Node{Name: "n"}, Status: s, Live: true}))
	})
}

func TestStatusReaderDecodesOnlyWhatHasChanged(t *testing.T) {
	var r StatusReader
	s := &NodeStatus{Node: "n", Conditions: []Condition{{Type: "Ready"}}}
	for i := range 100 {
		s.Runs = append(s.Runs, RunStatus{Run: RunID(fmt.Sprintf("%03d", i)), Containers: []ContainerStatus{{Name: "app"}}})
	}
	known := map[*ContainerStatus]bool{}
	read := func(what string, most int) {
		got, err := r.Read(s.Encode())
		if err != nil || !reflect.DeepEqual(got, s) {
			t.Fatalf("%s: read %+v, %v", what, got, err)
		}
		before := len(known)
		for i := range got.Runs {
			known[&got.Runs[i].Containers[0]] = true
		}
		if decoded := len(known) - before; decoded > most {
			t.Errorf("%s: %d runs were decoded, want at most %d", what, decoded, most)
		}
	}
	read("at first", 100)
	s.Runs[7].Ready = true
	read("one has changed", 1)
	gone := s.Runs[20]
	s.Runs = slices.Delete(s.Runs, 20, 30)
	read("ten have gone", 1)
	s.Runs = slices.Insert(s.Runs, 20, gone)
	read("one has come", 1)
	slices.Reverse(s.Runs)
	read("out of order", 100)
	s.Runs = make([]RunStatus, RunsMax+1)
	if _, err := r.Read(s.Encode()); err == nil {
		t.Error("too many runs were accepted")
	}
}
