// Package session carries logs, exec, attach, port-forward and the download of a Snapshot between a client's
// node and the node that has the pod or the file. The latter authorizes the user again.
package session

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"slices"

	"holon/node/api/access"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/shell/object"
	"holon/node/internal/shell/peers"
	"holon/runtime"
)

// Config is what a Broker needs of its node.
type Config struct {
	Node     string
	Log      *slog.Logger
	Cache    *cache.Cache
	Access   *access.Access // authorizes the users who come through other nodes
	Runtime  runtime.Runtime
	Peers    *peers.Peers
	SendCopy func(name, uid string, w io.Writer) error // writes this node's copy for a Snapshot
}

// Broker opens sessions for this node's clients, and serves those of other nodes. It implements api.Streams.
type Broker struct {
	cfg      Config
	sessions sessions
}

// New returns a Broker that serves other nodes.
func New(cfg Config) *Broker {
	b := &Broker{cfg: cfg}
	cfg.Peers.Handle(sessionProtocol, b.serveSession)
	return b
}

// Run ends the sessions of users who lose their rights, until ctx ends.
func (b *Broker) Run(ctx context.Context) { b.cfg.Access.Follow(ctx) }

// placed is where a pod runs.
type placed struct {
	core.PodRef
	namespace, name string
	containers      []string
	inits           []string // and ephemeral containers, which are meant only if they are named
}

// request begins that of a session with one of its containers.
func (p placed) request(container string, who access.Actor) sessionRequest {
	return sessionRequest{Run: runtime.RunID(p.Run), Namespace: p.namespace, Pod: p.name, Container: container, Actor: who}
}

func (b *Broker) pod(namespace, name string) (placed, error) {
	pod, err := object.FindPod(b.cfg.Cache, namespace, name)
	if err != nil {
		return placed{}, err
	}
	spec, _ := pod.Value()["spec"].(map[string]any)
	p := placed{PodRef: object.PodRef(pod), namespace: namespace, name: name}
	p.containers, p.inits = namesIn(spec["containers"]), append(namesIn(spec["initContainers"]), namesIn(spec["ephemeralContainers"])...)
	return p, nil
}

func namesIn(containers any) (names []string) {
	for _, c := range object.List(containers) {
		name, _ := c["name"].(string)
		names = append(names, name)
	}
	return names
}

// container picks the container that a request means.
func (p placed) container(name string) (string, error) {
	switch {
	case p.Node == "":
		return "", fmt.Errorf("%w: the pod is not placed on a node yet", holonv1.ErrInvalid)
	case name == "" && len(p.containers) == 1:
		return p.containers[0], nil
	case name == "":
		return "", fmt.Errorf("%w: a container name must be specified, choose one of: %v", holonv1.ErrInvalid, p.containers)
	case !slices.Contains(p.containers, name) && !slices.Contains(p.inits, name):
		return "", fmt.Errorf("%w: container %s is not valid for this pod, choose one of: %v", holonv1.ErrInvalid, name, append(slices.Clone(p.containers), p.inits...))
	}
	return name, nil
}

// Logs streams a container's log from the node that runs the pod.
func (b *Broker) Logs(ctx context.Context, namespace, pod string, opts holonv1.LogOptions, w io.Writer) error {
	p, err := b.pod(namespace, pod)
	if err != nil {
		return err
	}
	container, err := p.container(opts.Container)
	if err != nil {
		return err
	}
	req := p.request(container, opts.Actor)
	req.Logs = &runtime.LogOptions{
		Follow: opts.Follow, Previous: opts.Previous, Timestamps: opts.Timestamps, Tail: opts.Tail, Since: opts.Since,
	}
	_, err = b.session(ctx, p.Node, req, holonv1.Stream{Stdout: w})
	return err
}

// Exec runs a command in a container on the node that runs the pod. Both this
// node and that one log who asked, but not the command: it may hold secrets.
func (b *Broker) Exec(ctx context.Context, namespace, pod, container string, command []string, s holonv1.Stream) (int, error) {
	p, err := b.pod(namespace, pod)
	if err != nil {
		return 0, err
	}
	if container, err = p.container(container); err != nil {
		return 0, err
	}
	b.cfg.Log.Info("exec requested", "pod", namespace+"/"+pod, "container", container, "run", p.Run, "owner", p.Node, "user", s.Actor.User)
	req := p.request(container, s.Actor)
	req.Command, req.TTY, req.Stdin = command, s.TTY, s.Stdin != nil
	if !s.As.IsZero() {
		req.Command, req.Exec = nil, &holonv1.Exec{Command: command, ExecAs: s.As}
	}
	return b.session(ctx, p.Node, req, s)
}

// Attach connects to the streams of a container on the node that runs the pod.
func (b *Broker) Attach(ctx context.Context, namespace, pod, container string, s holonv1.Stream) error {
	p, err := b.pod(namespace, pod)
	if err != nil {
		return err
	}
	if container, err = p.container(container); err != nil {
		return err
	}
	b.cfg.Log.Info("attach requested", "pod", namespace+"/"+pod, "container", container, "run", p.Run, "owner", p.Node, "user", s.Actor.User)
	req := p.request(container, s.Actor)
	req.Attach, req.TTY, req.Stdin = true, s.TTY, s.Stdin != nil
	_, err = b.session(ctx, p.Node, req, s)
	return err
}

// PortForward carries a connection to a port of a pod, on the node that runs it.
func (b *Broker) PortForward(ctx context.Context, namespace, pod string, port int, s holonv1.Stream) error {
	p, err := b.pod(namespace, pod)
	if err != nil {
		return err
	}
	b.cfg.Log.Info("port-forward requested", "pod", namespace+"/"+pod, "port", port, "run", p.Run, "owner", p.Node, "user", s.Actor.User)
	req := p.request("", s.Actor)
	req.Port, req.Stdin = port, true
	_, err = b.session(ctx, p.Node, req, s)
	return err
}
