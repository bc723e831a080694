package vault

import (
	"context"
	"fmt"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/internal/backup/target"
	"holon/node/internal/shell/object"
	"holon/node/internal/shell/peers"
	"holon/p2p"
)

// Config is what an Opener needs of its node.
type Config struct {
	Node, Cluster string
	DataDir       string
	Cache         *cache.Cache
	Peers         *peers.Peers
	OpenSecret    func(cache.Object) (cache.Object, error)
	Found         func(ctx context.Context, target string, f state.BackupFinding) error // records damage; may be nil
}

// An Opener opens targets for a node, and serves the node's directories to the others.
type Opener struct {
	cfg Config

	mu     sync.Mutex
	served map[p2p.PeerID]int // open streams
}

// New returns an Opener, and registers its protocol.
func New(cfg Config) *Opener {
	o := &Opener{cfg: cfg, served: map[p2p.PeerID]int{}}
	cfg.Peers.Handle(protocol, o.serve)
	return o
}

// Open opens a target by its URL. The caller must close it.
func (o *Opener) Open(a Access) (*Vault, error) {
	if u, err := target.Parse(a.URL); err == nil && u.Node == o.cfg.Node {
		if err := o.checkDir(u.Path); err != nil {
			return nil, err
		}
	}
	return Open(a, o.cfg.Cluster, o.cfg.Node, o.dial)
}

// OpenTarget opens a BackupTarget by its name. The caller must close it.
func (o *Opener) OpenTarget(name string) (*Vault, error) {
	stored, ok := o.cfg.Cache.Get(cache.Key{Resource: state.BackupTargets, Name: name})
	if !ok {
		return nil, fmt.Errorf("%w: there is no BackupTarget %s; 'holon get backuptargets' lists them", holonv1.ErrNotFound, name)
	}
	targets, err := object.Typed[state.BackupTarget]([]cache.Object{stored})
	if err != nil {
		return nil, err
	}
	return o.OpenSpec(name, &targets[0].Spec)
}

// OpenSpec is OpenTarget for a caller that has the target's spec.
func (o *Opener) OpenSpec(name string, spec *state.BackupTargetSpec) (*Vault, error) {
	ref := spec.SecretRef
	sealed, ok := o.cfg.Cache.Get(cache.Key{Resource: state.Secrets, Namespace: ref.Namespace, Name: ref.Name})
	if !ok {
		return nil, fmt.Errorf("the Secret %s/%s of BackupTarget %s does not exist; create it with the key %s", ref.Namespace, ref.Name, name, state.BackupPassword)
	}
	opened, err := o.cfg.OpenSecret(sealed)
	if err != nil {
		return nil, err
	}
	secrets, err := object.Typed[corev1.Secret]([]cache.Object{opened})
	if err != nil {
		return nil, err
	}
	v, err := o.Open(Access{URL: spec.URL, HostKey: spec.HostKey, Secret: secrets[0].Data})
	if err != nil {
		return nil, err
	}
	if v.Name = name; o.cfg.Found != nil {
		// Whoever has met the damage fails with it in any case.
		v.damaged = func(ctx context.Context, f state.BackupFinding) { _ = o.cfg.Found(ctx, name, f) }
	}
	return v, nil
}
