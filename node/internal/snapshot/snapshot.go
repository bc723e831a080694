package snapshot

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"time"

	"holon/crdt"
	"holon/crdt/snapshot"
	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/shell/datadir"
	"holon/node/internal/shell/host"
)

// copiesMax bounds the snapshots being written at once: each holds on to records that change meanwhile.
const copiesMax = 2

// Config is what an Archive needs of its node.
type Config struct {
	Node, Cluster, Version string // for the header of a snapshot
	DataDir                string
	DiskFree               func(dir string) (uint64, error)
	Log                    *slog.Logger
	Ask                    func(context.Context, core.Op) (core.Ack, error)
	Tell                   func(context.Context, core.Event) bool
}

// Archive writes snapshots of a running node, to clients and into the files that Snapshot objects ask for.
type Archive struct {
	cfg    Config
	copies chan struct{} // a permit for each snapshot being written
	orders chan core.CopyOrder
}

// New returns an Archive. It takes orders once it runs.
func New(cfg Config) *Archive {
	return &Archive{cfg: cfg, copies: make(chan struct{}, copiesMax), orders: make(chan core.CopyOrder, 1)}
}

// Order queues an order for Run. It does not block, because the core has at most one under way.
func (a *Archive) Order(o core.CopyOrder) { a.orders <- o }

// Snapshot writes the state of the cluster, as this node has it at one moment, to
// w. The core hands out references to what it stores and goes on; sorting,
// compressing and a slow client cost it nothing.
func (a *Archive) Snapshot(ctx context.Context, w io.Writer) error {
	select {
	case a.copies <- struct{}{}:
		defer func() { <-a.copies }()
	default:
		return fmt.Errorf("%w: it is already writing %d snapshots; try again in a moment, or ask another node", holonv1.ErrBusy, copiesMax)
	}
	ack, err := a.cfg.Ask(ctx, core.Copy{})
	if err != nil {
		return err
	}
	return writeSnapshot(ctx, w, ack.Copied, a.snapshotHeader())
}

func (a *Archive) snapshotHeader() snapshot.Header {
	return snapshot.Header{Cluster: a.cfg.Cluster, Node: a.cfg.Node, Version: a.cfg.Version}
}

func writeSnapshot(ctx context.Context, w io.Writer, copied *core.Copied, h snapshot.Header) error {
	slices.SortFunc(copied.Records, func(a, b crdt.KV) int { return strings.Compare(a.Key, b.Key) })
	h.Replica, h.Context, h.Taken = copied.Replica, copied.Context, time.Now().UTC().Format(time.RFC3339)
	out, err := snapshot.NewWriter(w, h)
	if err != nil {
		return err
	}
	for _, r := range copied.Records {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := out.Add(r.Key, r.Value); err != nil {
			return err
		}
	}
	_, err = out.Close()
	return err
}

// SnapshotStore writes a snapshot of a store that no node runs from. id is the zero
// Identity if nobody knows whose it is. It returns the keys of damaged pairs, which
// are not in the snapshot: half of what there was is better than nothing.
func SnapshotStore(ctx context.Context, store datadir.Store, id datadir.Identity, version string, w io.Writer) (damaged []string, err error) {
	if used, err := datadir.Used(store); err != nil || !used {
		return nil, errors.Join(err, errors.New("the database contains no cluster state"))
	}
	replica, err := datadir.Replica(store)
	if err != nil {
		return nil, err
	}
	cfg := core.Config{Node: "nobody", Peer: "nobody", Cluster: "unknown", Replica: replica, Passive: true}
	if id.Cluster != "" {
		cfg.Node, cfg.Peer, cfg.Cluster, cfg.ClusterKey = id.Name, id.Peer(), id.Cluster, id.ClusterKey
	}
	c, err := core.New(cfg, host.BootTime(), func(prefix string, f func(string, []byte) error) error {
		err := store.Load(prefix, func(key string, value []byte) error {
			if err := ctx.Err(); err != nil {
				return err
			}
			return f(key, value)
		})
		if corrupt := datadir.CorruptKeys(err); corrupt != nil {
			damaged = append(damaged, corrupt...)
			return nil
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	acks := c.Step(host.BootTime(), core.Asked{ID: 1, Op: core.Copy{}}).Acks
	return damaged, writeSnapshot(ctx, w, acks[0].Copied, snapshot.Header{Cluster: id.Cluster, Node: id.Name, Version: version})
}
