package ingress

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// exchange is a request and its answer: what is known of them, and the way that the answer takes.
type exchange struct {
	http.ResponseWriter
	client  *http.ResponseController
	streams bool // of HTTP/2, where a deadline ends the stream and not only what is being written

	conn *clientConn // nil: it has not come through a listener of this package
	seat seat

	asker
	id     string
	origin string
	route  *Route
	to     backend
	link   *link // nil: the pod is not asked by HTTP/1
	pod    patience

	clientSpelling, podSpelling spelling

	// What the client still has to send, while a pod wants it.
	listens sync.Mutex   // held while somebody does
	over    atomic.Bool  // nobody may any more
	asking  atomic.Bool  // there is more to come
	awaited atomic.Int64 // since when, in Unix nanoseconds; 0: it is not. net/http ends a slow request before it says why

	status  int
	bytes   int64
	whole   bool   // the answer has not broken off
	why     string // it has not been answered as asked
	tunnel  bool   // it is a connection that speaks something else than HTTP by now
	tunnels *sync.WaitGroup
}

type exchangeKey struct{}

func exchangeOf(ctx context.Context) *exchange { return ctx.Value(exchangeKey{}).(*exchange) }

// Unwrap is for http.ResponseController.
func (e *exchange) Unwrap() http.ResponseWriter { return e.ResponseWriter }

func (e *exchange) WriteHeader(status int) {
	if e.status == 0 && status >= 200 {
		e.status = status
		e.finishHeader(e.Header())
	}
	if status >= 200 && e.asking.Load() {
		e.hangUp()
	}
	defer e.patient()()
	e.ResponseWriter.WriteHeader(status)
}

// finishHeader is for all answers, errors too: without CORS a browser hides those from who wrote the page.
func (e *exchange) finishHeader(h http.Header) {
	if e.route != nil {
		share(e.route.Ingress.Options.CORS, e.origin, h)
	}
	e.podSpelling.restore(h)
	if h["Content-Type"] == nil {
		h["Content-Type"] = nil // or net/http would guess one, and make a page of a user's upload
	}
}

func (e *exchange) Write(b []byte) (int, error) {
	if e.status == 0 {
		e.WriteHeader(http.StatusOK)
	}
	e.seat.touch()
	defer e.patient()()
	n, err := e.ResponseWriter.Write(b)
	e.bytes += int64(n)
	return n, err
}

// hangUp has net/http close the connection after the answer: what a client still sends must never pass for another
// request, and in full duplex nobody else sees to that. There is no other way to say it once there is an answer.
func (e *exchange) hangUp() {
	_, _ = http.MaxBytesReader(e.ResponseWriter, io.NopCloser(strings.NewReader("x")), 0).Read(make([]byte, 1))
}

// end leaves the client to net/http, with some time for the end of the answer, and for a body that no pod wanted. A
// pod's connection may still listen for more of that, and has to stop first: net/http would wait for it without end.
func (e *exchange) end() {
	_ = e.client.SetWriteDeadline(time.Now().Add(pieceTimeout))
	e.over.Store(true)
	if e.asking.Load() {
		_ = e.client.SetReadDeadline(time.Unix(1, 0))
		defer func() { _ = e.client.SetReadDeadline(time.Now().Add(headerTimeout)) }()
	}
	e.listens.Lock()
	defer e.listens.Unlock()
}

// FlushError implements what http.ResponseController calls.
func (e *exchange) FlushError() error {
	defer e.patient()()
	return e.client.Flush()
}

// patient bounds how long the client may take for what is written next.
func (e *exchange) patient() (written func()) {
	_ = e.client.SetWriteDeadline(time.Now().Add(pieceTimeout))
	return func() {
		if e.streams {
			_ = e.client.SetWriteDeadline(time.Time{})
		}
	}
}

// idMax bounds the ID that a client gives its request.
const idMax = 128

// requestID is the client's own, if it has one that is fit for a log.
func requestID(r *http.Request) string {
	if id := r.Header.Get("X-Request-Id"); id != "" && len(id) <= idMax {
		return id
	}
	var id [16]byte
	_, _ = rand.Read(id[:])
	return hex.EncodeToString(id[:])
}
