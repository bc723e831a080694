package node

import (
	"context"
	"errors"
	"net/netip"
	"os"
	"sync"
	"time"

	"holon/node/core"
	"holon/node/names"
	"holon/runtime"
)

// hostResolver is where this host says how it looks names up.
const hostResolver = "/etc/resolv.conf"

// Pace of asking the runtime how it is.
const (
	hostEvery   = 5 * time.Second
	hostRetry   = time.Second // while the runtime does not answer
	infoTimeout = 10 * time.Second
)

// hostWatch keeps what is known of this host.
type hostWatch struct {
	mu      sync.Mutex
	current core.Host
	again   chan struct{}
}

// poke asks for a new look soon.
func (h *hostWatch) poke() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.again != nil {
		select {
		case h.again <- struct{}{}:
		default:
		}
	}
}

// SetServer tells under which URL this node's API is reached.
func (n *Node) SetServer(url string) {
	n.host.mu.Lock()
	n.host.current.Server = url
	n.host.mu.Unlock()
	n.host.poke()
}

// SetAPI tells where this host itself reaches the node's API.
func (n *Node) SetAPI(at netip.AddrPort) {
	n.host.mu.Lock()
	n.host.current.API = at
	n.host.mu.Unlock()
	n.host.poke()
}

// SetAddresses tells where this host is reached: the node's own address, which stays the last
// one while there is none, and all that the host has now.
func (n *Node) SetAddresses(own string, all []string) {
	n.host.mu.Lock()
	n.host.current.HostIP, n.host.current.Addresses = own, append([]string{}, all...)
	n.host.mu.Unlock()
	n.host.poke()
}

// watchHost tells the core when the runtime comes and goes, and the disk.
func (n *Node) watchHost(ctx context.Context) {
	n.host.mu.Lock()
	n.host.again = make(chan struct{}, 1)
	n.host.mu.Unlock()
	for {
		wait := hostEvery
		h := n.lookAtHost(ctx)
		if h.RuntimeError != "" || h.DiskError != "" || h.Runtime.Name == "" {
			wait = hostRetry
		}
		if !n.tell(ctx, core.HostChanged{Host: h}) {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-n.host.again:
		case <-time.After(wait):
		}
	}
}

func (n *Node) lookAtHost(ctx context.Context) core.Host {
	ctx, cancel := context.WithTimeout(ctx, infoTimeout)
	defer cancel()
	info, err := n.cfg.Runtime.Info(ctx)
	resolver, unread := os.ReadFile(hostResolver)
	n.host.mu.Lock()
	defer n.host.mu.Unlock()
	h := &n.host.current
	h.Wall = time.Now().UnixMilli()
	h.RuntimeError, h.DiskError = "", ""
	switch {
	case err == nil:
		h.Runtime = info
	case !errors.Is(err, runtime.ErrSlow): // else the node is still starting, which moves no pods
		h.RuntimeError = err.Error()
	}
	if unread == nil {
		h.Resolver = runtime.DNS(names.ParseResolver(string(resolver)))
	}
	if failing := n.disk.failing.Load(); failing != nil {
		h.DiskError = *failing
	}
	h.Enforcement = n.enforcement(&h.Runtime)
	h.Spare = n.cfg.HostSpare(n.cfg.DataDir, h.Runtime.Storage)
	return *h
}
