package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"time"

	"holon/node/network"
)

const (
	startTimeout = 10 * time.Second
	applyTimeout = 30 * time.Second
	startPoll    = 20 * time.Millisecond
)

// Client is a network.Network whose data path is an agent's. It is used by one goroutine at a time.
type Client struct {
	Socket  string
	Version string
	// Start begins an agent that listens at the socket, and does not wait for it.
	Start func() error

	conn    net.Conn
	in      *json.Decoder
	known   network.Services
	http    *network.HTTP    // as it was told last
	overlay *network.Overlay // likewise
	policy  *network.Policy  // likewise
	floats  *network.Floats  // likewise
	path    string
	late    func() // see WatchPulse
	lost    func(error)
}

// Path tells an operator what has carried connections since the last update, and why; empty: that update failed.
func (c *Client) Path() string { return c.path }

// Apply implements network.Network. An agent that is new is told everything, also what the one before it
// knew: a daemon that has just begun does not know as much yet.
func (c *Client) Apply(ctx context.Context, u network.Update) ([]network.Problem, error) {
	c.http, c.overlay, c.policy = cmp.Or(u.HTTP, c.http), cmp.Or(u.Overlay, c.overlay), cmp.Or(u.Policy, c.policy)
	c.floats = cmp.Or(u.Floats, c.floats)
	if c.conn != nil {
		c.known.Learn(&u)
		problems, err := c.tell(u)
		if !broken(err) {
			return problems, err
		}
	}
	if err := c.connect(ctx); err != nil {
		c.known.Learn(&u)
		return nil, err
	}
	c.known.Learn(&u)
	u.HTTP, u.Overlay, u.Policy, u.Floats = c.http, c.overlay, c.policy, c.floats
	u.Whole, u.Services = true, c.known.List()
	return c.tell(u)
}

// refusal is an agent's own answer.
type refusal string

func (r refusal) Error() string { return string(r) }

// Refused reports whether an error of Apply is about the host. Any other is about the agent, and may pass by itself.
func Refused(err error) bool { return errors.As(err, new(refusal)) }

func broken(err error) bool { return err != nil && !Refused(err) }

func (c *Client) tell(u network.Update) ([]network.Problem, error) {
	var said answer
	err := c.conn.SetDeadline(time.Now().Add(applyTimeout))
	if err == nil {
		err = json.NewEncoder(c.conn).Encode(u)
	}
	if err == nil {
		err = c.in.Decode(&said)
	}
	c.path = ""
	if err != nil {
		c.Close()
		return nil, fmt.Errorf("the network agent does not answer: %w", err)
	}
	if said.Error != "" {
		c.Close() // it has missed this update, so it is told everything the next time
		return nil, refusal(said.Error)
	}
	c.path = said.Path
	return said.Problems, nil
}

// connect finds the agent of this version, and starts one if there is none.
func (c *Client) connect(ctx context.Context) error {
	c.Close()
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	started := false
	for {
		err := c.greet(ctx, c.Socket)
		if err == nil || c.greet(ctx, freshSocket(c.Socket)) == nil {
			return nil
		}
		if !started {
			if err := c.Start(); err != nil {
				return fmt.Errorf("start the network agent: %w", err)
			}
			started = true
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("the network agent does not begin: %w", err)
		case <-time.After(startPoll):
		}
	}
}

func (c *Client) greet(ctx context.Context, socket string) error {
	conn, err := (&net.Dialer{}).DialContext(ctx, "unix", socket)
	if err != nil {
		return err
	}
	if deadline, ok := ctx.Deadline(); ok {
		_ = conn.SetDeadline(deadline)
	}
	var first hello
	in := json.NewDecoder(conn)
	err = in.Decode(&first)
	if err == nil && c.known == nil {
		c.known.Learn(&network.Update{Services: first.Known})
	}
	if err == nil {
		c.http, c.overlay, c.policy = cmp.Or(c.http, first.HTTP), cmp.Or(c.overlay, first.Overlay), cmp.Or(c.policy, first.Policy)
		c.floats = cmp.Or(c.floats, first.Floats)
	}
	if err == nil && first.Version != c.Version {
		err = fmt.Errorf("it is of version %s", first.Version)
	}
	if err != nil {
		return errors.Join(err, conn.Close())
	}
	c.conn, c.in = conn, in
	return nil
}

// Close leaves the agent as it is.
func (c *Client) Close() {
	if c.conn != nil {
		_ = c.conn.Close()
		c.conn, c.in = nil, nil
	}
}

// End ends the agent of a socket, if there is one, and returns when everything is given back, also what a killed one had.
func End(ctx context.Context, socket string) error {
	conn, err := (&net.Dialer{}).DialContext(ctx, "unix", socket)
	if removed := os.Remove(socket); removed != nil && !errors.Is(removed, fs.ErrNotExist) {
		return removed
	}
	if err != nil {
		return removeLeftovers(socket) // nobody listens
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	_, _ = io.Copy(io.Discard, conn)
	if err := ctx.Err(); err != nil {
		return err
	}
	return removeLeftovers(socket)
}
