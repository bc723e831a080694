package mirror

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"

	"holon/node/disk"
)

// machine has an image of which a power cut keeps any of the writes that were not synced.
type machine struct {
	memory
	durable  []byte
	unsynced []record
	place    Place

	read, relabels int
}

func newMachine(id string, size int, empty bool) *machine {
	label := disk.Label{ID: id, Size: int64(size), Inconsistent: empty}
	return &machine{memory: memory{label, make([]byte, size)}, durable: make([]byte, size), place: Place{new(atomic.Uint64), new(atomic.Uint64)}}
}

func (m *machine) Read(p []byte, at int64) error {
	m.read += len(p)
	return m.memory.Read(p, at)
}

func (m *machine) Relabel(l disk.Label) error {
	m.relabels++
	return m.memory.Relabel(l)
}

func (m *machine) Write(p []byte, at int64) error {
	m.unsynced = append(m.unsynced, record{a: uint64(at), data: slices.Clone(p)})
	return m.memory.Write(p, at)
}

func (m *machine) Sync() error {
	for _, w := range m.unsynced {
		copy(m.durable[w.a:], w.data)
	}
	m.unsynced = nil
	return nil
}

func (m *machine) powerCut(rng *rand.Rand) {
	m.unsynced = slices.DeleteFunc(m.unsynced, func(record) bool { return rng.IntN(2) == 0 })
	_ = m.Sync()
	m.data = slices.Clone(m.durable)
	m.place.Term.Store(0)
}

// site is a volume on some machines, of which the first is the primary.
type site struct {
	tb       testing.TB
	opts     Options
	rng      *rand.Rand
	now      Instant
	machines []*machine
	p        *Primary
	links    []*Link
	copies   []*Copy
}

var small = Options{Block: 4, Piece: 8, Regions: 8, RegionShift: 1}

func newSite(tb testing.TB, opts Options, seed uint64, machines, pieces int) *site {
	s := &site{tb: tb, opts: opts, rng: rand.New(rand.NewPCG(seed, 1))}
	for i := range machines {
		s.machines = append(s.machines, newMachine(string(rune('a'+i)), pieces*opts.Piece, i > 0))
	}
	s.promote(0)
	s.pass(2 * PingEvery)
	return s
}

func (s *site) must(err error) {
	s.tb.Helper()
	if err != nil {
		s.tb.Fatal(err)
	}
}

// promote begins a term on one machine, and connects the others.
func (s *site) promote(i int) {
	var term uint64
	for _, m := range s.machines {
		term = max(term, m.label.Term+1)
	}
	s.machines[0], s.machines[i] = s.machines[i], s.machines[0]
	log := Log{make([]byte, 64*s.opts.RecordMax()), new(atomic.Uint64), new(atomic.Uint64), new(atomic.Uint64)}
	p, err := Promote(s.opts, s.machines[0], log, term, s.now)
	s.must(err)
	var o disk.Order
	for _, m := range s.machines[1:] {
		o.Peers = append(o.Peers, disk.Peer{Node: m.label.ID})
	}
	p.Obey(o, s.now)
	s.p, s.links, s.copies = p, nil, nil
	for _, m := range s.machines[1:] {
		s.links, s.copies = append(s.links, p.Connect(m.label.ID)), append(s.copies, NewCopy(s.opts, m, m.place, "db"))
	}
}

// send passes up to so many tasks to one copy.
func (s *site) send(i, tasks int) {
	for range tasks {
		task, ok, err := s.links[i].Next(s.now)
		if s.must(err); !ok {
			return
		}
		s.must(s.links[i].Load(task, func(text []byte) error {
			for ; len(text) > 0; text = text[Length(text):] {
				answer, err := s.copies[i].Receive(text[:Length(text)])
				if s.must(err); len(answer) > 0 {
					s.must(s.links[i].Receive(answer, s.now))
				}
			}
			return nil
		}))
	}
}

func (s *site) sendAll() {
	for i := range s.links {
		s.send(i, 1<<20)
	}
}

// pass lets time go by, and makes a checkpoint if one is due. Nobody has been sent that yet.
func (s *site) pass(d Instant) {
	s.now += d
	s.sendAll()
	s.p.Tick(s.now)
	_, err := s.p.Checkpoint()
	s.must(err)
}

func (s *site) write(piece int) {
	s.must(s.p.Write(noise(s.rng, s.opts.Block), int64(piece*s.opts.Piece+s.rng.IntN(s.opts.Piece-s.opts.Block+1))))
}

func (s *site) equal() bool {
	return !slices.ContainsFunc(s.machines, func(m *machine) bool { return m.label.Inconsistent || !bytes.Equal(m.data, s.machines[0].data) })
}

func TestACatchUpAfterAFailoverReadsOnlyWhatWasWrittenLately(t *testing.T) {
	for _, pieces := range []int{64, 4096} {
		s := newSite(t, small, 1, 2, pieces)
		for piece := range pieces {
			s.write(piece)
			s.sendAll()
		}
		s.pass(CheckpointEvery)
		s.pass(CheckpointEvery)
		s.write(3)
		s.sendAll()
		s.write(40) // the copy never gets this
		s.machines[0].powerCut(s.rng)
		s.promote(1)
		s.write(50)
		s.machines[0].read, s.machines[1].read = 0, 0
		s.send(0, 1<<20)
		// Three regions are compared, and at most one piece of each is mended. The scrub has begun with one more.
		most := (3<<small.RegionShift + 3 + 1) * small.Piece
		if read := max(s.machines[0].read, s.machines[1].read); !s.equal() || read > most {
			t.Errorf("%d pieces: the images are equal: %v, after %d bytes were read of one; want at most %d", pieces, s.equal(), read, most)
		}
	}
}

func TestAScrubFollowsACatchUpThatWentByTheActivityLogs(t *testing.T) {
	s := newSite(t, small, 1, 2, 16)
	s.sendAll()
	s.machines[0].data[5*small.Piece]++
	s.promote(1)
	for range 20 {
		s.pass(scrubPause)
	}
	var state disk.State
	if s.p.Describe(&state); !slices.Equal(state.Copies[0].Differs, []int64{int64(5 * small.Piece)}) {
		t.Errorf("the copy is %+v", state.Copies[0])
	}
}

func TestALabelIsWrittenOnlyForANewRegionOrACheckpoint(t *testing.T) {
	const pieces = 4096
	s := newSite(t, small, 1, 2, pieces)
	relabels := func(do func()) int {
		s.sendAll()
		before := s.machines[0].relabels + s.machines[1].relabels
		do()
		s.sendAll()
		return (s.machines[0].relabels + s.machines[1].relabels - before) / 2
	}
	writes := func(count, among int) func() {
		return func() {
			for range count {
				s.write(s.rng.IntN(among))
				s.sendAll()
			}
		}
	}
	if n := relabels(writes(1000, 2)); n != 1 {
		t.Errorf("writes to one region change a label %d times", n)
	}
	if n := relabels(writes(10000, pieces)); n > 4*small.Regions {
		t.Errorf("writes all over the image change a label %d times", n)
	}
	idle := func() {
		for range 10 {
			s.pass(CheckpointEvery)
		}
	}
	if n := relabels(idle); n != 2 {
		t.Errorf("%d checkpoints follow the last write, want the two that empty the log", n)
	}
}

// differsAfterFailovers cuts the power at any point of writes, checkpoints and catch-ups, and reports whether a copy that was
// mended has ever differed from its primary.
func differsAfterFailovers(tb testing.TB, opts Options, seed uint64) bool {
	const pieces = 128
	s := newSite(tb, opts, seed, 2+int(seed%2), pieces)
	for range 30 {
		for range s.rng.IntN(12) {
			switch s.rng.IntN(5) {
			case 0:
				if s.pass(CheckpointEvery); !s.equal() {
					return true
				}
			case 1, 2:
				s.send(s.rng.IntN(len(s.links)), s.rng.IntN(8))
			default:
				s.write(s.rng.IntN(pieces))
			}
		}
		for i, m := range s.machines {
			if i == 0 || s.rng.IntN(2) == 0 {
				m.powerCut(s.rng)
			}
		}
		next := s.rng.IntN(len(s.machines))
		if s.machines[next].label.Inconsistent {
			next = 0
		}
		s.promote(next)
	}
	s.sendAll()
	return !s.equal()
}

func TestNoPowerCutHidesADifferenceFromTheActivityLogs(t *testing.T) {
	for seed := range uint64(200) {
		if differsAfterFailovers(t, small, seed) {
			t.Fatalf("seed %d: a copy differs from its primary", seed)
		}
	}
	planted := small
	planted.Ablate = ActivityRule
	if !differsAfterFailovers(t, planted, 0) {
		t.Error("writes that are not logged go unnoticed")
	}
}

// An earlier release neither asks for the log nor sends one, takes a checkpoint for a flush, and drops the log from its label.
func TestAnImageWithoutAnActivityLogIsComparedWhole(t *testing.T) {
	s := newSite(t, small, 1, 2, 16)
	s.sendAll()
	earlier := s.machines[1]
	if answer, err := NewCopy(small, earlier, earlier.place, "db").Receive(record{kind: hello, a: 1, b: 128}.append(nil)); err != nil || string(answer[HeaderBytes:]) != "db/b" {
		t.Errorf("a primary that does not ask for the log gets %q, %v", answer, err)
	}
	earlier.label.Activity = ""
	earlier.data[5*small.Piece]++
	s.promote(0)
	if s.sendAll(); !s.equal() {
		t.Error("the images differ")
	}
}

func TestAnActivityLogThatDoesNotParseIsEmpty(t *testing.T) {
	for _, text := range []string{"", "1 2", "0 2 4", "1 2 ff", "1 2 4 9 3", "1 2 4 x"} {
		if a := parseActivity(text); a.meets(&a) {
			t.Errorf("%q is read as %+v", text, a)
		}
	}
}
