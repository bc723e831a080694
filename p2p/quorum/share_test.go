package quorum

import (
	"fmt"
	"testing"
)

func TestOneOwnerCannotUseUpTheNames(t *testing.T) {
	v := voter{registers: map[string]*register{}, shares: map[string]int{}}
	for i := range ShareMax {
		for range 2 {
			v.keep(fmt.Sprint("leases/greedy/", i), &register{})
		}
	}
	for name, room := range map[string]bool{"jobs/greedy/new/0": false, "leases/greedy/7": true, "leases/other/new": true, "volume/greedy": true} {
		if v.hasRoomFor(name) != room {
			t.Errorf("room for %s: %t", name, !room)
		}
	}
	if v.keep("leases/greedy/7", nil); !v.hasRoomFor("leases/greedy/new") {
		t.Error("a name that was forgotten still counts")
	}
}
