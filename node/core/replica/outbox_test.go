package replica

import (
	"bytes"
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"holon/crdt/state"
	"holon/p2p"
)

// What Spread gives holds the newest state of each record that was written since the last
// call, or the offer of it, once, in frames that fit.
func TestSpreadOffersEachWriteOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := memory{}.boot(t, 1)
		for range rapid.IntRange(1, 3).Draw(t, "batches") {
			want := map[state.Key]bool{}
			for range rapid.IntRange(0, 40).Draw(t, "writes") {
				name := fmt.Sprint("k", rapid.IntRange(0, 15).Draw(t, "key"))
				writeOne(t, r, name, rapid.SampledFrom([]int{10, 3000, 20_000, 60_000}).Draw(t, "size"))
				want[state.MakeKey(state.ConfigMaps, "default", name)] = true
			}
			got := map[state.Key]bool{}
			note := func(key state.Key) {
				if got[key] {
					t.Fatalf("%s is offered twice", key)
				}
				got[key] = true
			}
			for _, frame := range r.Spread() {
				if len(frame) > p2p.BroadcastBytesMax {
					t.Fatalf("a frame of %d bytes", len(frame))
				}
				for key, encoded := range RecordsIn(frame) {
					if !bytes.Equal(encoded, r.store.entries[key].encoded) {
						t.Fatalf("%s is not sent as it is", key)
					}
					note(key)
				}
				if frame[0] == kindHave {
					var have haveBody
					if err := decodeMessage(frame, &have); err != nil {
						t.Fatal(err)
					}
					for _, h := range have.Records {
						if r.store.entries[h.Key].vector()[h.By] != h.At {
							t.Fatalf("%s is offered under a dot that it lacks", h.Key)
						}
						note(h.Key)
					}
				}
			}
			if len(got) != len(want) {
				t.Fatalf("%d records are offered, %d were written", len(got), len(want))
			}
		}
		if again := r.Spread(); len(again) > 0 {
			t.Fatalf("%d frames with nothing written", len(again))
		}
	})
}

// Digests of nodes that began together drift apart, and keep their mean.
func TestDigestsDriftApart(t *testing.T) {
	a, b := newSyncer(1), newSyncer(2)
	var atA, atB, apart Instant
	const rounds = 1000
	for range rounds {
		x, y := a.apart(digestEvery), b.apart(digestEvery)
		for _, d := range []Instant{x, y} {
			if d < digestEvery*3/4 || d >= digestEvery*5/4 {
				t.Fatalf("a digest after %v", d)
			}
		}
		atA, atB = atA+x, atB+y
		apart = max(apart, max(atA, atB)-min(atA, atB))
	}
	if mean := atA / rounds; mean < digestEvery*9/10 || mean > digestEvery*11/10 {
		t.Errorf("one digest in %v", mean)
	}
	if apart < digestEvery {
		t.Errorf("at most %v apart in %d rounds", apart, rounds)
	}
}

func TestDigestsSlowDownOnlyAfterEveryPeerHasHadOne(t *testing.T) {
	for peers, want := range map[int]int{8: 40, 9: 9, 30: 30} {
		var s syncer
		for write := range byte(3) {
			quick := 0
			for range 40 {
				if s.turn++; s.stretch(digestBody{Context: [32]byte{write + 1}}, peers, false) == 1 {
					quick++
				}
			}
			if quick != want {
				t.Errorf("%d peers: %d of 40 digests after a write are quick, want %d", peers, quick, want)
			}
		}
	}
}
