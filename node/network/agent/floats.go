package agent

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"holon/crdt/state"
	"holon/node/internal/lib/pulse"
	"holon/node/network"
	"holon/node/network/float"
	"holon/node/network/internal/lan"
	"holon/node/network/nft"
)

// request is a line from the daemon. A connection that asks for Floating gets nothing but those reports from then on.
type request struct {
	network.Update
	Floating bool `json:",omitempty"`
}

// floats is an agent's part in holding floating addresses. The holder has a goroutine of its own: it must answer the LAN
// in time, whatever an update waits for.
type floats struct {
	holder  *lan.Holder // nil: not started; like stop, under the path's lock
	stop    context.CancelFunc
	running sync.WaitGroup

	attended atomic.Pointer[time.Time] // when the daemon sent its last update

	mu      sync.Mutex
	report  state.Floating
	changed chan struct{} // closed when the report is replaced
}

// apply starts the holder, and passes the advice on.
func (f *floats) apply(u *network.Update) (problems []network.Problem) {
	if f.holder == nil {
		local := u.Place.Local
		cfg := lan.Config{Pause: func(moving []netip.Addr) error { return nft.Pause(local, moving) }, Changed: f.publish, Unattended: f.unattended}
		if local != u.Place.Range && len(u.Place.NodePorts) > 0 {
			cfg.Shared = u.Place.NodePorts[0]
		}
		holder := lan.New(cfg)
		ctx, stop := context.WithCancel(context.Background())
		f.holder, f.stop = holder, stop
		f.running.Go(func() { holder.Run(ctx) })
	}
	if u.Floats != nil {
		f.holder.Advise(u.Floats)
	}
	for _, text := range f.holder.Problems() {
		problems = append(problems, network.Problem{Floating: true, Text: text})
	}
	return problems
}

// unattended is also true while an update is stuck, since the daemon sends the next one only after it.
func (f *floats) unattended() bool {
	last := f.attended.Load()
	return last != nil && time.Since(*last) > float.UnattendedAfter
}

// told is what the next agent is to go on with.
func (f *floats) told() *network.Floats {
	if f.holder == nil {
		return nil
	}
	return f.holder.Advice()
}

// end stops the holder. Unless a next agent takes over, it gives up the addresses.
func (f *floats) end(release bool) {
	if f.holder == nil {
		return
	}
	f.stop()
	f.running.Wait()
	if release {
		f.holder.Release()
	}
	f.holder = nil
}

func (f *floats) publish(report state.Floating) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.report = report; f.changed != nil {
		close(f.changed)
		f.changed = nil
	}
}

// latest returns the report, and a channel that is closed when there is another.
func (f *floats) latest() (state.Floating, <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.changed == nil {
		f.changed = make(chan struct{})
	}
	return f.report, f.changed
}

// held lists the addresses that this node holds now.
func (f *floats) held() []netip.Addr {
	report, _ := f.latest()
	return report.Held
}

// followHeld applies an empty update whenever this node holds other addresses, until ctx ends.
func (p *path) followHeld(ctx context.Context) {
	var held []netip.Addr
	for {
		report, changed := p.floats.latest()
		if !slices.Equal(held, report.Held) {
			held = report.Held
			p.mu.Lock()
			_, _ = p.apply(ctx, network.Update{Place: p.place}) // the answer to the next update tells of problems
			p.mu.Unlock()
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		}
	}
}

// stream sends each report until the daemon hangs up, or ctx ends.
func (f *floats) stream(ctx context.Context, c net.Conn) {
	ctx, hungUp := context.WithCancel(ctx)
	var reading sync.WaitGroup
	defer reading.Wait()
	defer c.Close()
	reading.Go(func() {
		defer hungUp()
		_, _ = io.Copy(io.Discard, c)
	})
	for out := json.NewEncoder(c); ctx.Err() == nil; {
		report, changed := f.latest()
		if out.Encode(report) != nil {
			return
		}
		select {
		case <-ctx.Done():
		case <-changed:
		}
	}
}

// watchAgainAfter is the pause before the daemon looks for an agent that has hung up.
const watchAgainAfter = 250 * time.Millisecond

// WatchFloats calls hear with what the agent reports about floating addresses, until ctx ends. While there is no agent, the node
// holds nothing and its cards count as down. Unlike the other methods, it may be called from any goroutine.
func (c *Client) WatchFloats(ctx context.Context, hear func(state.Floating)) {
	var last state.Floating
	for ctx.Err() == nil {
		heard := c.watchFloats(ctx, func(report state.Floating) { last = report; hear(report) })
		if !heard && ctx.Err() == nil && len(last.Links) > 0 {
			gone := state.Floating{Links: slices.Clone(last.Links)}
			for i := range gone.Links {
				gone.Links[i].Down = true
			}
			last = state.Floating{}
			hear(gone)
		}
		select {
		case <-ctx.Done():
		case <-time.After(watchAgainAfter):
		}
	}
}

// WatchPulse has WatchFloats tell when the agent is silent for some seconds, and when it has ended or was ended. Call it before that.
func (c *Client) WatchPulse(late func(), lost func(cause error)) { c.late, c.lost = late, lost }

func (c *Client) watchFloats(ctx context.Context, hear func(state.Floating)) (heard bool) {
	conn, err := (&net.Dialer{}).DialContext(ctx, "unix", c.Socket)
	if err != nil {
		return false
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	in := json.NewDecoder(&pulse.Reader{Conn: conn, Late: c.late})
	var first struct{ Version string }
	// An agent of another version would take the request for an empty update.
	if in.Decode(&first) != nil || first.Version != c.Version || json.NewEncoder(conn).Encode(request{Floating: true}) != nil {
		return false
	}
	for {
		var report state.Floating
		if err := in.Decode(&report); err != nil {
			if heard && ctx.Err() == nil && c.lost != nil {
				c.lost(err)
			}
			return heard
		}
		heard = true
		hear(report)
	}
}
