package agent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"time"

	"holon/node/disk"
	"holon/node/internal/lib/pinned"
	"holon/node/internal/lib/pulse"
)

const (
	connectPatience = 10 * time.Second
	connectPoll     = 10 * time.Millisecond
	sendPatience    = 30 * time.Second
	// UnmountPatience is how long a node that goes down waits for its volumes to be unmounted cleanly.
	UnmountPatience = 15 * time.Second
)

// Key is what peers know a process with this Setup by.
func (s *Setup) Key() [32]byte { return pinned.Key(s.Seed) }

// Conn is a connection to a disk process. It is used by one goroutine at a time.
type Conn struct {
	// Answers is closed when the connection has ended.
	Answers <-chan Answer
	// Late tells that the process has been silent for some seconds. Nobody has to listen.
	Late <-chan struct{}
	conn net.Conn
	err  error
}

// Err says why the connection has ended, once Answers is closed.
func (c *Conn) Err() error { return c.err }

// Connect finds the process of a node. If there is none, it calls start, which runs a program with Verb and the data directory.
func (d Dirs) Connect(ctx context.Context, start func() error) (*Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, connectPatience)
	defer cancel()
	for started := false; ; {
		err := d.checkRun()
		if errors.Is(err, errNoMemory) {
			return nil, err
		} else if err == nil {
			var conn net.Conn
			if conn, err = (&net.Dialer{}).DialContext(ctx, "unix", filepath.Join(d.Run, socketName)); err == nil {
				return newConn(conn), nil
			}
		}
		if !started && !d.Running() {
			if err := start(); err != nil {
				return nil, fmt.Errorf("start the disk process: %w", err)
			}
			started = true
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("the disk process does not answer: %w", err)
		case <-time.After(connectPoll):
		}
	}
}

func newConn(conn net.Conn) *Conn {
	answers, late := make(chan Answer), make(chan struct{}, 1)
	c, process := &Conn{Answers: answers, Late: late, conn: conn}, &pulse.Reader{Conn: conn}
	process.Late = func() {
		select {
		case late <- struct{}{}:
		default:
		}
	}
	go func() { // Close waits for it
		defer close(answers)
		for in := json.NewDecoder(process); ; {
			var a Answer
			if c.err = in.Decode(&a); c.err != nil {
				return
			}
			process.Off = !a.Pulse
			answers <- a
		}
	}()
	return c
}

// Send ends the connection if it fails.
func (c *Conn) Send(r Request) {
	_ = c.conn.SetWriteDeadline(time.Now().Add(sendPatience)) // fails only when the write does
	if json.NewEncoder(c.conn).Encode(r) != nil {
		c.conn.Close()
	}
}

// Close leaves the process as it is.
func (c *Conn) Close() {
	c.conn.Close()
	for range c.Answers {
	}
}

// Mounted counts the volumes that are not Unmounted.
func Mounted(volumes []disk.State) int {
	return len(slices.DeleteFunc(slices.Clone(volumes), func(s disk.State) bool { return s.Mount == disk.Unmounted }))
}

// End ends the engine of a node whose pods and daemon have ended. Its volumes are unmounted cleanly if that takes no longer than
// UnmountPatience.
func (d Dirs) End(ctx context.Context) error {
	patient, cancel := context.WithTimeout(ctx, UnmountPatience)
	defer cancel()
	d.wind(patient, Request{Unmount: true})
	return d.Kill(ctx)
}

// FailHeld is for stopping pods without a daemon. Until ctx ends, it fails the I/O of each volume that cannot acknowledge a flush,
// since no signal ends a process that waits for one.
func (d Dirs) FailHeld(ctx context.Context) { d.wind(ctx, Request{}) }

// wind returns early if no volume is mounted.
func (d Dirs) wind(ctx context.Context, first Request) {
	if !d.Running() {
		return
	}
	c, err := d.Connect(ctx, func() error { return errors.New("it has ended") })
	if err != nil {
		return
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.conn.Close() })()
	c.Send(first)
	for a := range c.Answers {
		if Mounted(a.Volumes) == 0 {
			return
		}
		for _, s := range a.Volumes {
			if s.Held {
				c.Send(Request{Orders: []disk.Order{{Volume: s.Volume}}})
			}
		}
	}
}
