package testnet

import (
	"slices"
	"time"

	"holon/node/core"
	"holon/p2p"
)

// edgeFeature: the nodes have the profile for slow links, and take ten times as long to notice a fault.
var edgeFeature = feature{
	name: "edge",
	tune: func(h *history) {
		h.Edge = true
		h.slowTo(time.Second)
		h.calmFor(3 * time.Minute)
	},
}

// thinLinkFeature: the last node is behind a line of 128 to 512 kbit/s.
var thinLinkFeature = feature{
	name:  "thin-link",
	needs: []string{"edge"},
	join: func(w *World) role {
		rng := w.net.rng
		w.net.narrow(w.nodes[len(w.nodes)-1], 128_000<<rng.IntN(3), time.Duration(20+rng.IntN(130))*time.Millisecond)
		return role{}
	},
}

// link is a thin line between one node and all others.
type link struct{ down, up line }

// narrow puts a node behind a link with a bandwidth in each direction, and a delay one way.
func (n *network) narrow(one *Node, bitsPerSecond int, delay time.Duration) *link {
	way := line{net: n, perPacket: linkPacket * 8 * time.Second / time.Duration(bitsPerSecond), delay: delay}
	n.thin[one] = &link{way, way}
	return n.thin[one]
}

const linkPacket = 1200 // bytes

// line is one direction of a link. As on a real mesh, the frames between two nodes keep their order, and the
// streams of several pairs take turns by the packet. A status replaces one that still waits. Nothing is compressed, and no other
// frame overtakes.
type line struct {
	net              *network
	perPacket, delay time.Duration
	streams          []*queued // that have something to send, the next one first
	busy             bool
	carried          int           // bytes
	stall            time.Duration // the next packet takes so much longer
}

// queued is the frames that one node has for another.
type queued struct {
	from, to *Node
	boot     int // of to
	frames   [][]byte
	done     int           // bytes of the first frame
	told     time.Duration // when its progress was reported, or it began
}

func (l *line) add(from, to *Node, frame []byte) {
	at := slices.IndexFunc(l.streams, func(q *queued) bool { return q.from == from && q.to == to && q.boot == to.boot })
	if at < 0 {
		at, l.streams = len(l.streams), append(l.streams, &queued{from: from, to: to, boot: to.boot})
	}
	q := l.streams[at]
	waiting := q.frames[min(len(q.frames), 1):]
	if older := slices.IndexFunc(waiting, core.IsStatus); older >= 0 && core.IsStatus(frame) {
		waiting[older] = frame
		return
	}
	q.frames = append(q.frames, frame)
	if !l.busy {
		l.next()
	}
}

// next sends one packet.
func (l *line) next() {
	w := l.net.w
	passes := func(q *queued) bool {
		return l.net.carries(q.from, q.to) && q.to.boot == q.boot && q.to.admits(q.from.peer)
	}
	l.streams = slices.DeleteFunc(l.streams, func(q *queued) bool { return len(q.frames) == 0 || !passes(q) })
	if l.busy = len(l.streams) > 0; !l.busy {
		return
	}
	q := l.streams[0]
	l.streams = append(l.streams[1:], q)
	frame := q.frames[0]
	if q.done == 0 {
		q.told = w.now
	}
	size := min(len(frame)-q.done, linkPacket)
	takes := l.perPacket*time.Duration(size)/linkPacket + l.stall
	l.stall = 0
	arrive := func(do func()) {
		w.after(takes+l.delay, func() {
			if passes(q) {
				do()
			}
		})
	}
	switch q.done, l.carried = q.done+size, l.carried+size; {
	case q.done == len(frame):
		q.frames, q.done = q.frames[1:], 0
		arrive(func() { q.to.deliver(q.from.peer, frame) })
	case w.now >= q.told+p2p.ReceivingEvery:
		q.told = w.now
		arrive(func() { q.to.hear(core.Receiving{From: q.from.peer}) })
	}
	w.after(takes, l.next)
}
