package ui

import (
	"context"
	"net/http"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/cmd/holon/client"
	"holon/node/api/holonv1"
	"holon/node/api/view"
	"holon/node/web"
)

const (
	// addressesLife is how long the members' addresses are used before the home node is asked for them again.
	addressesLife = 30 * time.Second
	statusTimeout = 2 * time.Second
)

// nodes reaches each member from this machine, so that both sides of a split can be asked.
type nodes struct {
	client    *client.Client
	home      string
	homeAPI   http.Handler
	transport func() (http.RoundTripper, error)

	mu     sync.Mutex
	status holonv1.ClusterStatus
	asked  time.Time
}

func findNodes(ctx context.Context, c *client.Client) (*nodes, error) {
	var frame view.Frame
	if err := c.Get(ctx, holonv1.ViewPath, nil, &frame); err != nil {
		return nil, err
	}
	n := &nodes{client: c, home: frame.Node, transport: sync.OnceValues(c.MemberTransport), asked: time.Now()}
	if err := c.Get(ctx, holonv1.StatusPath, nil, &n.status); err != nil && !apierrors.IsForbidden(err) {
		return nil, err
	}
	server, transport, err := c.Transport()
	if err != nil {
		return nil, err
	}
	n.homeAPI, err = web.Relay(server, transport)
	return n, err
}

// api implements web.Cluster.
func (n *nodes) api(ctx context.Context, node string) (http.Handler, error) {
	if node == web.Home || node == n.home {
		return n.homeAPI, nil
	}
	server, err := n.serverOf(ctx, node)
	if err != nil {
		return nil, err
	}
	transport, err := n.transport()
	if err != nil {
		return nil, err
	}
	return web.Relay(server, transport)
}

// serverOf goes by the last known addresses while the home node does not answer: that is when the others are needed.
func (n *nodes) serverOf(ctx context.Context, node string) (string, error) {
	n.mu.Lock()
	status, stale := n.status, time.Since(n.asked) > addressesLife
	n.mu.Unlock()
	if server, err := status.ServerOf(node); err == nil && !stale {
		return server, nil
	}
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	var fresh holonv1.ClusterStatus
	err := n.client.Get(ctx, holonv1.StatusPath, nil, &fresh)
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.asked = time.Now(); err == nil {
		n.status = fresh
	}
	return n.status.ServerOf(node)
}
