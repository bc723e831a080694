// Package restore reads backups back. It fills the volumes that the core orders, finds the backups of a claim, sends
// single files, and plans how a namespace or a whole cluster comes back. It never writes to a target.
package restore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/internal/privateca"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/backup/restic"
	"holon/node/internal/backup/vault"
	"holon/node/internal/shell/peers"
	"holon/runtime"
)

// Each request that reads backups holds an index and some packs in memory.
const (
	readersMax             = 8
	readersPerNamespaceMax = 2
)

// Config is what a Restorer and a Filler need of its node.
type Config struct {
	Node, Cluster string
	Log           *slog.Logger
	Store         runtime.VolumeStore
	Cache         *cache.Cache
	Vaults        *vault.Opener
	OpenSecret    func(cache.Object) (cache.Object, error)
	Ask           func(context.Context, core.Op) (core.Ack, error)
	Offer         func(core.Event)
	Peers         *peers.Peers
	InheritCA     func(privateca.Seed) map[string]any
}

// Restorer implements api.Restorer.
type Restorer struct {
	cfg Config

	mu      sync.Mutex
	readers map[string]int // by namespace; "" is the cluster
}

// New returns a Restorer that answers other nodes.
func New(cfg Config) *Restorer {
	rs := &Restorer{cfg: cfg, readers: map[string]int{}}
	rs.roomCall().Serve(cfg.Peers)
	return rs
}

// OwnCluster implements api.Restorer.
func (rs *Restorer) OwnCluster() string { return rs.cfg.Cluster }

// admit counts a request that reads backups. The cluster's own, which only administrators make, always has room for one.
func (rs *Restorer) admit(namespace string) (leave func(), err error) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	all := 0
	for _, n := range rs.readers {
		all += n
	}
	if rs.readers[namespace] >= readersPerNamespaceMax || all >= readersMax && namespace != "" {
		return nil, fmt.Errorf("%w: it is reading backups for others; try again in a moment, or ask another node", holonv1.ErrBusy)
	}
	rs.readers[namespace]++
	return func() {
		rs.mu.Lock()
		defer rs.mu.Unlock()
		if rs.readers[namespace]--; rs.readers[namespace] == 0 {
			delete(rs.readers, namespace)
		}
	}, nil
}

// targets lists the BackupTargets by name, or only the one that is named.
func (c *Config) targets(only string) (names []string, err error) {
	if only != "" {
		return []string{only}, nil
	}
	list, _ := c.Cache.List(state.BackupTargets, "")
	for _, t := range list {
		names = append(names, t.Name)
	}
	if len(names) == 0 {
		return nil, errors.New("this cluster has no BackupTarget; give the URL of the backups: holon restore URL")
	}
	return names, nil
}

func placeOf(ref valid.BackupRef) vault.Place {
	return vault.Place{Cluster: ref.Cluster, Namespace: ref.Namespace, Name: ref.Claim, UID: ref.UID}
}

// withBackup calls use with the repository that holds a backup.
func (c *Config) withBackup(ctx context.Context, ref valid.BackupRef, use func(*restic.Repository, restic.Snapshot) error) error {
	v, err := c.Vaults.OpenTarget(ref.Target)
	if errors.Is(err, holonv1.ErrNotFound) {
		return fmt.Errorf("the BackupTarget %s does not exist; create it again, with the same name, URL and password", ref.Target)
	} else if err != nil {
		return err
	}
	defer v.Close()
	var backup restic.Snapshot
	r, err := v.Repository(ctx, placeOf(ref))
	if err == nil {
		backup, err = r.Successor(ctx, ref.ID)
	}
	if gone(err) {
		return fmt.Errorf("backup %.8s is not at the target %s; if that is on a disk, is it mounted? 'holon backup ls' shows what is there", ref.ID, ref.Target)
	} else if err != nil {
		return fmt.Errorf("target %s: %w", ref.Target, err)
	}
	return use(r, backup)
}

func gone(err error) bool {
	return errors.Is(err, restic.ErrNoRepository) || errors.Is(err, restic.ErrNoSnapshot)
}

// typed reads an object of the cache; nil if there is none.
func typed[T any](c *cache.Cache, resource, namespace, name string) (*T, error) {
	o, ok := c.Get(cache.Key{Resource: resource, Namespace: namespace, Name: name})
	if !ok {
		return nil, nil
	}
	into := new(T)
	return into, state.Convert(o.Value(), into)
}
