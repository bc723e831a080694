package stream

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"holon/node/disk"
	"holon/node/disk/mirror"
)

// unsentMax is how many bytes of writes may wait for the next flush or ping before they are sent. That saves packets.
const unsentMax = 128 << 10

// Dial connects to the engine at an address, which has to prove a key. Closing the connection must not block.
type Dial func(ctx context.Context, address string, key [32]byte) (net.Conn, error)

// Sender is a volume on its primary, for one term. It implements fuse.Device, and is safe for concurrent use.
type Sender struct {
	volume  string
	image   Image
	dial    Dial
	changed chan struct{}
	ended   atomic.Bool // set under mu
	running sync.WaitGroup

	mu      sync.Mutex
	moved   sync.Cond // a copy has answered, or is no longer waited for
	primary *mirror.Primary
	feeders []*feeder
	unsent  int
	async   bool
	steady  bool // no answer of a copy would change what Describe has said
}

// ErrEnded fails all I/O of a node that is no longer the primary.
var ErrEnded = errors.New("this node is no longer the primary of the volume")

// NewSender feeds nobody before Obey. changed is poked when Describe may say something new.
func NewSender(volume string, image Image, primary *mirror.Primary, dial Dial, changed chan struct{}) *Sender {
	s := &Sender{volume: volume, image: image, primary: primary, dial: dial, changed: changed}
	s.moved.L = &s.mu
	return s
}

// Obey takes an order, notices copies that have fallen silent, and makes checkpoints. Describe says when to call it again.
func (s *Sender) Obey(o disk.Order) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.primary.Obey(o, Now())
	if made, _ := s.primary.Checkpoint(); made { // a failure is in the label
		s.send()
	}
	s.async = o.Async
	s.feeders = slices.DeleteFunc(s.feeders, func(f *feeder) bool {
		if slices.ContainsFunc(o.Peers, f.feeds) {
			return false
		}
		f.stop()
		return true
	})
	for _, peer := range o.Peers {
		if !slices.ContainsFunc(s.feeders, func(f *feeder) bool { return f.feeds(peer) }) {
			s.feeders = append(s.feeders, s.feed(peer))
		}
	}
	s.moved.Broadcast()
}

// Send has the copies sent what is due. Call it after an order that is new.
func (s *Sender) Send() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.send()
}

func (s *Sender) send() {
	s.unsent = 0
	for _, f := range s.feeders {
		poke(f.due)
	}
}

// Describe fills in what only a primary knows, by the Mount that state has. It returns how long the next Obey may wait.
func (s *Sender) Describe(state *disk.State) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.primary.Describe(state)
	s.steady = state.Mount == disk.Mounted
	for i := range state.Copies {
		c := &state.Copies[i]
		s.steady = s.steady && (c.Current || s.async && c.Phase == disk.Following)
		if at := slices.IndexFunc(s.feeders, func(f *feeder) bool { return f.peer.Node == c.Node }); at >= 0 && c.Phase == disk.Away {
			c.Problem = s.feeders[at].problem
		}
	}
	return s.primary.NextTick()
}

// Close fails all I/O for good. When it returns, nothing writes to the image or uses the log.
func (s *Sender) Close() {
	s.mu.Lock()
	s.ended.Store(true)
	for _, f := range s.feeders {
		f.stop()
	}
	s.moved.Broadcast()
	s.mu.Unlock()
	s.running.Wait()
}

// Ended reports whether Close has been called.
func (s *Sender) Ended() bool { return s.ended.Load() }

// Grow enlarges the volume. It may fail with mirror.ErrFull.
func (s *Sender) Grow(size int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.send()
	return s.primary.Grow(size)
}

// Size implements fuse.Device.
func (s *Sender) Size() int64 { return s.image.Label().Size }

// Read implements fuse.Device. It looks at the term afterwards, since the image may be a copy of the next one by then.
func (s *Sender) Read(p []byte, at int64) error {
	err := s.image.Read(p, at)
	if s.ended.Load() {
		return ErrEnded
	}
	if errors.Is(err, syscall.EIO) {
		s.mu.Lock()
		s.primary.Unreadable(err)
		s.mu.Unlock()
	}
	return s.paced(err)
}

func (s *Sender) paced(err error) error {
	if err == nil {
		err = s.image.Pace()
	}
	if err != nil {
		poke(s.changed)
	}
	return err
}

// withRoom repeats a change until the log has room for it. The caller has the lock.
func (s *Sender) withRoom(change func() error) error {
	for !s.ended.Load() {
		if err := change(); !errors.Is(err, mirror.ErrFull) {
			return err
		}
		s.send()
		s.moved.Wait()
	}
	return ErrEnded
}

// Write implements fuse.Device.
func (s *Sender) Write(p []byte, at int64) error {
	s.mu.Lock()
	err := s.withRoom(func() error { return s.primary.Write(p, at) })
	if s.unsent += len(p); s.unsent >= unsentMax {
		s.send()
	}
	s.mu.Unlock()
	return s.paced(err)
}

// Sync syncs the image and has the copies do so, but does not wait for them.
func (s *Sender) Sync() (position uint64, err error) {
	s.mu.Lock()
	err = s.withRoom(func() (err error) {
		position, err = s.primary.Flush()
		return err
	})
	s.send()
	if s.mu.Unlock(); err == nil {
		err = s.image.Sync()
	}
	return position, s.paced(err)
}

// Flush implements fuse.Device. It waits for the copies for as long as this node is the primary.
func (s *Sender) Flush() error {
	position, err := s.Sync()
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for !s.ended.Load() {
		if s.primary.Confirmed(position) {
			return nil
		}
		s.moved.Wait()
	}
	return ErrEnded
}
