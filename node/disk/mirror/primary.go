package mirror

import (
	"errors"
	"fmt"
	"hash/fnv"
	"math"
	"slices"
	"time"

	"holon/node/disk"
)

// Primary is the sending end of a volume, for one term. It and its Links are not safe for concurrent use.
type Primary struct {
	opts  Options
	image Image
	log   Log
	term  uint64
	now   Instant

	async     bool
	minCopies int
	scrub     string
	peers     []*peer

	touched   []uint64 // by piece: where its last write ends in the log; 0: it has had none since born
	born      uint64   // the head of the log when this process took it
	confirmed uint64   // no flush beyond it has been acknowledged
	deposed   bool
	header    []byte

	activity   activity
	checkpoint checkpoint
}

// checkpoint tracks a primary's last checkpoint, to decide when the next one is due.
type checkpoint struct {
	position uint64 // where it ends in the log, or one that is later
	at       Instant
	wanted   bool // a copy may lack it
}

// peer is what a primary knows of a copy, across connections.
type peer struct {
	node   string
	pinned bool
	link   *Link // nil: there is no connection
	heard  Instant
	silent bool

	seat    string
	whole   bool // its image is a state of this stream, at applied
	applied uint64
	synced  uint64

	// Unless base is 0, its image differs from this one only in suspects, and in the pieces that were touched after base.
	base     uint64
	suspects []bool

	compared Instant // when that was last done to the end
	scrubDue bool
	differs  []int64
}

// Promote begins a term with an empty log.
func Promote(opts Options, image Image, log Log, term uint64, now Instant) (*Primary, error) {
	label := image.Label()
	switch {
	case !label.Usable():
		return nil, errors.New("the image is incomplete or has failed")
	case term <= label.Term && opts.Ablate != SealRule:
		return nil, fmt.Errorf("the image has seen term %d, so it cannot begin term %d", label.Term, term)
	}
	// The file system will act on all that it reads, so a power cut must not take any of that back.
	if err := image.Sync(); err != nil {
		return nil, err
	}
	label.Term = term
	if err := image.Relabel(label); err != nil {
		return nil, err
	}
	log.Tail.Store(1)
	log.Head.Store(1)
	log.Flushed.Store(0)
	return Resume(opts, image, log, disk.Order{}, now), nil
}

// Resume goes on with the term of a process that has ended. last is the order that bound it. Every write that this process had not
// answered has to be made again before any other, since it may be in the image and not in the log.
func Resume(opts Options, image Image, log Log, last disk.Order, now Instant) *Primary {
	label := image.Label()
	p := &Primary{
		opts: opts, image: image, log: log, term: label.Term, scrub: last.Scrub,
		touched: make([]uint64, label.Size/int64(opts.Piece)), born: log.Head.Load(), confirmed: log.Flushed.Load(),
		activity: activityOf(opts, image), checkpoint: checkpoint{position: log.Flushed.Load(), at: now},
	}
	p.Obey(last, now)
	for _, c := range p.peers {
		c.whole = true // they may have followed, so they get the time to say so
	}
	return p
}

// Obey takes the copies and the mode of an order. The Link of a copy that is not in it ends.
func (p *Primary) Obey(o disk.Order, now Instant) {
	p.async, p.minCopies = o.Async, o.MinCopies
	var peers []*peer
	for _, want := range o.Peers {
		c := p.find(want.Node)
		if c == nil {
			c = &peer{node: want.Node, heard: now, compared: now, applied: p.log.Tail.Load()}
		}
		c.pinned, c.scrubDue = want.Pinned, c.scrubDue || o.Scrub != p.scrub && c.whole
		peers = append(peers, c)
	}
	for _, c := range p.peers {
		if !slices.Contains(peers, c) {
			c.link = nil
		}
	}
	p.peers, p.scrub = peers, o.Scrub
	p.Tick(now)
}

func (p *Primary) find(node string) *peer {
	if at := slices.IndexFunc(p.peers, func(c *peer) bool { return c.node == node }); at >= 0 {
		return p.peers[at]
	}
	return nil
}

func (p *Primary) size() int64 { return int64(len(p.touched)) * int64(p.opts.Piece) }

// Tick notices copies that have fallen silent. Call it by NextTick, and then look again at what waits.
func (p *Primary) Tick(now Instant) {
	p.now = max(p.now, now)
	for _, c := range p.peers {
		c.silent = p.now >= c.heard+Silence
	}
}

// NextTick is how long the next Tick may wait. A primary that is cut off has to notice that before a copy takes over.
func (p *Primary) NextTick() time.Duration {
	wait := PingEvery
	for _, c := range p.peers {
		if !c.silent {
			wait = min(wait, c.heard+Silence-p.now)
		}
	}
	return wait
}

// awaits reports whether a flush waits for a copy.
func (p *Primary) awaits(c *peer) bool {
	return p.opts.Ablate != WaitRule && (c.pinned || !p.async && c.whole && !c.silent)
}

// fits reports whether a record can be appended without overwriting what a copy is still to get. Otherwise a slow copy that is being mended
// would never arrive.
func (p *Primary) fits(data int) bool {
	end := p.log.Head.Load() + uint64(HeaderBytes+data)
	for _, c := range p.peers {
		mended := !p.async && !c.silent && c.link != nil && c.link.phase == disk.Mending
		if (p.awaits(c) || mended) && end > c.applied+uint64(len(p.log.Ring)) {
			return false
		}
	}
	return true
}

func (p *Primary) add(r record) (end uint64) {
	p.header = r.appendHeader(p.header[:0])
	return p.log.add(p.header, r.data)
}

// Write writes up to Options.WriteMax bytes to the image, and then to the log. It may fail with ErrFull.
func (p *Primary) Write(data []byte, at int64) error {
	piece := int64(p.opts.Piece)
	touch := func(position uint64) {
		p.touched[at/piece], p.touched[(at+int64(len(data))-1)/piece] = position, position
	}
	if len(data) == 0 || len(data) > p.opts.WriteMax() || at < 0 || at > p.size()-int64(len(data)) {
		return fmt.Errorf("a write of %d bytes at %d does not fit", len(data), at)
	}
	// After a Resume, a write that has to wait may be in the image already. So it is entered, and a scrub must not report it as damage.
	if err := p.activity.enter(at, len(data)); err != nil {
		return err
	}
	if !p.fits(len(data)) {
		touch(math.MaxUint64)
		return ErrFull
	}
	if err := p.image.Write(data, at); err != nil {
		return err
	}
	touch(p.add(record{kind: write, a: uint64(at), data: data}))
	return nil
}

// Flush has the copies sync, or fails with ErrFull. The caller syncs the image meanwhile, and acknowledges when that is done and
// the position is Confirmed.
func (p *Primary) Flush() (position uint64, err error) {
	if !p.fits(0) {
		return 0, ErrFull
	}
	position = p.add(record{kind: flush})
	p.log.Flushed.Store(position)
	return position, nil
}

// Checkpoint makes one if that is due, and reports whether the log has grown by it. Call it after Tick. None is made while a copy is
// away, so that the activity logs keep all that it misses.
func (p *Primary) Checkpoint() (made bool, err error) {
	last := &p.checkpoint
	due := last.wanted && p.now >= last.at+PingEvery || len(p.activity.written.list) > 0 && p.now >= last.at+CheckpointEvery
	lags := func(c *peer) bool { return c.phase() != disk.Following || c.synced < last.position }
	if !due || p.opts.Regions == 0 || len(p.peers) == 0 || slices.ContainsFunc(p.peers, lags) || !p.fits(0) {
		return false, nil
	}
	if err := p.image.Sync(); err != nil {
		return false, err
	}
	// A disk that was put back can repeat a term and a position, but hardly at the same nanosecond.
	name := fnv.New64a()
	fmt.Fprint(name, p.image.Label().ID, p.term, p.log.Head.Load(), int64(p.now))
	id := max(name.Sum64(), 1)
	*last = checkpoint{position: p.add(record{kind: flush, a: id}), at: p.now}
	p.log.Flushed.Store(last.position)
	return true, p.activity.checkpoint(id)
}

// Confirmed reports whether enough copies have synced a flush.
func (p *Primary) Confirmed(position uint64) bool {
	have := 1
	for _, c := range p.peers {
		if c.whole && c.synced >= position {
			have++
		} else if p.awaits(c) {
			return false
		}
	}
	if p.deposed || have < p.minCopies {
		return false
	}
	p.confirmed = max(p.confirmed, position)
	return true
}

// Unreadable takes the error of a read. If a copy can take over with all the data, the image counts as failed, so that it does.
// Otherwise one bad block must not cost the whole volume.
func (p *Primary) Unreadable(cause error) {
	if slices.ContainsFunc(p.peers, func(c *peer) bool { return c.pinned && p.current(c) }) {
		label := p.image.Label()
		label.Fail(cause)
		_ = p.image.Relabel(label) // if that fails, the label says Failed as well
	}
}

// current reports whether a copy has every acknowledged flush, and the next one waits for it.
func (p *Primary) current(c *peer) bool {
	return c.phase() == disk.Following && (!p.async || c.pinned) && c.synced >= p.confirmed
}

// Grow enlarges the volume. It may fail with ErrFull.
func (p *Primary) Grow(size int64) error {
	pieces := int(size / int64(p.opts.Piece))
	if pieces <= len(p.touched) {
		return nil
	}
	if !p.fits(0) {
		return ErrFull
	}
	if err := p.image.Resize(size); err != nil {
		return err
	}
	// The new pieces count as written: a former primary may have grown by itself, and have something in them.
	end := p.add(record{kind: grow, a: uint64(size)})
	p.touched = append(p.touched, slices.Repeat([]uint64{end}, pieces-len(p.touched))...)
	return nil
}

// Describe fills in Deposed, Held and Copies, by the Mount that s has.
func (p *Primary) Describe(s *disk.State) {
	s.Deposed, s.Held, s.Copies = p.deposed, p.deposed, nil
	have := 1
	for _, c := range p.peers {
		cs := disk.CopyState{Node: c.node, Seat: c.seat, Phase: c.phase(), Current: p.current(c), Differs: slices.Clone(c.differs)}
		switch {
		case cs.Phase == disk.Comparing || cs.Phase == disk.Mending:
			cs.Percent = int(100 * c.link.next / max(c.link.end, 1))
		case c.whole && c.seat != "" && (!cs.Current || s.Mount != disk.Mounted):
			cs.Lag = int64(p.log.Head.Load() - c.synced)
		}
		if cs.Phase >= disk.Connecting {
			have++
		} else {
			s.Held = s.Held || c.pinned
		}
		s.Copies = append(s.Copies, cs)
	}
	s.Held = s.Held || have < p.minCopies
}

func (c *peer) phase() disk.Phase {
	switch {
	case c.silent:
		return disk.Away
	case c.link != nil && c.link.greeted:
		return c.link.phase
	case c.whole:
		return disk.Connecting
	}
	return disk.Away
}
