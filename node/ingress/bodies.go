package ingress

import (
	"errors"
	"io"
	"net/http"
	"sync"
	"time"
)

// errSlow is why a request ends whose pod takes too long.
var errSlow = errors.New("the pod takes too long")

// patience ends a request when its pod lets it wait. It rests while a client is awaited.
type patience struct {
	mu       sync.Mutex
	timer    *time.Timer
	answered bool
}

func (p *patience) start(end func(error), first time.Duration) {
	p.timer = time.AfterFunc(first, func() { end(errSlow) })
}

// asking is for while the request is sent. It may go on while the answer comes, and does not count then.
func (p *patience) asking(wait time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.answered {
		p.set(wait)
	}
}

func (p *patience) answering(wait time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.answered = true
	p.set(wait)
}

// set waits from now on; 0: not for the pod.
func (p *patience) set(wait time.Duration) {
	if wait == 0 {
		p.timer.Stop()
	} else {
		p.timer.Reset(wait)
	}
}

// question is what a client sends, in pieces that have to come in time.
type question struct {
	io.ReadCloser
	e *exchange
}

func (q question) Read(b []byte) (int, error) {
	e, o := q.e, &q.e.route.Ingress.Options
	e.listens.Lock()
	defer e.listens.Unlock()
	if !e.asking.Load() {
		return 0, io.EOF
	}
	if e.over.Load() { // the client is not this request's any more
		return 0, clientError{http.ErrBodyReadAfterClose}
	}
	e.pod.asking(0)
	now := time.Now()
	e.awaited.Store(now.UnixNano())
	_ = e.client.SetReadDeadline(now.Add(pieceTimeout))
	if e.over.Load() { // end has set a deadline, too, and it may have been the one before
		return 0, clientError{http.ErrBodyReadAfterClose}
	}
	n, err := q.ReadCloser.Read(b)
	switch {
	case err == nil:
		e.seat.touch()
		e.pod.asking(o.Send)
	case errors.Is(err, io.EOF):
		e.asking.Store(false)
		e.pod.asking(o.Read)
	default:
		return n, clientError{err}
	}
	e.awaited.Store(0)
	_ = e.client.SetReadDeadline(time.Time{}) // or a stream of HTTP/2 ends while nobody waits for it
	return n, err
}

// clientError is the fault of who asks, not of a pod.
type clientError struct{ error }

func (c clientError) Unwrap() error { return c.error }

// answer is what a pod sends.
type answer struct {
	io.ReadCloser
	e *exchange
}

func (a answer) Read(b []byte) (int, error) {
	a.e.pod.answering(a.e.route.Ingress.Options.Read)
	defer a.e.pod.answering(0)
	return a.ReadCloser.Read(b)
}

// buffers are for what goes through, as httputil.BufferPool.
type buffers struct{}

const bufferSize = 32 << 10

var pool = sync.Pool{New: func() any { return new([bufferSize]byte) }}

func (buffers) Get() []byte  { return pool.Get().(*[bufferSize]byte)[:] }
func (buffers) Put(b []byte) { pool.Put((*[bufferSize]byte)(b)) }
