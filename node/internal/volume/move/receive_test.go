package move

import (
	"sync/atomic"
	"testing"
)

// startOne starts a reception that ends when it is aborted.
func startOne(in *incoming, o offer) (aborted *atomic.Bool, err error) {
	var done func()
	aborted = new(atomic.Bool)
	done, err = in.start("v", o, func() {
		if !aborted.Swap(true) {
			done()
		}
	})
	return aborted, err
}

// A stream that was delayed in the network must not write into what a later one has confirmed.
func TestOnlyALaterAttemptTakesOverAStagedVolume(t *testing.T) {
	in := &incoming{byName: map[string]*reception{}}
	first, err := startOne(in, offer{Epoch: 1, Attempt: 5})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := startOne(in, offer{Epoch: 1, Attempt: 4}); err == nil || first.Load() {
		t.Fatalf("an earlier attempt: %v; the later one was aborted: %v", err, first.Load())
	}
	second, err := startOne(in, offer{Epoch: 2, Attempt: 1})
	if err != nil || !first.Load() {
		t.Fatalf("an attempt after a restart: %v; the earlier one was aborted: %v", err, first.Load())
	}

	forget := in.end("v")
	if _, err := startOne(in, offer{Epoch: 3}); err == nil || !second.Load() {
		t.Fatalf("an attempt during the commit: %v; the earlier one was aborted: %v", err, second.Load())
	}
	forget()
	if len(in.byName) > 0 || in.active > 0 {
		t.Errorf("%d names and %d receptions are left", len(in.byName), in.active)
	}
}
