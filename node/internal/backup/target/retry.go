package target

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"time"

	"holon/node/internal/lib/progress"
)

const (
	// A target that has never answered is most likely set up wrongly, and
	// somebody waits for the news. One that has answered gets a minute to
	// come back.
	firstTries = 3
	laterTries = 8
	// A request that timed out has taken long already.
	maxTimeouts = 3

	firstPause = 500 * time.Millisecond
	maxPause   = 30 * time.Second

	connectTimeout = 15 * time.Second
	// A request may take requestTimeout, plus the time of its bytes at minRate, and as long again whenever its
	// connection has moved meanwhile.
	requestTimeout = 30 * time.Second
	minRate        = 32 << 10 // bytes a second
)

var errTimeout = errors.New("no answer in time")

// A connector makes one connection. The requests of that connection are tried
// once, one after the other, and closing it ends the current one.
type connector func(ctx context.Context) (Target, error)

// retrying is a Target over connections that break. It sends one request at a
// time, so that a small one does not time out behind a large one.
type retrying struct {
	url     string
	connect connector

	turn     chan struct{} // who has put into it owns the fields below
	conn     Target
	answered bool
	closed   bool
}

func newRetrying(url string, connect connector) *retrying {
	return &retrying{url: url, connect: connect, turn: make(chan struct{}, 1)}
}

// final reports whether err is the target's answer, which another try would not change.
func final(err error) bool {
	return err == nil || errors.Is(err, fs.ErrNotExist) || errors.Is(err, ErrShort) || errors.Is(err, ErrFull) || errors.Is(err, ErrRefused)
}

func (r *retrying) do(ctx context.Context, verb, name string, size int, request func(context.Context, Target) error) error {
	if err := checkRequest(name, size); err != nil {
		return err
	}
	timeout := requestTimeout + time.Duration(size/minRate)*time.Second
	pause, timeouts := firstPause, 0
	for try := 1; ; try++ {
		tries, err := r.try(ctx, timeout, request)
		if errors.Is(err, errTimeout) {
			timeouts++
		}
		switch {
		case err == nil:
			return nil
		case final(err), ctx.Err() != nil:
			return fmt.Errorf("%s: %s %s: %w", r.url, verb, name, err)
		case try >= tries, timeouts >= maxTimeouts:
			return fmt.Errorf("%s: %s %s failed %d times: %w; check that the target is up and that this node reaches it", r.url, verb, name, try, err)
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return fmt.Errorf("%s: %s %s: %v: %w", r.url, verb, name, err, context.Cause(ctx))
		}
		pause = min(2*pause, maxPause)
	}
}

// try sends the request once. It also returns how many tries the target deserves.
func (r *retrying) try(ctx context.Context, timeout time.Duration, request func(context.Context, Target) error) (tries int, err error) {
	if ctx.Err() != nil {
		return 0, context.Cause(ctx)
	}
	select {
	case r.turn <- struct{}{}:
		defer func() { <-r.turn }()
	case <-ctx.Done():
		return 0, context.Cause(ctx)
	}
	if r.closed {
		return 0, fmt.Errorf("%w: %w", ErrRefused, fs.ErrClosed)
	}
	if r.conn == nil {
		err = r.reconnect(ctx)
	}
	if err == nil {
		err = r.send(ctx, timeout, request)
	}
	if r.answered {
		return laterTries, err
	}
	return firstTries, err
}

func (r *retrying) reconnect(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, connectTimeout, errTimeout)
	defer cancel()
	conn, err := r.connect(ctx)
	switch {
	case err == nil:
		r.conn = conn
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.Is(err, fs.ErrNotExist): // it must not pass for a missing file
		return errors.New(err.Error())
	}
	return err
}

func (r *retrying) send(ctx context.Context, timeout time.Duration, request func(context.Context, Target) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	conn, interrupted := r.conn, make(chan struct{})
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel(nil)
	watch := progress.Of(conn)
	watching.Go(func() {
		for ctx.Err() == nil {
			select {
			case <-ctx.Done():
			case <-time.After(timeout):
				if !watch.Advanced() {
					cancel(errTimeout)
				}
			}
		}
	})
	stop := context.AfterFunc(ctx, func() {
		defer close(interrupted)
		_ = conn.Close()
	})
	err := request(ctx, conn)
	switch {
	case !stop():
		<-interrupted
		r.conn = nil
		if err != nil {
			return context.Cause(ctx)
		}
	case final(err):
		r.answered = true
	default:
		_ = conn.Close()
		r.conn = nil
	}
	return err
}

func (r *retrying) Put(ctx context.Context, name string, data []byte) error {
	return r.do(ctx, "writing", name, len(data), func(ctx context.Context, t Target) error { return t.Put(ctx, name, data) })
}

func (r *retrying) Create(ctx context.Context, name string, data []byte) error {
	return r.do(ctx, "writing", name, len(data), func(ctx context.Context, t Target) error { return t.Create(ctx, name, data) })
}

func (r *retrying) ReadAt(ctx context.Context, name string, buf []byte, offset int64) error {
	return r.do(ctx, "reading", name, len(buf), func(ctx context.Context, t Target) error { return t.ReadAt(ctx, name, buf, offset) })
}

func (r *retrying) List(ctx context.Context, dir string) (entries []Entry, err error) {
	err = r.do(ctx, "listing", orDot(dir), 0, func(ctx context.Context, t Target) (err error) {
		entries, err = t.List(ctx, dir)
		return err
	})
	return entries, err
}

func (r *retrying) Remove(ctx context.Context, name string) error {
	return r.do(ctx, "removing", name, 0, func(ctx context.Context, t Target) error { return t.Remove(ctx, name) })
}

// Close waits for the request that is under way.
func (r *retrying) Close() error {
	r.turn <- struct{}{}
	defer func() { <-r.turn }()
	if r.conn != nil {
		_ = r.conn.Close() // every write has been confirmed
	}
	r.conn, r.closed = nil, true
	return nil
}
