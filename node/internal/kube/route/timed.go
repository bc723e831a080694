package route

import (
	"net/http"
	"time"
)

// TimedWriter writes to a client, each time within a limit: one that takes nothing for
// so long is gone.
//
// A deadline is there only while something is being written. Over HTTP/2 it resets the
// stream when it passes, written to or not, so one that was left behind ended every
// watch in which nothing happened for as long.
type TimedWriter struct {
	w       http.ResponseWriter
	control *http.ResponseController
	limit   time.Duration
}

// Timed returns a TimedWriter. With a limit of 0 it leaves the deadline alone.
func Timed(w http.ResponseWriter, limit time.Duration) TimedWriter {
	return TimedWriter{w, http.NewResponseController(w), limit}
}

// within ignores that tests' recorders know no deadlines: nothing blocks there.
func (t TimedWriter) within(do func() error) error {
	if t.limit == 0 {
		return do()
	}
	_ = t.control.SetWriteDeadline(time.Now().Add(t.limit))
	defer func() { _ = t.control.SetWriteDeadline(time.Time{}) }()
	return do()
}

func (t TimedWriter) Write(p []byte) (n int, err error) {
	err = t.within(func() error {
		n, err = t.w.Write(p)
		return err
	})
	return n, err
}

// Flush sends what was written.
func (t TimedWriter) Flush() error { return t.within(t.control.Flush) }
