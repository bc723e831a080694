package testnet

import (
	"slices"
	"time"

	nodedisk "holon/node/disk"
	"holon/node/disk/mirror"
)

const (
	streamWindow   = 3                      // sends on their way before the next one waits
	streamPatience = 10 * time.Second       // of a primary whose copy does not answer
	streamRetry    = 200 * time.Millisecond // of what a link has lost
)

// stream is a connection from a primary to a copy. As with TCP, what a broken link holds up arrives late and in order, or never.
type stream struct {
	from, to *engine
	volume   string
	node     string // the copy's

	source *attached // nil once the primary's end is closed
	term   *term
	link   *mirror.Link
	task   *mirror.Task // that is yet to be loaded
	heard  time.Duration
	sink   *attached // nil before the hello, and once the copy's end is closed
	copy   *mirror.Copy

	down, up pipe
}

// pipe is one direction of a stream.
type pipe struct {
	waiting []func()
	moving  bool
}

func (es *engines) dial(e *engine, volume string, s *attached, peer nodedisk.Peer) {
	w := es.w
	at := slices.IndexFunc(w.nodes, func(n *Node) bool { return string(n.peer) == peer.Address })
	if at < 0 || !es.on(w.nodes[at]).on || es.on(w.nodes[at]).killed || !es.open(e.n, w.nodes[at]) || !es.open(w.nodes[at], e.n) || es.rng.IntN(4) != 0 {
		return
	}
	s.out[peer.Node] = &stream{from: e, to: es.on(w.nodes[at]), volume: volume, node: peer.Node, source: s, term: s.term, link: s.primary.Connect(peer.Node), heard: w.now}
}

func (st *stream) send(p *pipe, arrive func()) {
	if p.waiting = append(p.waiting, arrive); !p.moving {
		st.move(p, 0)
	}
}

func (st *stream) move(p *pipe, tries int) {
	w, from, to := st.from.n.w, st.from, st.to
	if p == &st.up {
		from, to = to, from
	}
	if p.moving = len(p.waiting) > 0 && time.Duration(tries)*streamRetry < 2*streamPatience; !p.moving {
		return
	}
	w.after(time.Duration(1+w.engines.rng.Int64N(int64(w.cfg.DelayMax))), func() {
		if !w.engines.open(from.n, to.n) {
			w.after(streamRetry, func() { st.move(p, tries+1) })
			return
		}
		arrive := p.waiting[0]
		p.waiting = p.waiting[1:]
		if to.do(arrive); p == &st.down && len(p.waiting) == streamWindow-1 {
			from.do(func() {})
		}
		st.move(p, 0)
	})
}

// pump sends what the primary has for the copy.
func (st *stream) pump() {
	now := st.from.n.w.now
	for st.source != nil && len(st.down.waiting) < streamWindow {
		if st.task == nil {
			task, ok, err := st.link.Next(now)
			if err != nil {
				st.close()
			}
			if !ok {
				break
			}
			if st.task = &task; st.from.n.w.engines.rng.IntN(8) == 0 {
				break // the pod writes before the image is read
			}
		}
		_ = st.link.Load(*st.task, func(text []byte) error { // neither reading nor sending fails here
			text = slices.Clone(text)
			st.send(&st.down, func() { st.receive(text) })
			return nil
		})
		st.task = nil
	}
	if now > st.heard+streamPatience {
		st.close()
	}
}

// accept takes the hello, unless the node is no copy of that primary.
func (st *stream) accept(hello []byte) bool {
	e := st.to
	s, image := e.served[st.volume], e.images[st.volume]
	if s == nil || image == nil || s.order.Role != nodedisk.Copy || !slices.ContainsFunc(s.order.Peers, func(p nodedisk.Peer) bool { return p.Node == st.from.n.name }) {
		return false
	}
	if answer := mirror.Stale(e.options(), hello, image.label); answer != nil {
		st.answer(answer)
		return false
	}
	s.in.hangUp()
	s.in, st.sink, st.copy = st, s, mirror.NewCopy(e.options(), image, s.place, s.order.Seat)
	return true
}

func (st *stream) receive(text []byte) {
	if st.copy == nil && (st.source == nil || !st.accept(text)) || st.sink == nil {
		st.send(&st.up, st.close)
		return
	}
	image, w := st.to.images[st.volume], st.to.n.w
	c := w.engines.chronicle(st.volume)
	for len(text) > 0 {
		mended, had := image.label.Inconsistent, c.holds(image.blocks)
		answer, err := st.copy.Receive(text[:mirror.Length(text)])
		if err != nil {
			st.hangUp()
			return
		}
		if had && !c.holds(image.blocks) && st.term != c.terms[len(c.terms)-1] {
			w.violate("anytime: a former primary overwrites an acknowledged write to %s on %s (D5)", st.volume, st.node)
		}
		if mended && !image.label.Inconsistent {
			w.Counts.CatchUps++
			c.judge(st.to.n, image)
		}
		st.answer(answer)
		st.sink.heard, text = w.now, text[mirror.Length(text):]
	}
}

func (st *stream) answer(text []byte) {
	if text = slices.Clone(text); len(text) == 0 {
		return
	}
	st.send(&st.up, func() {
		if st.heard = st.from.n.w.now; st.source != nil && st.link.Receive(text, st.heard) != nil {
			st.close()
		}
	})
}

// close ends the primary's end.
func (st *stream) close() {
	if st.source != nil {
		st.link.Close()
		delete(st.source.out, st.node)
		st.source = nil
	}
}

// hangUp ends the copy's end, if there is a stream.
func (st *stream) hangUp() {
	if st != nil && st.sink != nil {
		st.vanish(true)
		st.send(&st.up, st.close)
	}
}

// vanish ends one end without a word to the other.
func (st *stream) vanish(sink bool) {
	switch {
	case st == nil:
	case !sink:
		st.source = nil
	case st.sink != nil:
		st.sink.in, st.sink = nil, nil
	}
}
