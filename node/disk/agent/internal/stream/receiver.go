package stream

import (
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"holon/node/disk"
	"holon/node/disk/mirror"
)

// Receiver lets one connection at a time write to an image. It is safe for concurrent use.
type Receiver struct {
	image   Image
	place   mirror.Place
	changed chan struct{}
	heard   atomic.Int64 // a mirror.Instant; 0: never
	problem atomic.Pointer[string]

	mu      sync.Mutex
	seat    string
	peers   []disk.Peer
	current *incoming
}

type incoming struct {
	conn net.Conn
	key  [32]byte
	done chan struct{} // closed when it no longer uses the image
}

// NewReceiver accepts nobody yet. changed is poked when Describe may say something new.
func NewReceiver(image Image, place mirror.Place, changed chan struct{}) *Receiver {
	return &Receiver{image: image, place: place, changed: changed}
}

// Obey says from whom a stream is taken. When it returns, nobody else writes to the image.
func (r *Receiver) Obey(seat string, peers []disk.Peer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	same := seat == r.seat
	if r.seat, r.peers = seat, peers; r.current != nil && (!same || !r.accepts(r.current.key)) {
		r.displace()
	}
	if len(peers) == 0 {
		r.heard.Store(0)
		r.problem.Store(nil)
	}
}

func (r *Receiver) accepts(key [32]byte) bool {
	return key != [32]byte{} && slices.ContainsFunc(r.peers, func(p disk.Peer) bool { return p.Key == key })
}

func (r *Receiver) displace() {
	if r.current != nil {
		r.current.conn.Close()
		<-r.current.done
		r.current = nil
	}
}

// Describe says until when the image Follows if nothing more is heard, and what keeps it from that.
func (r *Receiver) Describe() (until mirror.Instant, problem string) {
	if heard := r.heard.Load(); heard != 0 {
		until = mirror.Instant(heard) + mirror.FollowsFor
	}
	if p := r.problem.Load(); p != nil {
		problem = *p
	}
	return until, problem
}

// Serve takes the stream of a connection that has Asked for this volume, and has proven a key. Closing conn must not block.
func (r *Receiver) Serve(conn net.Conn, key [32]byte) {
	r.mu.Lock()
	welcome := r.accepts(key)
	if r.mu.Unlock(); !welcome {
		Refuse(conn)
		return
	}
	if writeText(conn, "") != nil {
		return
	}
	in, self := newRecords(conn, mirror.Real.RecordMax()), &incoming{conn, key, make(chan struct{})}
	defer close(self.done)
	first, err := in.next()
	if err != nil {
		return
	}
	end, answer := r.greet(self, first)
	for {
		if len(answer) > 0 {
			_ = conn.SetWriteDeadline(time.Now().Add(patience))
			if _, err := conn.Write(answer); err != nil {
				return
			}
		}
		if end == nil || r.image.Pace() != nil {
			poke(r.changed)
			return
		}
		text, err := in.next()
		if err != nil {
			return
		}
		if answer, err = r.receive(end, text); err != nil {
			return
		}
	}
}

// greet holds the lock until the label has the term of the connection, so that no earlier one can displace it. end is nil if the
// connection is to end after the answer.
func (r *Receiver) greet(self *incoming, first []byte) (end *mirror.Copy, answer []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if answer = mirror.Stale(mirror.Real, first, r.image.Label()); answer != nil || !r.accepts(self.key) {
		return nil, answer
	}
	r.displace()
	r.current, end = self, mirror.NewCopy(mirror.Real, r.image, r.place, r.seat)
	answer, err := r.receive(end, first)
	if err != nil {
		return nil, nil
	}
	r.problem.Store(nil)
	poke(r.changed)
	return end, answer
}

func (r *Receiver) receive(end *mirror.Copy, text []byte) ([]byte, error) {
	before := r.image.Label()
	answer, err := end.Receive(text)
	if err != nil && !errors.Is(err, mirror.ErrGarbled) {
		r.problem.Store(new(err.Error()))
	}
	now := Now()
	if last := mirror.Instant(r.heard.Swap(int64(now))); err != nil || now >= last+mirror.FollowsFor || r.image.Label() != before {
		poke(r.changed)
	}
	return answer, err
}
