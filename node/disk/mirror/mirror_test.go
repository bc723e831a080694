package mirror

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"

	"holon/node/disk"
	"holon/testnet/golden"
)

// The seeded world plays the stream under faults, on tiny blocks. These tests are about its real sizes, and its bytes.

// memory is an image that loses nothing.
type memory struct {
	label disk.Label
	data  []byte
}

func (m *memory) Label() disk.Label          { return m.label }
func (m *memory) Relabel(l disk.Label) error { m.label = l; return nil }
func (m *memory) Sync() error                { return nil }

func (m *memory) Read(p []byte, at int64) error {
	copy(p, m.data[at:][:len(p)])
	return nil
}

func (m *memory) Write(p []byte, at int64) error {
	copy(m.data[at:][:len(p)], p)
	return nil
}

func (m *memory) Resize(size int64) error {
	if size > 64<<20 {
		return errors.New("no space left on device")
	}
	m.label.Size, m.data = size, append(m.data, make([]byte, size)...)[:size:size]
	return nil
}

// pair is a primary with one copy, and the wire between them.
type pair struct {
	tb        testing.TB
	opts      Options
	own, far  *memory
	log       Log
	place     Place
	p         *Primary
	link      *Link
	copy      *Copy
	wire      []byte // all that has passed, in both directions
	wantsCopy disk.Order
}

func newPair(tb testing.TB, opts Options, pieces int) *pair {
	size := int64(pieces * opts.Piece)
	x := &pair{
		tb: tb, opts: opts, wantsCopy: disk.Order{Peers: []disk.Peer{{Node: "n2"}}},
		own: &memory{disk.Label{ID: "a", Size: size}, make([]byte, size)}, far: &memory{disk.Label{ID: "b", Size: size, Inconsistent: true}, make([]byte, size)},
		place: Place{new(atomic.Uint64), new(atomic.Uint64)},
	}
	x.promote(1)
	return x
}

func (x *pair) must(err error) {
	x.tb.Helper()
	if err != nil {
		x.tb.Fatal(err)
	}
}

func (x *pair) promote(term uint64) {
	x.log = Log{make([]byte, 4*x.opts.RecordMax()), new(atomic.Uint64), new(atomic.Uint64), new(atomic.Uint64)}
	p, err := Promote(x.opts, x.own, x.log, term, 0)
	x.must(err)
	x.p = p
	p.Obey(x.wantsCopy, 0)
}

func (x *pair) connect() {
	x.link, x.copy, x.wire = x.p.Connect("n2"), NewCopy(x.opts, x.far, x.place, "db"), nil
	x.pump(0)
}

// pump sends until there is nothing left.
func (x *pair) pump(now Instant) {
	for {
		task, ok, err := x.link.Next(now)
		if x.must(err); !ok {
			return
		}
		x.must(x.link.Load(task, func(text []byte) error {
			for ; len(text) > 0; text = text[Length(text):] {
				answer, err := x.copy.Receive(text[:Length(text)])
				x.must(err)
				if x.wire = append(append(x.wire, text[:Length(text)]...), answer...); len(answer) > 0 {
					x.must(x.link.Receive(answer, now))
				}
			}
			return nil
		}))
	}
}

func (x *pair) state() disk.CopyState {
	s := disk.State{Mount: disk.Mounted}
	x.p.Describe(&s)
	return s.Copies[0]
}

func (x *pair) equal() {
	x.tb.Helper()
	if !bytes.Equal(x.own.data, x.far.data) || x.far.label.Inconsistent || !x.state().Current {
		x.tb.Fatalf("the images differ, or the copy is %+v with %+v", x.state(), x.far.label)
	}
}

func noise(rng *rand.Rand, n int) []byte {
	data := make([]byte, n)
	for i := range data {
		data[i] = byte(rng.Uint32())
	}
	return data
}

func TestACatchUpSendsLittleMoreThanWhatHasChanged(t *testing.T) {
	const page = 8 << 10 // of PostgreSQL
	for name, writes := range map[string]struct{ count, bytes int }{"a page in each piece": {16, page}, "many pages": {300, page}, "long runs": {20, Real.WriteMax()}} {
		t.Run(name, func(t *testing.T) {
			x, rng := newPair(t, Real, 16), rand.New(rand.NewPCG(1, 2))
			copy(x.own.data, noise(rng, 8<<20))
			x.connect()
			x.equal()
			x.promote(2) // as after a failover: nothing is known of the copy
			for i := range writes.count {
				x.must(x.p.Write(noise(rng, writes.bytes), int64(i%16*Real.Piece+rng.IntN(90)*page)))
			}
			changed := 0
			for at := 0; at < len(x.own.data); at += Real.Block {
				if !bytes.Equal(x.own.data[at:][:Real.Block], x.far.data[at:][:Real.Block]) {
					changed += Real.Block
				}
			}
			x.connect()
			if x.equal(); len(x.wire) > 2*changed {
				t.Errorf("%d bytes have passed for %d that changed", len(x.wire), changed)
			}
		})
	}
}

func TestAFullLogHoldsWritesOnlyForACopyThatIsWaitedFor(t *testing.T) {
	x := newPair(t, Real, 2)
	x.connect()
	data, writes := noise(rand.New(rand.NewPCG(1, 2)), Real.WriteMax()), 0
	for ; writes < 100 && x.p.Write(data, 0) == nil; writes++ {
	}
	if _, err := x.p.Flush(); writes != 4 || !errors.Is(err, ErrFull) {
		t.Fatalf("%d writes were taken, and a flush says %v", writes, err)
	}
	x.p.Tick(Silence)
	x.must(x.p.Write(data, 4096))
	if _, _, err := x.link.Next(Silence); !errors.Is(err, ErrOverrun) {
		t.Fatalf("the copy that was passed gets %v", err)
	}
	x.connect()
	x.equal()
}

// If the disk process is killed between the image and the log, the next one gets that write again, and may have no room for it yet.
func TestAScrubPassesOverAWriteThatWaitsForRoom(t *testing.T) {
	x := newPair(t, Real, 3)
	x.connect()
	data, waiting, damaged := noise(rand.New(rand.NewPCG(1, 2)), Real.WriteMax()), int64(Real.Piece), int64(2*Real.Piece)
	for range 4 {
		x.must(x.p.Write(data, 0))
	}
	x.must(x.own.Write(data, waiting))
	if err := x.p.Write(data, waiting); !errors.Is(err, ErrFull) {
		t.Fatalf("a write beyond the log says %v", err)
	}
	x.own.data[damaged]++
	x.wantsCopy.Scrub = "now"
	x.p.Obey(x.wantsCopy, 0)
	for piece := range 3 {
		x.pump(Instant(piece+1) * scrubPause)
	}
	if got := x.state().Differs; !slices.Equal(got, []int64{damaged}) {
		t.Errorf("the scrub names the pieces at %v, want only %d", got, damaged)
	}
}

func TestABadBlockFailsAnImageOnlyIfACopyCanTakeOver(t *testing.T) {
	x, bad := newPair(t, Real, 2), errors.New("input/output error")
	x.connect()
	if x.p.Unreadable(bad); !x.state().Current || !x.own.label.Usable() {
		t.Fatalf("beside a copy that may not promote itself, the image is %+v, and the copy %+v", x.own.label, x.state())
	}
	x.wantsCopy.Peers[0].Pinned = true
	x.p.Obey(x.wantsCopy, Silence)
	if x.p.Unreadable(bad); !x.own.label.Usable() {
		t.Fatalf("beside a silent copy, the image is %+v", x.own.label)
	}
	x.pump(Silence)
	x.p.Tick(Silence)
	if x.p.Unreadable(bad); x.own.label.Failed != bad.Error() {
		t.Fatalf("beside a pinned copy that is %+v, the image is %+v", x.state(), x.own.label)
	}
}

func TestEveryDamagedBitIsNoticed(t *testing.T) {
	text := record{write, 8, 0, []byte("numbered")}.append(nil)
	for bit := range 8 * len(text) {
		damaged := slices.Clone(text)
		damaged[bit/8] ^= 1 << (bit % 8)
		if _, err := parse(damaged); !errors.Is(err, ErrGarbled) {
			t.Errorf("bit %d: %v", bit, err)
		}
	}
}

var tiny = Options{Block: 4, Piece: 8}

// conversation has a record of every kind.
func conversation(tb testing.TB) []byte {
	x := newPair(tb, tiny, 1)
	x.must(x.p.Write([]byte("old!"), 0))
	x.connect()
	x.must(x.p.Write([]byte("new!"), 4))
	x.must(x.p.Grow(16))
	_, err := x.p.Flush()
	x.must(err)
	x.pump(PingEvery)
	x.equal()
	return x.wire
}

func TestGolden(t *testing.T) {
	golden.Check(t, golden.Format{Name: "mirror.v1", Make: func(t *testing.T) []byte { return conversation(t) }, Read: func(data []byte) (words string, err error) {
		for ; len(data) > 0 && err == nil; data = data[Length(data):] {
			var r record
			r, err = parse(data[:Length(data)])
			words += fmt.Sprintf("kind %d: %d %d %x\n", r.kind, r.a, r.b, r.data)
		}
		return words, err
	}})
}

// FuzzReceive gives both ends sound records with any content. Neither may panic or write outside of its image.
func FuzzReceive(f *testing.F) {
	for text := conversation(f); len(text) > 0; text = text[Length(text):] {
		r, _ := parse(text[:Length(text)])
		f.Add(uint8(r.kind), r.a, r.b, r.data)
	}
	f.Fuzz(func(t *testing.T, k uint8, a, b uint64, data []byte) {
		x := newPair(t, tiny, 2)
		x.connect()
		text := record{kind(k), a, b, data}.append(nil)
		_, _ = x.copy.Receive(text)
		_, _ = NewCopy(tiny, x.far, x.place, "db").Receive(text)
		_ = x.link.Receive(text, 0)
		_, _, _ = x.link.Next(0)
		Stale(tiny, data, x.far.label)
	})
}
