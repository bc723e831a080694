package image

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"holon/p2p"
	"holon/runtime"
)

func TestNearestFirst(t *testing.T) {
	at := func(name, zone string, ms time.Duration) holder {
		return holder{peer: Peer{Name: name, Zone: zone}, trip: ms * time.Millisecond}
	}
	holders := []holder{at("a", "office", 80), at("b", "", 300), at("c", "shop", 700), at("d", "office", 1), at("e", "office", 8)}
	for zone, want := range map[string]string{
		"shop":   "a2 b3 c0 d1 e1",
		"office": "a1 b2 c3 d0 e0",
		"":       "a1 b2 c3 d0 e0",
	} {
		firsts := map[string]bool{}
		for who := range 10 {
			var got []string
			sorted := nearestFirst(holders, zone, fmt.Sprint("n", who))
			for _, h := range sorted {
				got = append(got, fmt.Sprint(h.peer.Name, h.distance))
			}
			firsts[got[0]] = true
			if slices.Sort(got); strings.Join(got, " ") != want || !slices.IsSortedFunc(sorted, func(a, b holder) int { return a.distance - b.distance }) {
				t.Errorf("from %q: %v, want %s", zone, got, want)
			}
		}
		if len(firsts) != strings.Count(want, "0") {
			t.Errorf("from %q, nodes start with %v", zone, firsts)
		}
	}
}

// delayed is a stream whose first byte is late.
type delayed struct {
	p2p.Stream
	by time.Duration
}

func (d *delayed) Read(p []byte) (int, error) {
	time.Sleep(d.by)
	d.by = 0
	return d.Stream.Read(p)
}

// sluggish is a runtime that takes a while to find an image.
type sluggish struct {
	runtimeImages
	by time.Duration
}

type runtimeImages = runtime.Images

func (s sluggish) FindImage(ctx context.Context, ref string) (runtime.Image, error) {
	time.Sleep(s.by)
	return s.runtimeImages.FindImage(ctx, ref)
}

func TestTheNearestHolderSends(t *testing.T) {
	busy := func(o *node, d time.Duration) {
		for range servedMax {
			release, _ := tryTake(o.served)
			time.AfterFunc(d, release)
		}
	}
	// The far holder is 100 ms away, and the near one is in the client's zone unless a case says otherwise.
	for name, c := range map[string]struct {
		change func(near *node)
		far    bool
	}{
		"in the zone, and slow":  {change: func(o *node) { o.cfg.Images = sluggish{o.images, time.Second} }},
		"in the zone, and older": {change: func(o *node) { o.cfg.Layers = nil }},
		"by round trip":          {change: func(o *node) { o.zone, o.cfg.Images = "", sluggish{o.images, 300 * time.Millisecond} }},
		"busy for a while":       {change: func(o *node) { busy(o, 20*time.Second) }},
		"busy for long":          {change: func(o *node) { busy(o, time.Hour) }, far: true},
		"silent":                 {change: func(o *node) { o.cfg.Images = sluggish{o.images, time.Minute} }, far: true},
	} {
		for i := range 2 {
			bubble(t, 3, func(t *testing.T, w *world) {
				near, far, b := w.nodes[i], w.nodes[1-i], w.nodes[2]
				near.images.AddLayered("app:1", base)
				far.images.AddLayered("app:1", base)
				near.zone, far.zone, b.zone = "shop", "office", "shop"
				b.wrap = func(to p2p.PeerID, _ request, s p2p.Stream) p2p.Stream {
					if to == far.mesh.Self() {
						return &delayed{s, 100 * time.Millisecond}
					}
					return s
				}
				c.change(near)
				want := near
				if c.far {
					want = far
				}
				if r := b.get("app:1"); r.Err != nil || !slices.Equal(r.From, []string{want.cfg.Self}) {
					t.Errorf("%s: from %v instead of %s: %v", name, r.From, want.cfg.Self, r.Err)
				}
				time.Sleep(2 * time.Hour) // what the case began ends
			})
		}
	}
}
