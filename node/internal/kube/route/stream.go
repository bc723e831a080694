package route

import (
	"encoding/json"
	"io"
	"net/http"
	"sync"
	"time"
)

// Stall is how long a client may take none of a stream: what is held for it does not become free by itself.
const Stall = time.Minute

// Lines is an answer in JSON lines. Several goroutines may send.
type Lines struct {
	mu    sync.Mutex
	out   TimedWriter
	began bool
}

// Lines begins such an answer with its first line. Each must be taken within limit, unless that is 0.
func (c *Call) Lines(limit time.Duration) *Lines { return &Lines{out: Timed(c.Writer, limit)} }

// Send reports whether the line went out. A client that is gone also ends the request's context.
func (l *Lines) Send(line any) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.began {
		l.began = true
		l.out.w.Header().Set("Content-Type", typeJSON)
	}
	return json.NewEncoder(l.out).Encode(line) == nil && l.out.Flush() == nil
}

// Began reports whether it is too late to answer with an error.
func (l *Lines) Began() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.began
}

// Download answers with what write writes. It returns an error from before the first byte. After that it calls cutShort and
// breaks the connection, so that the client does not take the part for the whole.
func Download(w http.ResponseWriter, mediaType string, write func(io.Writer) error, cutShort func(error)) error {
	out := &download{out: Timed(w, Stall), mediaType: mediaType}
	err := write(out)
	if err != nil && out.began {
		cutShort(err)
		panic(http.ErrAbortHandler)
	}
	return err
}

type download struct {
	out       TimedWriter
	mediaType string
	began     bool
}

func (d *download) Write(p []byte) (int, error) {
	if !d.began {
		d.began = true
		d.out.w.Header().Set("Content-Type", d.mediaType)
	}
	return d.out.Write(p)
}

// Upload is a large body on its way in. Something of it must arrive within each Stall.
type Upload struct {
	body    io.Reader
	Control *http.ResponseController
}

// Upload reads the body that way.
func (c *Call) Upload() Upload { return Upload{c.Body, http.NewResponseController(c.Writer)} }

func (u Upload) Read(p []byte) (int, error) {
	_ = u.Control.SetReadDeadline(time.Now().Add(Stall)) // tests' recorders know no deadlines
	return u.body.Read(p)
}
