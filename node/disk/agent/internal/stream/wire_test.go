package stream

import (
	"errors"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

// draining is a connection whose peer acknowledges bytes at a rate, until a time.
type draining struct {
	net.Conn
	began, until time.Time
	perSecond    uint64
}

func (d draining) Moved() uint64 {
	return d.perSecond * uint64(min(time.Since(d.began), d.until.Sub(d.began))/time.Second)
}

func TestAConnectionLastsWhileItsBytesMove(t *testing.T) {
	for name, c := range map[string]struct {
		perSecond uint64
		want      time.Duration
	}{"a fill on a thin link": {8000, 10*time.Minute + patience}, "only pings": {100, patience}} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			defer far.Close()
			began := time.Now()
			_, err := newRecords(draining{near, began, began.Add(10 * time.Minute), c.perSecond}, answerMax).next()
			if lasted := time.Since(began); !errors.Is(err, os.ErrDeadlineExceeded) || lasted != c.want {
				t.Errorf("%s: it has ended after %v, want %v: %v", name, lasted, c.want, err)
			}
		})
	}
}
