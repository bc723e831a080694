package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/api"
	"holon/node/api/access"
	"holon/node/api/cache"
	"holon/node/core"
	"holon/node/internal/object"
	"holon/runtime"
)

var (
	errNotDurable = api.ErrNotDurable
	errBusy       = errors.New("this node has too many requests waiting for its disk; try again, or ask another node")
)

var _ api.Backend = (*Node)(nil)

// Mutate performs one write of the API.
func (n *Node) Mutate(ctx context.Context, m api.Mutation) (cache.Object, error) {
	if m.Resource == state.Events {
		return n.events.Write(ctx, m)
	}
	op, err := n.mutation(m)
	if errors.Is(err, api.ErrSealed) {
		return cache.Object{}, err
	}
	if err != nil {
		return cache.Object{}, fmt.Errorf("%w: %v", api.ErrInvalid, err)
	}
	before, _ := n.cfg.Cache.Get(m.Key)
	ack, err := n.ask(ctx, op)
	if err != nil {
		return cache.Object{}, object.APIError(err)
	}
	if m.New == nil {
		return before, nil
	}
	after, ok := n.cfg.Cache.Get(m.Key)
	if !ok { // deleted again meanwhile
		after = cache.Object{Key: m.Key, Source: cache.Decoded(m.New)}
		if m.Resource == state.Secrets { // whose readers expect it sealed
			value, err := state.Build(op.New)
			if err != nil {
				return cache.Object{}, err
			}
			after.Source = cache.Decoded(state.WithMeta(op.Key, ack.UID.String(), value))
		}
	}
	return after, nil
}

// mutation translates a write of the API into registers.
func (n *Node) mutation(m api.Mutation) (core.Mutate, error) {
	op := core.Mutate{Key: state.MakeKey(m.Resource, m.Namespace, m.Name), Create: m.Old == nil && m.UID == "", Delete: m.New == nil, Cascade: m.Cascade, Token: m.Token}
	var err error
	if m.UID != "" {
		if op.UID, err = crdt.ParseUID(m.UID); err != nil {
			return op, err
		}
	}
	if op.Create {
		if op.NewUID, err = object.NewUID(); err != nil {
			return op, err
		}
	}
	if op.Create {
		m.New = object.WithCreation(m.New)
	}
	written := object.Registers
	if m.Status {
		written = state.KeptStatus
	}
	if op.Old, err = written(m.Resource, m.Old); err != nil {
		return op, err
	}
	if op.New, err = written(m.Resource, m.New); err != nil {
		return op, err
	}
	if err := n.sealMutation(&op); err != nil {
		return op, err
	}
	if m.Resource == state.Pods && m.UID != "" && n.derivedPod(m.Key) {
		return podMetaMutation(op, m)
	}
	return op, nil
}

func (n *Node) derivedPod(k cache.Key) bool {
	pod, ok := n.cfg.Cache.Get(k)
	if !ok {
		return false
	}
	meta, _ := pod.Value()["metadata"].(map[string]any)
	_, owned := meta["ownerReferences"]
	return owned
}

// podMetaMutation keeps labels and annotations written on a derived pod in a
// small record of their own.
func podMetaMutation(op core.Mutate, m api.Mutation) (core.Mutate, error) {
	if m.New == nil {
		return op, errors.New("a derived pod is deleted by DeletePod")
	}
	uid := op.UID
	op.Key = state.MakeKey(state.PodMeta, m.Namespace, m.UID)
	op.Token = 0
	op.UID, op.NewUID = crdt.UID{}, state.DerivedUID("podmeta", uid.String())
	op.Upsert = true
	if m.Status {
		return op, nil
	}
	for _, side := range []*map[string][]byte{&op.Old, &op.New} {
		kept := map[string][]byte{}
		for path, value := range *side {
			for _, field := range []string{"labels", "annotations"} {
				if rest, ok := strings.CutPrefix(path, "/metadata/"+field); ok {
					kept["/"+field+rest] = value
				}
			}
		}
		*side = kept
	}
	return op, nil
}

// DeletePod gives the slot behind a derived pod a new run.
func (n *Node) DeletePod(ctx context.Context, namespace, name string) error {
	pod, err := object.FindPod(n.cfg.Cache, namespace, name)
	if err != nil {
		return err
	}
	_, err = n.ask(ctx, core.DeletePod{Slot: object.PodRef(pod).Slot})
	return object.APIError(err)
}

// DismissPod has a pod not shown any more that is on its way out.
func (n *Node) DismissPod(ctx context.Context, namespace, name, uid string) error {
	_, err := n.ask(ctx, core.Dismiss{Pod: state.MakeKey(state.Pods, namespace, name), UID: uid})
	return object.APIError(err)
}

// placed is where a pod runs.
type placed struct {
	core.PodRef
	namespace, name string
	containers      []string
	inits           []string // containers that only who names them means
}

// request begins that of a session with one of its containers.
func (p placed) request(container string, who access.Actor) sessionRequest {
	return sessionRequest{Run: runtime.RunID(p.Run), Namespace: p.namespace, Pod: p.name, Container: container, Actor: who}
}

func (n *Node) pod(namespace, name string) (placed, error) {
	pod, err := object.FindPod(n.cfg.Cache, namespace, name)
	if err != nil {
		return placed{}, err
	}
	spec, _ := pod.Value()["spec"].(map[string]any)
	p := placed{PodRef: object.PodRef(pod), namespace: namespace, name: name}
	p.containers, p.inits = namesIn(spec["containers"]), namesIn(spec["initContainers"])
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
		return "", fmt.Errorf("%w: the pod is not placed on a node yet", api.ErrInvalid)
	case name == "" && len(p.containers) == 1:
		return p.containers[0], nil
	case name == "":
		return "", fmt.Errorf("%w: a container name must be specified, choose one of: %v", api.ErrInvalid, p.containers)
	case !slices.Contains(p.containers, name) && !slices.Contains(p.inits, name):
		return "", fmt.Errorf("%w: container %s is not valid for this pod, choose one of: %v", api.ErrInvalid, name, append(slices.Clone(p.containers), p.inits...))
	}
	return name, nil
}

// Logs streams a container's log from the node that runs the pod.
func (n *Node) Logs(ctx context.Context, namespace, pod string, opts api.LogOptions, w io.Writer) error {
	p, err := n.pod(namespace, pod)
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
	_, err = n.session(ctx, p.Node, req, api.Stream{Stdout: w})
	return err
}

// Exec runs a command in a container on the node that runs the pod. Both this
// node and that one log who asked, but not the command: it may hold secrets.
func (n *Node) Exec(ctx context.Context, namespace, pod, container string, command []string, s api.Stream) (int, error) {
	p, err := n.pod(namespace, pod)
	if err != nil {
		return 0, err
	}
	if container, err = p.container(container); err != nil {
		return 0, err
	}
	n.log.Info("exec requested", "pod", namespace+"/"+pod, "container", container, "run", p.Run, "owner", p.Node, "user", s.Actor.User)
	req := p.request(container, s.Actor)
	req.Command, req.TTY, req.Stdin = command, s.TTY, s.Stdin != nil
	return n.session(ctx, p.Node, req, s)
}

// Attach connects to the streams of a container on the node that runs the pod.
func (n *Node) Attach(ctx context.Context, namespace, pod, container string, s api.Stream) error {
	p, err := n.pod(namespace, pod)
	if err != nil {
		return err
	}
	if container, err = p.container(container); err != nil {
		return err
	}
	n.log.Info("attach requested", "pod", namespace+"/"+pod, "container", container, "run", p.Run, "owner", p.Node, "user", s.Actor.User)
	req := p.request(container, s.Actor)
	req.Attach, req.TTY, req.Stdin = true, s.TTY, s.Stdin != nil
	_, err = n.session(ctx, p.Node, req, s)
	return err
}

// PortForward carries a connection to a port of a pod, on the node that runs it.
func (n *Node) PortForward(ctx context.Context, namespace, pod string, port int, s api.Stream) error {
	p, err := n.pod(namespace, pod)
	if err != nil {
		return err
	}
	n.log.Info("port-forward requested", "pod", namespace+"/"+pod, "port", port, "run", p.Run, "owner", p.Node, "user", s.Actor.User)
	req := p.request("", s.Actor)
	req.Port, req.Stdin = port, true
	_, err = n.session(ctx, p.Node, req, s)
	return err
}
