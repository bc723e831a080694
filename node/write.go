package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
	"holon/node/core"
	"holon/node/internal/shell/object"
)

var (
	errNotDurable = holonv1.ErrNotDurable
	errBusy       = errors.New("this node has too many requests waiting for its disk; try again, or ask another node")
)

// Mutate performs one write of the API.
func (n *Node) Mutate(ctx context.Context, m holonv1.Mutation) (cache.Object, error) {
	if m.Resource == state.Events {
		return n.events.Write(ctx, m)
	}
	if m.Kind == nil {
		m.Kind = n.cfg.Cache.Now().Kinds().Look(m.Resource)
	}
	op, err := n.mutation(m)
	if errors.Is(err, holonv1.ErrSealed) {
		return cache.Object{}, err
	}
	if err != nil {
		return cache.Object{}, fmt.Errorf("%w: %v", holonv1.ErrInvalid, err)
	}
	before, _ := n.cfg.Cache.Get(m.Key)
	var request core.Op = op
	contends := m.Conditional && !op.Upsert || m.Resource == state.Leases
	if contends {
		request = core.Contend(op)
	}
	ack, err := n.ask(ctx, request)
	if err != nil {
		return cache.Object{}, object.APIError(err)
	}
	if contends {
		warnOf(&m, &op, ack.Agreement)
		n.renewals.Note(&m, ack.Agreement == core.Voted)
	}
	if m.New == nil {
		return before, nil
	}
	if ack.Lease != nil {
		return agreer{n.cfg.Cache, n.ask}.answer(ctx, &ack)
	}
	after, ok := n.cfg.Cache.Get(m.Key)
	if !ok { // deleted again meanwhile
		after = cache.Object{Key: m.Key, Source: cache.Decoded(m.New)}
		if m.Resource == state.Secrets { // whose readers expect it sealed
			value, err := state.Build(op.New)
			if err != nil {
				return cache.Object{}, err
			}
			after.Source = cache.Decoded(m.Kind.WithMeta(op.Key, ack.UID.String(), value))
		}
	}
	return after, nil
}

// mutation translates a write of the API into registers.
func (n *Node) mutation(m holonv1.Mutation) (core.Mutate, error) {
	op := core.Mutate{Key: state.MakeKey(m.Resource, m.Namespace, m.Name), Create: m.Old == nil && m.UID == "", Delete: m.New == nil, Cascade: m.Cascade, Token: m.Token, Unadmitted: m.Unadmitted}
	var err error
	if m.UID != "" {
		if op.UID, err = crdt.ParseUID(m.UID); err != nil {
			return op, err
		}
	}
	if op.Create {
		if op.NewUID, err = object.NewUID(); m.NewUID != "" {
			op.NewUID, err = crdt.ParseUID(m.NewUID)
		}
		if err != nil {
			return op, err
		}
		m.New = object.WithCreation(m.New)
	}
	written := object.Registers
	if m.Status {
		written = object.RegistersWithStatus
	}
	if op.Old, err = written(m.Kind, m.Old); err != nil {
		return op, err
	}
	if op.New, err = written(m.Kind, m.New); err != nil {
		return op, err
	}
	if err := n.security.Keys.Seal(&op); err != nil {
		return op, err
	}
	if pod, _ := n.cfg.Cache.Get(m.Key); m.UID != "" && kinds.DerivedPod(pod) {
		return podMetaMutation(op, m)
	}
	return op, nil
}

// podMetaMutation turns a write to a derived pod into one of its state.Amendment.
func podMetaMutation(op core.Mutate, m holonv1.Mutation) (core.Mutate, error) {
	if m.New == nil {
		return op, errors.New("a derived pod is deleted by DeletePod")
	}
	var old, next corev1.Pod
	if err := errors.Join(kinds.IntoGo(m.Old, &old), kinds.IntoGo(m.New, &next)); err != nil {
		return op, err
	}
	amendment := core.Mutate{Key: state.MakeKey(state.PodMeta, m.Namespace, m.UID), NewUID: state.DerivedUID("podmeta", m.UID), Upsert: true, Old: op.Old, New: op.New}
	for _, side := range []map[string][]byte{amendment.Old, amendment.New} {
		maps.DeleteFunc(side, func(path string, _ []byte) bool { return !strings.HasPrefix(path, "/status") })
	}
	gone, come := state.Amend(&old, &next)
	maps.Copy(amendment.Old, gone)
	maps.Copy(amendment.New, come)
	return amendment, nil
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

// Settle answers one conflict.
func (n *Node) Settle(ctx context.Context, k cache.Key, field string, loser int) error {
	key := state.MakeKey(k.Resource, k.Namespace, k.Name)
	for _, c := range n.monitor.Explainer.ConflictsOf(key) {
		if c.Field == field || c.Path == field {
			_, err := n.ask(ctx, core.Settle{Key: key, Path: c.Path, Loser: loser})
			return object.APIError(err)
		}
	}
	return fmt.Errorf("%w: no conflict of %s at %q", holonv1.ErrNotFound, key, field)
}

// Compact frees what removed fields hold of an object.
func (n *Node) Compact(ctx context.Context, k cache.Key, recreate bool) (string, error) {
	uid, err := object.NewUID()
	if err != nil {
		return "", err
	}
	_, err = n.ask(ctx, core.Compact{Key: state.MakeKey(k.Resource, k.Namespace, k.Name), Recreate: recreate, NewUID: uid})
	return uid.String(), object.APIError(err)
}
