package trunk

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/libp2p/go-yamux/v5"

	"holon/node/network"
	"holon/runtime/share"
)

// patience is how long a TCP connection may be idle before it makes room for another one of its own client.
const patience = time.Second

var errPodFull = errors.New("too many connections to this pod")

// Share bounds the connections that a handler has at once, and those to one pod, so that a pod that hangs and a client
// that floods leave room for the others. The context of a connection ends when it has to make room.
func Share(all, perPod int, handle func(context.Context, Ask, net.Conn)) func(context.Context, Ask, net.Conn) {
	type pod struct {
		namespace, name string
		udp             bool
	}
	seats := &share.Table[pod, network.Party]{Max: all, PerService: perPod}
	return func(ctx context.Context, ask Ask, c net.Conn) {
		ctx, evict := context.WithCancel(ctx)
		defer evict()
		clock := new(share.Clock)
		clock.Touch()
		guest := share.Guest{Idle: clock.Idle, Patience: patience, Evict: evict}
		if ask.UDP {
			guest.Patience = 0
		}
		leave, _ := seats.Take(pod{ask.Namespace, ask.Pod, ask.UDP}, ask.From, guest)
		if leave == nil {
			_ = Answer(c, errPodFull)
			return
		}
		defer leave()
		handle(ctx, ask, clocked{c, clock})
	}
}

// clocked notes when data moves.
type clocked struct {
	net.Conn
	clock *share.Clock
}

func (c clocked) Read(b []byte) (int, error) {
	defer c.clock.Touch()
	return c.Conn.Read(b)
}

func (c clocked) Write(b []byte) (int, error) {
	defer c.clock.Touch()
	return c.Conn.Write(b)
}

func (c clocked) NetConn() net.Conn { return c.Conn }

func (c clocked) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}

func (c clocked) Reset() error {
	if hard, ok := c.Conn.(interface{ Reset() error }); ok {
		return hard.Reset()
	}
	return c.Close()
}

// windows bounds by how much the receive windows of one trunk grow together. A client that does not
// read keeps its whole window in memory.
type windows struct {
	mu    sync.Mutex
	grown int
}

// window is one connection's part of windows.
type window struct {
	all   *windows
	grown int
}

func (w *windows) open() (yamux.MemoryManager, error) { return &window{all: w}, nil }

// firstWindow is the priority with which yamux asks for the 256 KiB that a connection begins with.
// A refusal of those would end the trunk.
const firstWindow = 255

var errNoGrowth = errors.New("the windows of this trunk are at their limit")

func (w *window) ReserveMemory(size int, priority uint8) error {
	if priority == firstWindow {
		return nil
	}
	w.all.mu.Lock()
	defer w.all.mu.Unlock()
	if w.grown < 0 || w.all.grown+size > growthMax {
		return errNoGrowth
	}
	w.grown += size
	w.all.grown += size
	return nil
}

// ReleaseMemory is never called: windows do not shrink.
func (*window) ReleaseMemory(int) {}

func (w *window) Done() {
	w.all.mu.Lock()
	defer w.all.mu.Unlock()
	w.all.grown -= max(w.grown, 0)
	w.grown = -1 // reading what is left in its buffer may still ask for more
}
