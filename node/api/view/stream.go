package view

import (
	"compress/gzip"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"
)

const (
	// heartbeat is the longest silence of a stream, so that a client can tell a quiet node from a lost one.
	heartbeat = 10 * time.Second
	// After each round a stream rests for restFactor times as long as the round took, within these bounds.
	// However busy the cluster is, a reader then takes a small share of a core.
	restMin, restMax = 30 * time.Millisecond, 2 * time.Second
	restFactor       = 9
	writeTimeout     = 30 * time.Second
)

// Signal wakes those who wait for a change. The zero value is ready, and costs next to nothing while nobody waits.
type Signal struct {
	mu   sync.Mutex
	next chan struct{}
}

// Changed is closed by the next Raise. Take it before reading what it guards.
func (s *Signal) Changed() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next == nil {
		s.next = make(chan struct{})
	}
	return s.next
}

// Raise says that something may have changed.
func (s *Signal) Raise() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next != nil {
		close(s.next)
		s.next = nil
	}
}

// Stream answers with lines of JSON until the request ends: the first value of next, and then each that is news.
// An empty line is a heartbeat.
func Stream(w http.ResponseWriter, r *http.Request, changed func() <-chan struct{}, next func() (value any, news bool)) {
	out := newLines(w, r)
	defer out.close()
	beat := time.NewTicker(heartbeat)
	defer beat.Stop()
	for first := true; ; first = false {
		wake, began := changed(), time.Now()
		value, news := next()
		rest := min(max(restFactor*time.Since(began), restMin), restMax)
		if (news || first) && out.send(value) != nil {
			return
		}
		select {
		case <-time.After(rest):
		case <-r.Context().Done():
			return
		}
		select {
		case <-wake:
		case <-beat.C:
			if out.send(nil) != nil {
				return
			}
		case <-r.Context().Done():
			return
		}
	}
}

// lines writes the body of a stream, compressed if the client accepts that.
type lines struct {
	to      io.Writer
	packer  *gzip.Writer // nil: not compressed
	control *http.ResponseController
}

func newLines(w http.ResponseWriter, r *http.Request) *lines {
	l := &lines{to: w, control: http.NewResponseController(w)}
	w.Header().Set("Content-Type", "application/json")
	if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		w.Header().Set("Content-Encoding", "gzip")
		l.packer = gzip.NewWriter(w)
		l.to = l.packer
	}
	return l
}

// send writes a value, or an empty line for nil.
func (l *lines) send(value any) (err error) {
	_ = l.control.SetWriteDeadline(time.Now().Add(writeTimeout)) // only the recorders of tests have none
	if value == nil {
		_, err = io.WriteString(l.to, "\n")
	} else {
		err = json.NewEncoder(l.to).Encode(value)
	}
	if err == nil && l.packer != nil {
		err = l.packer.Flush()
	}
	if err != nil {
		return err
	}
	return l.control.Flush()
}

func (l *lines) close() {
	if l.packer != nil {
		_ = l.packer.Close() // the client may be gone
	}
}
