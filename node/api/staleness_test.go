package api

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"holon/node/api/holonv1"
)

func TestStaleness(t *testing.T) {
	var many []holonv1.Unheard
	for i := range unheardMax + 3 {
		many = append(many, holonv1.Unheard{Node: fmt.Sprint("n", i)})
	}
	for want, unheard := range map[string][]holonv1.Unheard{
		"":                                  nil,
		"n3;s=12":                           {{Node: "n3", For: 12*time.Second + 700*time.Millisecond}},
		"n3;s=0, n4;s=3600":                 {{Node: "n3", For: time.Millisecond}, {Node: "n4", For: time.Hour}},
		staleness(many[:32]) + ", more;n=3": many,
	} {
		if have := staleness(unheard); have != want {
			t.Errorf("%q, want %q", have, want)
		}
	}
}

func TestReadsSayWhoIsOutOfReach(t *testing.T) {
	f := serve(t)
	f.backend.unheard = []holonv1.Unheard{{Node: "n3", For: 12 * time.Second}}
	read, write := f.do(http.MethodGet, "/api/v1/namespaces/default/configmaps", ""), f.do(http.MethodPost, "/api/v1/namespaces", "{}")
	if have := read.header.Get(StalenessHeader); have != "n3;s=12" {
		t.Errorf("a read says %q", have)
	}
	if have := write.header.Get(StalenessHeader); have != "" {
		t.Errorf("a write says %q", have)
	}
}
