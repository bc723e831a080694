package addresses

import (
	"slices"
	"testing"
)

func TestRemovingFromARangeSplitsIt(t *testing.T) {
	all, err := parse([]string{"192.0.2.240/30", "192.0.2.243-192.0.2.245", "fd00::1"})
	if err != nil {
		t.Fatal(err)
	}
	gone, _ := parse([]string{"192.0.2.241"})
	if have, want := spans(without(all, gone)), []string{"192.0.2.240", "192.0.2.242-192.0.2.245", "fd00::1"}; !slices.Equal(have, want) {
		t.Errorf("the pool has %q, want %q", have, want)
	}
}
