package network

import (
	"net/netip"
	"testing"
	"time"
)

func TestSessions(t *testing.T) {
	var x Sessions
	now := time.Unix(1, 0)
	client := netip.MustParseAddr("192.0.2.9")
	sticky, other, loose := &Service{Name: "sticky", Affinity: time.Hour}, &Service{Name: "other", Affinity: time.Hour}, &Service{Name: "loose"}
	last := func(s *Service, want string) {
		t.Helper()
		if got := x.Last(s, client, now); got != want {
			t.Errorf("%s: the client was last at %q, want %q", s.Name, got, want)
		}
	}
	last(sticky, "")
	x.Went(sticky, client, Target{Pod: "a"}, now)
	x.Went(loose, client, Target{Pod: "b"}, now)
	last(sticky, "a")
	last(other, "")
	last(loose, "")
	now = now.Add(59 * time.Minute)
	x.Went(sticky, client, Target{Pod: "a"}, now)
	now = now.Add(59 * time.Minute)
	last(sticky, "a") // the time runs from the last connection on
	now = now.Add(time.Minute)
	last(sticky, "")
}

func TestSessionsAreBounded(t *testing.T) {
	var x Sessions
	s, now := &Service{Affinity: time.Hour}, time.Unix(1, 0)
	client := func(i int) netip.Addr { return netip.AddrFrom4([4]byte{10, byte(i >> 16), byte(i >> 8), byte(i)}) }
	quiet := &Service{Name: "quiet", Affinity: time.Hour}
	x.Went(quiet, client(0), Target{Pod: "b"}, now)
	for i := range sessionsMax + 1 {
		x.Went(s, client(i), Target{Pod: "a"}, now)
		x.Went(s, client(0), Target{Pod: "a"}, now) // who comes often stays
	}
	if kept := x.visits[[2]string{}].Len() + 1; len(x.byClient) != sessionsMax || kept != sessionsMax {
		t.Errorf("%d and %d are kept, at most %d may be", len(x.byClient), kept, sessionsMax)
	}
	if x.Last(quiet, client(0), now) != "b" {
		t.Error("the clients of one Service have displaced that of another")
	}
	if x.Last(s, client(0), now) != "a" || x.Last(s, client(1), now) != "" || x.Last(s, client(sessionsMax), now) != "a" {
		t.Error("it is not the one who was away for the longest that is forgotten")
	}
}
