package network

import (
	"encoding/json"
	"net/netip"
	"strings"
	"testing"
)

// pods gives a Service with pods as they are written: a name, then ! if it is not ready, ~ if it ends, ? if its node is suspected, and + for each
// step nearer than elsewhere.
func pods(words string) *Service {
	s := &Service{Ports: []Port{{Protocol: "TCP", Port: 80}}}
	for _, word := range strings.Fields(words) {
		ending := strings.Contains(word, "~")
		s.Endpoints = append(s.Endpoints, Endpoint{
			Pod: strings.TrimRight(word, "!~+?"), Address: netip.MustParseAddr("192.0.2.1"), Ports: []int32{80},
			Near: Near(strings.Count(word, "+")), Ready: !ending && !strings.Contains(word, "!"), Ending: ending,
			Suspect: strings.Contains(word, "?"),
		})
	}
	return s
}

func names(targets []Target) string {
	var all []string
	for _, t := range targets {
		all = append(all, t.Pod)
	}
	return strings.Join(all, " ")
}

func TestChoose(t *testing.T) {
	inside := func(s *Service) { s.InternalLocal = true }
	outside := func(s *Service) { s.ExternalLocal = true }
	prefer := func(near Near) func(*Service) { return func(s *Service) { s.Prefer = near } }
	nodePort := Asker{NodePort: true}
	for _, c := range []struct {
		pods string
		by   Asker
		ask  func(*Service)
		want string
	}{
		{"a b~ c! d++", Asker{}, func(*Service) {}, "a d b"},
		{"a? b~ c!? d", Asker{}, func(*Service) {}, "d a b"},
		{"a b~ c! d++", Asker{Turn: 1}, func(*Service) {}, "d a b"},
		{"a b~++ c!++ d++ e+", Asker{}, inside, "d b"},
		{"a b~++ c!++ d++ e+", nodePort, inside, "a d e b"},
		{"a b~++ c!++ d++ e+", nodePort, outside, "d b"},
		{"a b~++ c!++ d++ e+", Asker{}, outside, "a d e b"},
		{"a b+", Asker{}, inside, ""},
		{"a b~++ c+ d++ e+", Asker{}, prefer(SameNode), "d c e a b"},
		{"a b~++ c+ d++ e+", Asker{}, prefer(SameZone), "c d e a b"},
		{"a b!+", Asker{}, prefer(SameZone), "a"},
		{"a b+++", Asker{}, prefer(9), "b a"}, // of a later version
	} {
		s := pods(c.pods)
		c.ask(s)
		if got := names(s.Choose(0, c.by)); got != c.want {
			t.Errorf("%s, %+v, %+v: %s, want %s", c.pods, c.by, s, got, c.want)
		}
	}
}

// A node that has never seen a client sends it to the same pod as all others, and only those clients move whose pod is
// gone, or that a new one has drawn.
func TestTheHashMovesFewClients(t *testing.T) {
	before, more, fewer := pods("a b c d"), pods("d c e b a"), pods("a b d")
	const clients = 1000
	counts := map[string]int{}
	for i := range clients {
		by := Asker{Client: netip.AddrFrom4([4]byte{192, 0, 2 + byte(i>>8), byte(i)}), Turn: uint32(i)}
		first := func(s *Service) string {
			s.Affinity = 1
			return s.Choose(0, by)[0].Pod
		}
		was := first(before)
		counts[was]++
		if now := first(more); now != was && now != "e" {
			t.Errorf("e is new, and %s goes from %s to %s", by.Client, was, now)
		}
		if now := first(fewer); now != was && was != "c" {
			t.Errorf("c is gone, and %s goes from %s to %s", by.Client, was, now)
		}
		if by.Last = "c"; first(before) != "c" || first(fewer) == "c" {
			t.Errorf("%s was at c last, and does not go there exactly as long as c exists", by.Client)
		}
	}
	for pod, n := range counts {
		if n < clients/4*8/10 || n > clients/4*12/10 {
			t.Errorf("%s has %d clients of %d", pod, n, clients)
		}
	}
}

// What an older daemon says has none of the later fields, and leads where it did.
func TestAServiceOfAnOlderDaemon(t *testing.T) {
	var s Service
	const text = `{"Namespace":"default","Name":"web","Address":"10.96.1.7","Ports":[{"Protocol":"TCP","Port":80}],"Endpoints":[
		{"Pod":"a","Node":"n1","Address":"192.0.2.1","Ready":true,"Ports":[8080]},{"Pod":"b","Node":"n2","Address":"192.0.2.2","Ready":true,"Ports":[8080]}]}`
	if err := json.Unmarshal([]byte(text), &s); err != nil {
		t.Fatal(err)
	}
	for turn, want := range []string{"a b", "b a"} {
		for _, nodePort := range []bool{false, true} {
			if got := names(s.Choose(0, Asker{Client: netip.MustParseAddr("192.0.2.9"), NodePort: nodePort, Turn: uint32(turn)})); got != want {
				t.Errorf("turn %d: %s, want %s", turn, got, want)
			}
		}
	}
	again, err := json.Marshal(s)
	if err != nil {
		t.Fatal(err)
	}
	if have, want := string(again), strings.NewReplacer("\n", "", "\t", "").Replace(text); have != want {
		t.Errorf("an older network process is told\n%s, want\n%s", have, want)
	}
}
