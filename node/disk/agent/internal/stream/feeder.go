package stream

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"holon/node/disk"
	"holon/node/disk/mirror"
	"holon/node/internal/lib/progress"
)

// A copy whose process restarts has to be found again well within mirror.Silence.
const (
	redialFirst = 20 * time.Millisecond
	redialMax   = 500 * time.Millisecond
	// knockEvery is how often a new connection is tried beside one that is silent.
	knockEvery     = 200 * time.Millisecond
	keepAliveAfter = 2 * mirror.PingEvery
)

// feeder keeps a connection to one copy at one address.
type feeder struct {
	s       *Sender
	peer    disk.Peer
	stop    context.CancelFunc
	due     chan struct{}
	problem string // under the Sender's lock
}

func (f *feeder) feeds(p disk.Peer) bool {
	return p.Node == f.peer.Node && p.Address == f.peer.Address && p.Key == f.peer.Key
}

func (s *Sender) feed(peer disk.Peer) *feeder {
	ctx, stop := context.WithCancel(context.Background())
	f := &feeder{s: s, peer: peer, stop: stop, due: make(chan struct{}, 1)}
	if peer.Address != "" {
		s.running.Go(func() { f.run(ctx) })
	}
	return f
}

// run tries each of a peer's addresses in turn, and stays with one that has worked.
func (f *feeder) run(ctx context.Context) {
	addresses, pause := strings.Split(f.peer.Address, ","), redialFirst
	for turn := 0; ; pause = min(2*pause, redialMax) {
		address := addresses[turn]
		conn, err := f.s.dial(ctx, address, f.peer.Key)
		if began := Now(); err != nil {
			turn = (turn + 1) % len(addresses)
		} else if err = f.use(ctx, conn, address); Now() > began+redialMax {
			pause = redialFirst
		}
		if turn == 0 || conn != nil { // one sentence for each round, so that it does not keep changing
			f.s.mu.Lock()
			f.problem = address + ": " + explain(err)
			f.s.mu.Unlock()
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
	}
}

// explain leaves out the local port, which is another one at each try.
func explain(err error) string {
	var errno syscall.Errno
	var op *net.OpError
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded), errors.Is(err, context.DeadlineExceeded):
		return "no answer; if that node is up, open this TCP port in its firewall"
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE):
		return "it has closed the connection"
	case !errors.As(err, &op):
		return err.Error()
	case errors.As(err, &errno):
		return errno.Error()
	}
	return op.Err.Error()
}

// use returns why a connection has ended.
func (f *feeder) use(ctx context.Context, conn net.Conn, address string) error {
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	context.AfterFunc(ctx, func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(patience))
	if err := writeText(conn, f.s.volume); err != nil {
		return err
	}
	if refusal, err := readText(conn); err != nil {
		return err
	} else if refusal != "" {
		return errors.New(refusal)
	}
	_ = conn.SetWriteDeadline(time.Time{}) // hear ends the connection when nothing moves
	s := f.s
	s.mu.Lock()
	if ctx.Err() != nil { // it must not displace the link of its successor
		s.mu.Unlock()
		return ctx.Err()
	}
	link := s.primary.Connect(f.peer.Node)
	f.problem, s.steady = "", false
	s.mu.Unlock()

	silence := time.NewTimer(mirror.FollowsFor)
	defer silence.Stop()
	var helpers sync.WaitGroup
	helpers.Go(func() { end(f.hear(conn, link, silence)) })
	helpers.Go(func() { end(f.knock(ctx, conn, address, silence)) })
	idle := time.NewTimer(patience) // tell sets it once it has said hello
	idle.Stop()
	helpers.Go(func() { end(keepAlive(ctx, conn, idle)) })
	end(f.tell(ctx, conn, link, idle))
	helpers.Wait()

	s.mu.Lock()
	defer s.mu.Unlock()
	link.Close()
	s.moved.Broadcast()
	poke(s.changed)
	return context.Cause(ctx)
}

// keepAlive pings while tell waits for the disk, or for the lock of a write that does. A slow primary must not seem dead.
func keepAlive(ctx context.Context, conn net.Conn, idle *time.Timer) error {
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-idle.C:
		}
		if _, err := conn.Write(mirror.Ping()); err != nil {
			return err
		}
		idle.Reset(keepAliveAfter)
	}
}

func (f *feeder) tell(ctx context.Context, conn net.Conn, link *mirror.Link, idle *time.Timer) error {
	send := func(text []byte) error {
		_, err := conn.Write(text)
		idle.Reset(keepAliveAfter)
		return err
	}
	timer := time.NewTimer(0)
	defer timer.Stop()
	for s := f.s; ctx.Err() == nil; {
		s.mu.Lock()
		task, found, err := link.Next(Now())
		due := link.Due()
		s.mu.Unlock()
		if found {
			if err = link.Load(task, send); err == nil {
				err = s.paced(nil)
			}
		}
		if err != nil {
			return err
		}
		if !found {
			timer.Reset(due - Now())
			select {
			case <-ctx.Done():
			case <-f.due:
			case <-timer.C:
			}
		}
	}
	return ctx.Err()
}

var errOvertaken = errors.New("the link was away for a moment")

// knock returns once a new connection gets through while TCP still backs off on the present one. Otherwise a cable that is out
// for 2 s would silence the stream for long enough that a copy takes over.
func (f *feeder) knock(ctx context.Context, conn net.Conn, address string, silence *time.Timer) error {
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-silence.C:
		}
		silence.Reset(knockEvery)
		if progress.BacksOff(conn) && f.answers(ctx, address) && progress.BacksOff(conn) {
			return errOvertaken
		}
	}
}

func (f *feeder) answers(ctx context.Context, address string) bool {
	ctx, cancel := context.WithTimeout(ctx, knockEvery)
	defer cancel()
	conn, err := f.s.dial(ctx, address, f.peer.Key)
	if err == nil {
		conn.Close()
	}
	return err == nil
}

func (f *feeder) hear(conn net.Conn, link *mirror.Link, silence *time.Timer) error {
	for s, in := f.s, newRecords(conn, answerMax); ; {
		text, err := in.next()
		if err != nil {
			return err
		}
		silence.Reset(mirror.FollowsFor)
		s.mu.Lock()
		due := link.Due()
		err = link.Receive(text, Now())
		steady, sooner := s.steady, link.Due() != due
		s.mu.Unlock()
		if err != nil {
			return err
		}
		s.moved.Broadcast()
		if !steady {
			poke(s.changed)
		}
		if !steady || sooner {
			poke(f.due)
		}
	}
}
