package trunk

import (
	"errors"
	"sync"

	"github.com/libp2p/go-yamux/v5"
)

// shares counts the connections of one trunk by pod, so that a pod that hangs leaves room for the others.
type shares struct {
	mu   sync.Mutex
	open map[[2]string]int
}

var errPodFull = errors.New("too many connections to this pod")

// add counts a connection in or out, and returns how many its pod has.
func (s *shares) add(ask Ask, delta int) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	pod := [2]string{ask.Namespace, ask.Pod}
	if s.open[pod] += delta; s.open[pod] == 0 {
		delete(s.open, pod)
	}
	return s.open[pod]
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
