package archive

import (
	"bytes"
	"slices"
	"testing"
)

func TestOneUserCannotTakeAllPlaces(t *testing.T) {
	var p places
	fill := func(user string) (releases []func()) {
		for release, ok := p.take(user); ok; release, ok = p.take(user) {
			releases = append(releases, release)
		}
		return releases
	}
	ann, bob, eve := fill("ann"), fill("bob"), fill("eve")
	if len(ann) != transfersMax/2 || len(bob) != transfersMax/2 || len(eve) != 0 {
		t.Fatalf("they get %d, %d and %d places", len(ann), len(bob), len(eve))
	}
	if ann[0](); len(fill("bob")) != 0 || len(fill("eve")) != 1 {
		t.Error("the place that has become free is not for the one who has none")
	}
}

func TestTheEndOfAnArchiveIsHeldBack(t *testing.T) {
	archive := bytes.Repeat([]byte("0123456"), 1000)
	for _, size := range []int{1, 700, endBytes, 5000} {
		var got bytes.Buffer
		w := &lastBlock{w: &got}
		for part := range slices.Chunk(archive, size) {
			_, _ = w.Write(part)
		}
		if early := got.Len(); w.flush() != nil || early != len(archive)-endBytes || !bytes.Equal(got.Bytes(), archive) {
			t.Errorf("in writes of %d: %d bytes before the flush, and %d of %d after it", size, early, got.Len(), len(archive))
		}
	}
}
