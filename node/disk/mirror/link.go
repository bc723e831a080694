package mirror

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"strings"

	"holon/node/disk"
)

// Link is the primary's end of one connection to a copy.
type Link struct {
	p    *Primary
	c    *peer
	size int64 // that the hello names

	helloed, greeted bool
	phase            disk.Phase
	sent             uint64 // of the log
	pinged           Instant
	activity         activity // of the copy, when it was greeted

	// A pass goes over the pieces from next to end, with some questions open.
	next, end uint64
	open      int
	start     uint64   // the head of the log when it began
	logged    *regions // if a comparison goes by the activity logs: the primary's, when it began
	found     []int64  // by a scrub
	checked   Instant  // when that last asked
	answered  []record // sums, for which fills are yet to be sent
	wholeAt   uint64   // the head of the log after the last fill; 0: that is not sent yet
	closing   bool     // whole has been sent
	passTurn  bool     // the log has had the last one

	// Only Load uses these.
	pieces pieces
	buf    []byte
}

var errReplaced = errors.New("the connection is no longer wanted")

// Connect begins a connection to a copy, and ends an earlier one. It returns nil if the node is no copy.
func (p *Primary) Connect(node string) *Link {
	c := p.find(node)
	if c == nil {
		return nil
	}
	c.link = &Link{
		p: p, c: c, size: p.size(), pinged: p.now,
		pieces: pieces{image: p.image, opts: p.opts}, buf: make([]byte, 0, p.opts.RecordMax()),
	}
	return c.link
}

// Close says that the connection has ended.
func (l *Link) Close() {
	if l.c.link == l {
		l.c.link = nil
	}
}

// Task is something to send.
type Task struct {
	text  []byte
	about record // a check without its sum, or the sums for which fills are due
}

// Next returns what is to be sent next, if anything. Each Task is to be given to Load before Next is called again. Call it
// after everything that changes the primary, and at Due.
func (l *Link) Next(now Instant) (t Task, ok bool, err error) {
	p, head := l.p, l.p.log.Head.Load()
	switch p.now = max(p.now, now); {
	case l.c.link != l:
		return t, false, errReplaced
	case !l.helloed:
		l.helloed = true
		return l.say(record{kind: hello, a: p.term, b: uint64(l.size), data: []byte{1}}), true, nil
	case !l.greeted:
		return t, false, nil
	case l.sent != 0 && !p.log.holds(l.sent):
		l.c.whole = false
		return t, false, ErrOverrun
	}
	behind := l.sent != 0 && l.sent < head
	if !behind || l.passTurn {
		if t, ok = l.pass(); ok {
			l.passTurn = false
			return t, true, nil
		}
	}
	if behind {
		t.text, l.passTurn = p.log.records(l.sent, l.buf), true
		l.sent += uint64(len(t.text))
		return t, true, nil
	}
	if p.now >= l.pinged+PingEvery {
		l.pinged = p.now
		return l.say(record{kind: ping}), true, nil
	}
	return t, false, nil
}

// Due is when Next has something even if nothing happens.
func (l *Link) Due() Instant {
	switch {
	case !l.greeted:
		return l.p.now + PingEvery
	case l.phase == disk.Following && l.next < l.end && l.open == 0:
		return min(l.checked+scrubPause, l.pinged+PingEvery)
	}
	return l.pinged + PingEvery
}

func (l *Link) say(r record) Task { return Task{text: r.append(l.buf[:0])} }

// Load gives the bytes of a task to send, which may block. It may read the image, so it is the one method that may run beside the others.
// What it reads is no older than the part of the log that was sent before, and what is newer follows in the log.
func (l *Link) Load(t Task, send func([]byte) error) error {
	if t.text != nil {
		if kind(t.text[0]) == ping {
			l.pieces.buf = nil // an idle volume needs none
		}
		return send(t.text)
	}
	piece, err := l.pieces.read(t.about.a)
	if err != nil {
		return err
	}
	if t.about.kind == check {
		sum := sumOf(piece)
		t.about.data = sum[:]
		return send(t.about.append(l.buf[:0]))
	}
	opts, from := l.pieces.opts, 0 // of the blocks that differ and are not sent yet
	for at := 0; at <= len(piece) && err == nil; at += opts.Block {
		same := at == len(piece)
		if !same {
			sum := sumOf(piece[at:][:opts.Block])
			same = bytes.Equal(sum[:], t.about.data[at/opts.Block*sumBytes:][:sumBytes])
		}
		if from < at && (same || at-from == opts.WriteMax()) {
			err = send(record{kind: fill, a: t.about.a*uint64(opts.Piece) + uint64(from), data: piece[from:at]}.append(l.buf[:0]))
			from = at
		}
		if same {
			from = at + opts.Block
		}
	}
	return err
}

// pass takes the next step of a comparison, a mending or a scrub.
func (l *Link) pass() (t Task, ok bool) {
	switch {
	case l.phase == disk.Following:
		return l.scrub()
	case l.phase == disk.Mending:
		return l.mend()
	case l.c.pinned: // it may count as current, so it must not become Inconsistent
		return t, false
	case l.phase == disk.Behind && l.c.base == 0:
		l.beginPass(disk.Comparing, l.size)
		if l.c.suspects = make([]bool, l.end); l.p.activity.meets(&l.activity) {
			l.logged = new(l.p.activity.written)
		}
	}
	for l.phase == disk.Comparing && l.logged != nil && l.next < l.end && !l.logged.has(l.next) && !l.activity.written.has(l.next) {
		l.next++
	}
	switch {
	case l.phase == disk.Comparing && l.next < l.end && l.open < asksMax:
		l.next, l.open = l.next+1, l.open+1
		return Task{about: record{kind: check, a: l.next - 1}}, true
	case l.phase == disk.Comparing && l.open > 0:
		return t, false
	case l.phase == disk.Comparing:
		l.c.base, l.c.compared, l.c.differs = l.start, l.p.now, nil
		l.c.scrubDue = l.c.scrubDue || l.logged != nil // the logs know nothing of what a disk or a person has changed
		if l.p.opts.Ablate == TouchRule {
			l.c.base = l.p.log.Head.Load()
		}
	}
	size := l.p.size()
	l.beginPass(disk.Mending, size)
	l.sent, l.c.applied, l.c.synced = l.start, l.start, 0
	return l.say(record{kind: begin, a: l.start, b: uint64(size)}), true
}

func (l *Link) beginPass(phase disk.Phase, size int64) {
	l.phase, l.next, l.end, l.start = phase, 0, uint64(size)/uint64(l.p.opts.Piece), l.p.log.Head.Load()
}

func (l *Link) mend() (t Task, ok bool) {
	if len(l.answered) > 0 {
		t.about, l.answered, l.open = l.answered[0], l.answered[1:], l.open-1
		return t, true
	}
	for l.next < l.end && !l.suspect(l.next) {
		l.next++
	}
	switch {
	case l.next < l.end && l.open < asksMax:
		l.next, l.open = l.next+1, l.open+1
		return l.say(record{kind: ask, a: l.next - 1}), true
	case l.open > 0 || l.closing:
		return t, false
	}
	// The fills may be as new as the log is now, so the copy is whole only after that much of it.
	l.wholeAt = cmp.Or(l.wholeAt, l.p.log.Head.Load())
	l.closing = l.sent >= l.wholeAt
	return l.say(record{kind: whole}), l.closing
}

// suspect reports whether a piece may differ. Those beyond the comparison were added since the hello.
func (l *Link) suspect(piece uint64) bool {
	known := l.c.suspects
	return l.p.touched[piece] > l.c.base || known != nil && (piece >= uint64(len(known)) || known[piece])
}

// scrub checks one piece at a time, whenever the copy has been sent all of the log.
func (l *Link) scrub() (t Task, ok bool) {
	p, c := l.p, l.c
	if l.next == l.end && l.open == 0 && (c.scrubDue || p.now >= c.compared+ScrubEvery) {
		l.beginPass(disk.Following, p.size())
		c.scrubDue, l.found = false, nil
	}
	if l.next == l.end || l.open > 0 || l.sent < p.log.Head.Load() || p.now < l.checked+scrubPause {
		return t, false
	}
	l.next, l.open, l.checked = l.next+1, 1, p.now
	return Task{about: record{kind: check, a: l.next - 1, b: l.sent}}, true
}

// Receive takes one answer of the copy. An error ends the connection.
func (l *Link) Receive(text []byte, now Instant) error {
	r, err := parse(text)
	switch {
	case err != nil:
		return err
	case l.c.link != l:
		return errReplaced
	case !l.expects(r):
		return r.misplaced()
	}
	c := l.c
	switch r.kind {
	case welcome:
		if r.a > l.p.term {
			l.p.deposed = true
			return ErrDeposed
		}
		seat, logged, _ := strings.Cut(string(r.data), "\n")
		l.activity = parseActivity(logged)
		l.welcomed(seat, r.b)
	case ready:
		l.phase, l.closing, c.whole, c.suspects = disk.Following, false, true, nil
		l.p.checkpoint.wanted = true
		fallthrough
	case progress:
		l.progressed(r.a, r.b)
	case verdict:
		l.judged(r)
	case sums:
		r.data = slices.Clone(r.data)
		l.answered = append(l.answered, r)
	}
	l.p.now = max(l.p.now, now)
	c.heard, c.silent = l.p.now, false
	return nil
}

func (l *Link) expects(r record) bool {
	if !l.greeted {
		return r.kind == welcome && len(r.data) <= l.p.opts.welcomeMax()
	}
	switch opts := l.p.opts; r.kind {
	case progress:
		return l.sent == 0 || r.a <= l.sent && r.b <= r.a
	case ready:
		return l.closing && r.a <= l.sent && r.b <= r.a
	case verdict:
		return l.phase != disk.Mending && l.open > 0 && r.a < l.next
	case sums:
		return l.phase == disk.Mending && l.open > len(l.answered) && r.a < l.next && len(r.data) == opts.Piece/opts.Block*sumBytes
	}
	return false
}

func (l *Link) welcomed(seat string, position uint64) {
	c := l.c
	if seat != c.seat {
		c.seat, c.base, c.suspects, c.differs = seat, 0, nil, nil
	}
	l.greeted, l.phase = true, disk.Behind
	if c.whole = l.p.log.holds(position); c.whole {
		l.phase, l.sent, c.suspects = disk.Following, position, nil
		l.progressed(position, position)
		l.p.checkpoint.wanted = l.p.checkpoint.wanted || !l.p.activity.meets(&l.activity)
	}
}

// progressed ignores the answers to pings that were sent before the copy had its place.
func (l *Link) progressed(applied, synced uint64) {
	c := l.c
	switch {
	case l.phase == disk.Mending:
		c.applied = max(c.applied, applied)
	case l.phase == disk.Following:
		if c.applied, c.synced, c.base = applied, synced, synced; synced < l.p.born {
			c.base = 0 // this process does not know what was touched before it
		}
	}
}

func (l *Link) judged(r record) {
	c, differs := l.c, len(r.data) > 0
	if l.open--; l.phase == disk.Comparing {
		c.suspects[r.a] = differs
		return
	}
	// A piece that was written after the check was sent may have been read with that write, and is left out.
	if differs && l.p.touched[r.a] <= r.b && len(l.found) < differsMax {
		l.found = append(l.found, int64(r.a)*int64(l.p.opts.Piece))
		c.differs = l.found
	}
	if l.next == l.end {
		c.compared, c.differs = l.p.now, l.found
	}
}
