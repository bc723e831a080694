package image

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holon/node/image/internal/transfer"
	"holon/p2p"
	"holon/runtime"
	"holon/runtime/runtimetest"
)

const layerSize = 300_000

var base, middle, top = noise(1, layerSize), noise(2, layerSize), noise(3, layerSize)

// cost fails the test unless a transfer has succeeded with about so many bytes.
func cost(t *testing.T, r Result, least, most int64) {
	t.Helper()
	if r.Err != nil || r.Bytes < least || r.Bytes > most+3000 {
		t.Fatalf("%d bytes, want %d to %d: %v", r.Bytes, least, most, r.Err)
	}
}

func (o *node) ops() (ops []string) {
	for _, r := range o.reads() {
		ops = append(ops, r.Op)
	}
	return ops
}

func TestOnlyMissingLayersTravel(t *testing.T) {
	text := bytes.Repeat([]byte("the same line again\n"), 100_000)
	for name, c := range map[string]struct {
		here, wanted [][]byte
		bytes        int64
		spared       int
	}{
		"nothing is here":  {nil, [][]byte{base, top}, 2 * layerSize, 0},
		"the base is here": {[][]byte{base, middle}, [][]byte{base, top}, layerSize, 1},
		"on another base":  {[][]byte{middle, top}, [][]byte{base, top}, layerSize, 1},
		"all are here":     {[][]byte{base, middle, top}, [][]byte{base, middle}, 0, 2},
		"one comes twice":  {nil, [][]byte{base, top, base}, 2 * layerSize, 0},
		"an empty one":     {nil, [][]byte{base, {}}, layerSize, 0},
		"text":             {nil, [][]byte{text}, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, 2, func(t *testing.T, w *world) {
				a, b := w.nodes[0], w.nodes[1]
				id := a.images.AddLayered("app:2", c.wanted...)
				b.images.AddLayered("app:1", c.here...)
				r := b.get("app:2")
				cost(t, r, c.bytes, c.bytes)
				w.has(b, "app:2", id)
				if r.LayersHere != c.spared || !bytes.Equal(archiveOf(t, a, id), archiveOf(t, b, id)) || !slices.Equal(b.ops(), []string{opBlobs}) {
					t.Errorf("%+v after %q", r, b.ops())
				}
			})
		})
	}
}

func TestImagesThatComeTogetherShareTheirBase(t *testing.T) {
	bubble(t, 2, func(t *testing.T, w *world) {
		a, b := w.nodes[0], w.nodes[1]
		a.images.Pause = 10 * time.Millisecond
		one, other := a.images.AddLayered("web:1", base, middle), a.images.AddLayered("worker:1", base, top)
		first := b.Bring("web:1", Wanted{})
		r := b.get("worker:1")
		<-first.Done()
		r.Bytes, r.Err = r.Bytes+first.Result().Bytes, errors.Join(r.Err, first.Result().Err)
		cost(t, r, 3*layerSize, 3*layerSize)
		w.has(b, "web:1", one)
		w.has(b, "worker:1", other)
	})
}

// cutOnce makes a node's first answer with blobs end after n bytes, and all later ones at once.
func (o *node) cutOnce(n int) {
	o.wrap = func(_ p2p.PeerID, req request, s p2p.Stream) p2p.Stream {
		if req.Op != opBlobs {
			return s
		}
		s, n = &cutAfter{s, n}, 0
		return s
	}
}

// TestACutTransferResumes after a night, with a new daemon, from another holder, and also for the next version of the image.
func TestACutTransferResumes(t *testing.T) {
	for _, next := range []string{"app:1", "app:2"} {
		bubble(t, 3, func(t *testing.T, w *world) {
			a, other, b := w.nodes[0], w.nodes[1], w.nodes[2]
			first := a.images.AddLayered("app:1", base, middle, top)
			b.cutOnce(layerSize + layerSize/2)
			if r := b.get("app:1"); r.Err == nil {
				t.Fatal("the cut was not noticed")
			}
			a.images.RemoveImage(t.Context(), first)
			other.images.Version = "another"
			ids := map[string]string{
				"app:1": other.images.AddLayered("app:1", base, middle, top),
				"app:2": other.images.AddLayered("app:2", base, middle, noise(4, layerSize)),
			}
			b.wrap = nil
			w.start(b.life, 2)
			b.Sweep()
			time.Sleep(12 * time.Hour)
			b.Sweep()
			cost(t, b.get(next), layerSize, layerSize+layerSize/2+transfer.FrameMax)
			time.Sleep(partialKeep)
			b.Sweep()
			w.has(b, next, ids[next])
		})
	}
}

func TestDamagedRemainsAreFetchedAgain(t *testing.T) {
	for _, remains := range [][]byte{noise(9, layerSize/2), noise(9, layerSize), noise(9, 2*layerSize)} {
		bubble(t, 2, func(t *testing.T, w *world) {
			a, b := w.nodes[0], w.nodes[1]
			id := a.images.AddLayered("app:1", base)
			layers, _ := a.images.ImageLayers(t.Context(), id)
			_, files := blobsOf(id, layers, nil)
			if err := os.WriteFile(b.partialPath(files[0]), remains, 0o600); err != nil {
				t.Fatal(err)
			}
			cost(t, b.get("app:1"), layerSize, layerSize+layerSize/2)
			w.has(b, "app:1", id)
			if slices.Contains(b.ops(), opRead) {
				t.Error("the holder was blamed")
			}
		})
	}
}

// trickle is a stream of so many bytes a second.
type trickle struct {
	p2p.Stream
	rate int
}

func (s trickle) Read(p []byte) (int, error) {
	n, err := s.Stream.Read(p[:min(len(p), s.rate)])
	time.Sleep(time.Duration(n) * time.Second / time.Duration(s.rate))
	return n, err
}

// TestAThinLinkIsNoStall: a frame takes longer than StallTimeout, and a list longer than askTimeout.
func TestAThinLinkIsNoStall(t *testing.T) {
	bubble(t, 2, func(t *testing.T, w *world) {
		a, b := w.nodes[0], w.nodes[1]
		a.images.AddLayered("layered:1", base)
		a.images.Add("whole:1", base)
		for i := range 50 {
			a.images.Add(fmt.Sprint("app:", i), noise(uint64(i), 10))
		}
		b.wrap = func(_ p2p.PeerID, _ request, s p2p.Stream) p2p.Stream { return trickle{s, 1000} }
		cost(t, b.get("layered:1"), layerSize, layerSize)
		cost(t, b.get("whole:1"), layerSize, layerSize+3000)
		if l, err := b.List(t.Context(), func(string) bool { return true }); err != nil || len(l.Silent) > 0 || len(b.reads()) != 2 {
			t.Errorf("%v are silent, after %q: %v", l.Silent, b.ops(), err)
		}
	})
}

func TestAClientThatTakesNothingLosesItsPermit(t *testing.T) {
	bubble(t, 2, func(t *testing.T, w *world) {
		a, b := w.nodes[0], w.nodes[1]
		id := a.images.AddLayered("app:1", noise(1, 4<<20))
		answer, err := b.dial(t.Context(), a.mesh.Self(), request{Op: opBlobs, ID: id, Offsets: []int64{0, 0}})
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Close()
		time.Sleep(sendStall - time.Second)
		before := len(a.served)
		time.Sleep(time.Minute)
		if before != 1 || len(a.served) != 0 {
			t.Errorf("%d permits were taken, and then %d", before, len(a.served))
		}
	})
}

// meddling is a runtime whose archives a test changes, or before whose loads it acts.
type meddling struct {
	*runtimetest.ImageStore
	saved   func(archive []byte) []byte
	loading func() error
}

func (m meddling) SaveImage(ctx context.Context, id string, w io.Writer) error {
	var b bytes.Buffer
	if err := m.ImageStore.SaveImage(ctx, id, &b); err != nil {
		return err
	}
	_, err := w.Write(m.saved(b.Bytes()))
	return err
}

func (m meddling) LoadImages(ctx context.Context, r io.Reader) ([]runtime.Image, error) {
	if err := m.loading(); err != nil {
		return nil, err
	}
	return m.ImageStore.LoadImages(ctx, r)
}

func TestADamagedLayerIsNotTakenIn(t *testing.T) {
	bubble(t, 3, func(t *testing.T, w *world) {
		a, other, b := w.nodes[0], w.nodes[1], w.nodes[2]
		a.zone, b.zone = "shop", "shop"
		id := a.images.AddLayered("app:1", base, top)
		a.cfg.Images = meddling{ImageStore: a.images, saved: func(archive []byte) []byte {
			archive[layerSize+layerSize/2] ^= 1
			return archive
		}}
		if r := b.get("app:1"); r.Err == nil || b.Here(t.Context(), id) {
			t.Fatalf("%+v", r)
		}
		time.Sleep(failedFor)
		other.images.AddLayered("app:1", base, top)
		r := b.get("app:1")
		if cost(t, r, 3*layerSize, 3*layerSize); !slices.Equal(r.From, []string{"n1", "n2"}) || !b.Here(t.Context(), id) {
			t.Errorf("%+v", r)
		}
	})
}

func TestLayersThatVanishMeanwhileAreFetched(t *testing.T) {
	bubble(t, 2, func(t *testing.T, w *world) {
		a, b := w.nodes[0], w.nodes[1]
		id, old := a.images.AddLayered("app:2", base, top), b.images.AddLayered("app:1", base, middle)
		b.cfg.Images = meddling{ImageStore: b.images, loading: func() error { return b.images.RemoveImage(t.Context(), old) }}
		cost(t, b.get("app:2"), 2*layerSize, 2*layerSize)
		w.has(b, "app:2", id)
	})
}

func TestTheWholeArchiveIsTheLastResort(t *testing.T) {
	for name, c := range map[string]struct {
		change func(a, b *node)
		ops    []string
	}{
		"the holder is older": {func(a, _ *node) { a.cfg.Layers = nil }, []string{opRead}},
		"its archives name layers otherwise": {func(a, _ *node) {
			a.cfg.Layers = listing{strings.Repeat("ab", 32)}
		}, []string{opBlobs, opRead}},
		"the runtime refuses the first archive": {func(_, b *node) {
			err := errors.New("no")
			b.cfg.Images = meddling{ImageStore: b.images, loading: func() error {
				defer func() { err = nil }()
				return err
			}}
		}, []string{opBlobs, opRead}},
	} {
		bubble(t, 2, func(t *testing.T, w *world) {
			a, b := w.nodes[0], w.nodes[1]
			id := a.images.AddLayered("app:1", base, top)
			c.change(a, b)
			if r := b.get("app:1"); r.Err != nil || !slices.Equal(b.ops(), c.ops) {
				t.Fatalf("%s: %v after %q", name, r.Err, b.ops())
			}
			w.has(b, "app:1", id)
		})
	}
}

type listing []string

func (l listing) ImageLayers(context.Context, string) ([]string, error) { return l, nil }

func TestLayersAndTheDisk(t *testing.T) {
	bubble(t, 2, func(t *testing.T, w *world) {
		a, b := w.nodes[0], w.nodes[1]
		id := a.images.AddLayered("app:2", noise(9, 10*layerSize), middle, top)
		refused := func(free uint64) (left int64) {
			t.Helper()
			b.free = free
			if r := b.get("app:2"); !errors.As(r.Err, new(*SpaceError)) {
				t.Fatalf("with %d bytes free: %+v", free, r)
			}
			time.Sleep(failedFor)
			files, _ := filepath.Glob(b.dir + "/*")
			for _, name := range files {
				info, _ := os.Stat(name)
				left += info.Size()
			}
			return left
		}
		if refused(Reserve + 4*layerSize); len(b.reads()) > 0 {
			t.Error("it began with an image that cannot fit")
		}
		b.images.AddLayered("app:1", noise(9, 10*layerSize))
		if left := refused(Reserve + 2*layerSize); left != layerSize {
			t.Errorf("%d bytes are kept for when there is room, and not the finished layer", left)
		}
		if left := refused(Reserve - 1); left != 0 {
			t.Errorf("%d bytes are kept on a full disk", left)
		}
		refused(Reserve + 2*layerSize)
		time.Sleep(tightKeep)
		b.Sweep()
		w.clean(b)
		b.free = Reserve + 4*layerSize // less than the image
		cost(t, b.get("app:2"), 2*layerSize, 2*layerSize)
		w.has(b, "app:2", id)
	})
}

func TestCompressedZeros(t *testing.T) {
	for _, size := range []int64{1, 1024, 16 << 20, 33<<20 + 5} {
		zeros, err := compressedZeros(size)
		if err != nil {
			t.Fatal(err)
		}
		r, _ := unpacked(strings.NewReader(zeros))
		if n, err := io.Copy(io.Discard, r); n != size || err != nil || len(zeros) > 10_000 {
			t.Errorf("%d bytes hold %d instead of %d: %v", len(zeros), n, size, err)
		}
	}
}
