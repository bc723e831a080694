package api

import (
	"bufio"
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/node/api/access"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
	"holon/node/internal/kube/audit"
	"holon/node/internal/kube/route"
)

const (
	// answerTimeout is how long a short request may take, its answer included.
	answerTimeout = time.Minute
)

// inFlight counts requests until the server closes, and says when the last has ended.
type inFlight struct {
	mu     sync.Mutex
	n      int
	closed bool
	idle   chan struct{} // closed when closed and n is 0
}

func (f *inFlight) begin() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.closed {
		f.n++
	}
	return !f.closed
}

func (f *inFlight) end() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.n--; f.closed && f.n == 0 {
		close(f.idle)
	}
}

// drain takes no more requests and returns what is closed when none are left. It
// is called once.
func (f *inFlight) drain() <-chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closed, f.idle = true, make(chan struct{})
	if f.n == 0 {
		close(f.idle)
	}
	return f.idle
}

// serveHTTP is the way in for every request: bounds, who it is, where it thinks
// it is talking to; then the routes.
func (s *Server) serveHTTP(w http.ResponseWriter, r *http.Request) {
	if !s.requests.begin() {
		writeError(w, r, apierrors.NewServiceUnavailable("this node is stopping"))
		return
	}
	defer s.requests.end()
	if s.config.Console != nil && r.TLS != nil && s.config.Console.Claims(r) && s.checkHost(r) == nil {
		s.serveConsole(w, r)
		return
	}
	if s.config.CA != nil && r.URL.Path == holonv1.PrivateCAPath && (r.Method == http.MethodGet || r.Method == http.MethodHead) {
		s.servePrivateCA(w)
		return
	}
	withoutLastSlash(r.URL)
	withoutWatchPrefix(r, kinds.In(s.config.Cache.Now()))
	seen := &statusRecorder{ResponseWriter: w}
	start := time.Now()
	var about *intent
	trail := &audited{}
	seen.begins = func(code int) { s.record(r, trail, code) }
	defer func() { s.countRequest(r, about, seen.code, start) }()
	defer s.finish(seen, r, start)
	control := http.NewResponseController(w)
	// What nobody reads of a body is thrown away after the answer: a stranger's, too, does
	// not take for ever. Tests' recorders cannot set deadlines.
	_ = control.SetReadDeadline(start.Add(answerTimeout))
	bearer, err := s.access.Admit(r, s.issuer, s.checkHost)
	if err == nil {
		trail.bearer = bearer
		err = s.pace.take(bearer, start)
	}
	if err != nil {
		writeError(seen, r, err)
		return
	}
	about = s.own.refine(s.awaitKind(r, bearer, intentOf(r, kinds.In(s.config.Cache.Now()))), r)
	user, err := s.authorize(bearer, r.Header, about)
	if trail.about, trail.user = about, user; err != nil {
		writeError(seen, r, err)
		return
	}
	if err := s.checkTurn(r); err != nil {
		writeError(seen, r, err)
		return
	}
	pool := s.short
	if about.lasts {
		pool = s.long
	}
	if err := pool.take(user); err != nil {
		writeError(seen, r, err)
		return
	}
	defer pool.release(user)
	ctx, cancel := context.WithCancel(withIntent(access.WithUser(audit.With(r.Context(), &trail.Trail), user), about))
	defer cancel()
	if r.Method != http.MethodGet && !about.lasts {
		ctx = route.WithWrite(ctx, &seen.write)
	}
	if about.lasts {
		_ = control.SetReadDeadline(time.Time{})
		// Nobody waits for these when the server closes.
		defer context.AfterFunc(s.life, cancel)()
		var over func()
		header := r.Header
		ctx, over, err = s.access.Hold(ctx, bearer, func() error {
			_, err := s.authorize(bearer, header, about)
			return err
		})
		defer over()
		if err != nil {
			writeError(seen, r, err)
			return
		}
	} else {
		ctx, cancel = context.WithTimeout(ctx, answerTimeout)
		defer cancel()
		_ = control.SetWriteDeadline(start.Add(answerTimeout))
		defer func() { _ = control.SetWriteDeadline(time.Time{}) }()
	}
	s.noteStaleness(seen, r)
	r = r.WithContext(ctx) // the router notes its pattern there
	s.routerFor(about.kinds).ServeHTTP(seen, r)
}

// serveConsole ends the console's streams from other nodes when the server closes.
func (s *Server) serveConsole(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(s.life, cancel)()
	s.config.Console.ServeHTTP(w, r.WithContext(ctx))
}

// withoutLastSlash makes one path of the two spellings that clients have for a place: those
// that are generated write /version/ and /apis/apps/. What a program has behind /proxy stays.
func withoutLastSlash(u *url.URL) {
	_, segments := splitPath(u.Path)
	if _, own := cutProxied(segments, u.Path); own == "" && len(u.Path) > 1 {
		u.Path, u.RawPath = strings.TrimSuffix(u.Path, "/"), strings.TrimSuffix(u.RawPath, "/")
	}
}

// finish logs a request and turns a panic of a handler into an answer.
func (s *Server) finish(seen *statusRecorder, r *http.Request, start time.Time) {
	p := recover()
	if p != nil && p != http.ErrAbortHandler { //nolint:errorlint // nobody wraps what is panicked with
		s.log.Error("API request failed", "method", r.Method, "path", r.URL.Path, "panic", p, "stack", string(debug.Stack()))
		if seen.code == 0 {
			writeError(seen, r, apierrors.NewInternalError(errors.New("this node has a bug, see its log")))
			p = nil
		} else {
			p = http.ErrAbortHandler
		}
	}
	seen.begin(http.StatusOK) // of a handler that has written nothing
	s.log.Debug("API request", "method", r.Method, "uri", r.URL.RequestURI(), "code", seen.code,
		"took", time.Since(start), "agent", r.UserAgent())
	if p != nil {
		panic(p) // half an answer must not look like a whole one
	}
}

// statusRecorder remembers the status code; the rest passes through Unwrap.
type statusRecorder struct {
	http.ResponseWriter
	code   int
	write  route.Write
	begins func(code int) // may be nil
}

// begin notes the status, just before the headers go out.
func (w *statusRecorder) begin(code int) {
	if w.code != 0 {
		return
	}
	if w.code = code; w.write.Unconfirmed.Load() {
		warningsTo(w).say(unconfirmed)
	}
	if w.begins != nil {
		w.begins(code)
	}
}

const unconfirmed = "stored on this node only: no other node has confirmed this write yet, so it would be lost with this node; see 'holon status'"

func (w *statusRecorder) WriteHeader(code int) {
	w.begin(code)
	w.ResponseWriter.WriteHeader(code)
}

func (w *statusRecorder) Write(p []byte) (int, error) {
	w.begin(http.StatusOK)
	return w.ResponseWriter.Write(p)
}

// Unwrap lets http.ResponseController reach the connection.
func (w *statusRecorder) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// Hijack is looked for by the stream libraries, which do not unwrap.
func (w *statusRecorder) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	w.begin(http.StatusSwitchingProtocols)
	w.code = http.StatusSwitchingProtocols
	return http.NewResponseController(w.ResponseWriter).Hijack()
}
