package agent

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"

	"holon/node/network"
	"holon/node/network/route"
)

// podNetwork is the name under which it is owned, see own.
const podNetwork = "the pod network"

// pods is an agent's part in the pod network, which one node of a host can have.
type pods struct {
	overlay atomic.Pointer[overlay] // nil: there is none; connections read it
	owned   net.Listener
	settled bool
	lost    []netip.Prefix // see resetLost
}

// settlePods refuses a place whose pod range this host cannot have, and removes what a former agent has left if it has none.
// Routes of the host only keep a node from entering the pod network: one that appears later must not cost it its Services.
func (p *path) settlePods(place network.Place, entered bool) (err error) {
	wanted, x := place.Pods.IsValid(), &p.pods
	if place.Local != place.Range || x.settled && place.Pods == p.place.Pods && wanted == (x.owned != nil) {
		return nil
	}
	if x.owned == nil {
		x.owned, err = own(podNetwork, p.cfg.Socket)
	}
	switch {
	case !wanted:
		x.settled = err != nil || x.owned != nil // else the agent before this one still has it
		p.endPods()
		return nil
	case err != nil:
		return err
	case place.Pods.Overlaps(place.Range):
		return fmt.Errorf("the range of Services overlaps with that of pods, %s; give all nodes another --pod-range", place.Pods)
	}
	if err := route.Free(place.Pods, network.Bridge); err != nil && !entered {
		return fmt.Errorf("%w, which is in the range of pods, %s; give all nodes another --pod-range", err, place.Pods)
	}
	x.settled = true
	return nil
}

func (p *path) applyPods(u *network.Update) []network.Problem {
	o := p.pods.overlay.Load()
	if u.Overlay != nil && (o == nil || !o.follow(u.Place, *u.Overlay)) {
		if o != nil {
			p.removePods()
		}
		if o = nil; u.Place.Pods.Overlaps(u.Overlay.Subnet) {
			o = startOverlay(u.Place, u.Overlay, p.serveDirect(u.Overlay.Node))
			p.pods.overlay.Store(o)
		}
	}
	if o == nil {
		return nil
	}
	return o.problems()
}

// inKernel reports whether packets get to a pod without this process. Through a tunnel in userspace they would be slower than by the proxy.
func (x *pods) inKernel(e *network.Endpoint) bool {
	o := x.overlay.Load()
	return !e.Far || e.Routed && o != nil && o.state.Load().inKernel[e.Node]
}

// resetLost resets the connections that the fast path has led to the pods of a host, once that host is lost.
// Their clients would wait for minutes, or for ever if they expect an answer. The proxy watches its own.
func (p *path) resetLost() {
	p.mu.Lock()
	defer p.mu.Unlock()
	o := p.pods.overlay.Load()
	if o == nil {
		return
	}
	before := p.pods.lost
	p.pods.lost = o.state.Load().lost
	for _, subnet := range p.pods.lost {
		if slices.Contains(before, subnet) {
			continue
		}
		err := route.Reset(func(f route.Flow) bool {
			return p.place.Local.Contains(f.Called.Addr()) && subnet.Contains(f.Reached.Addr())
		})
		if err != nil {
			p.cfg.Log.Warn("connections to the pods of a lost host may hang", "subnet", subnet, "error", err)
		}
	}
}

// told is what the next agent is to go on with.
func (x *pods) told() *network.Overlay {
	if o := x.overlay.Load(); o != nil {
		return o.told.Load()
	}
	return nil
}

func (p *path) removePods() {
	if o := p.pods.overlay.Swap(nil); o != nil {
		now, cancel := context.WithCancel(context.Background())
		cancel()
		o.release(now)
	}
	if err := removeOverlay(); err != nil {
		p.cfg.Log.Warn("parts of the pod network stay on this host", "error", err)
	}
}

func (p *path) endPods() {
	if p.pods.owned != nil || p.pods.overlay.Load() != nil {
		p.removePods()
		disown(&p.pods.owned)
	}
}

// drain leaves the pod network to the next agent.
func (x *pods) drain(ctx context.Context) {
	disown(&x.owned)
	if o := x.overlay.Load(); o != nil {
		o.release(ctx)
	}
}
