package names

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

func TestParseResolver(t *testing.T) {
	for text, want := range map[string]Resolver{
		"# nameserver 192.0.2.9\nnameserver 192.0.2.1 # ours\r\nnameserver router\nnameserver\tfe80::1%eth0": {Servers: []string{"192.0.2.1", "fe80::1%eth0"}},
		"domain old.example\nsearch a.example. b.example ; c.example\n":                                      {Searches: []string{"a.example", "b.example"}},
		"domain lan\n": {Searches: []string{"lan"}},
		"options edns0\noptions trust-ad\nsearch .\n": {Options: []string{"edns0", "trust-ad"}},
	} {
		if got := ParseResolver(text); !reflect.DeepEqual(got, want) {
			t.Errorf("%q: %+v, want %+v", text, got, want)
		}
	}
}

func TestAResolverStaysWithinItsLimits(t *testing.T) {
	var short, long Resolver
	for i := range 40 {
		short.Servers = append(short.Servers, fmt.Sprint("192.0.2.", i/2))
		short.Searches = append(short.Searches, fmt.Sprint("d", i))
		long.Searches = append(long.Searches, fmt.Sprintf("%0199d", i))
	}
	got := short.With(Resolver{})
	if strings.Join(got.Servers, " ") != "192.0.2.0 192.0.2.1 192.0.2.2" || !reflect.DeepEqual(got.Searches, short.Searches[:32]) {
		t.Errorf("%+v", got)
	}
	if got := long.With(Resolver{}); !reflect.DeepEqual(got.Searches, long.Searches[:10]) {
		t.Errorf("%d domains of 199 bytes are kept, want 10", len(got.Searches))
	}
}
