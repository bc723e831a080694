package backup

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/internal/backup/restic"
	"holon/node/internal/backup/target"
	"holon/node/internal/backup/vault"
	"holon/node/internal/shell/object"
	"holon/node/internal/shell/peers"
)

const (
	// Opening a repository derives a key in 32 MiB, and a check holds its index. Only administrators may ask.
	probesMax = 2
	checksMax = 1
	// probeTimeout is shorter than the time that a client waits by default, so that it hears the reason.
	probeTimeout = 25 * time.Second
)

// Vaults opens targets.
type Vaults interface {
	Open(vault.Access) (*vault.Vault, error)
	OpenTarget(name string) (*vault.Vault, error)
}

// CheckerConfig is what a Checker needs of its node.
type CheckerConfig struct {
	Node, Cluster string
	Cache         *cache.Cache
	Vaults        Vaults
	Peers         *peers.Peers
	Progress      func() holonv1.BackupProgress                                         // of this node's backup
	Found         func(ctx context.Context, target string, f state.BackupFinding) error // records it for the cluster
}

// Checker implements api.BackupInspector.
type Checker struct {
	cfg            CheckerConfig
	probes, checks turns
}

// NewChecker returns a Checker, and registers its protocol.
func NewChecker(cfg CheckerConfig) *Checker {
	progressCall(cfg.Progress).Serve(cfg.Peers)
	return &Checker{cfg: cfg, probes: make(turns, probesMax), checks: make(turns, checksMax)}
}

// turns has one element for each request that is under way.
type turns chan struct{}

func (t turns) take(what string) error {
	select {
	case t <- struct{}{}:
		return nil
	default:
		return fmt.Errorf("%w with other %s; try again when they have ended, or ask another node", holonv1.ErrBusy, what)
	}
}

func (t turns) giveBack() { <-t }

// LocateBackups implements api.BackupInspector.
func (c *Checker) LocateBackups(ctx context.Context, typed string) (holonv1.BackupPlace, error) {
	u, err := target.Parse(typed)
	if err != nil {
		return holonv1.BackupPlace{}, err
	}
	place := holonv1.BackupPlace{URL: u.String(), Name: cmp.Or(u.Node, u.Bucket, (&url.URL{Host: u.Host}).Hostname())}
	if u.Kind != target.KindSFTP {
		return place, nil
	}
	if err := c.probes.take("trials of targets"); err != nil {
		return place, err
	}
	defer c.probes.giveBack()
	place.HostKey, place.Fingerprint, err = target.LearnHostKey(ctx, u)
	return place, err
}

// ProbeBackups implements api.BackupInspector.
func (c *Checker) ProbeBackups(ctx context.Context, access holonv1.BackupAccess) (found holonv1.BackupProbe, err error) {
	if err := c.probes.take("trials of targets"); err != nil {
		return found, err
	}
	defer c.probes.giveBack()
	ctx, cancel := context.WithTimeoutCause(ctx, probeTimeout,
		fmt.Errorf("no answer within %v; check that the target is up and that this node reaches it", probeTimeout))
	defer cancel()
	v, err := c.cfg.Vaults.Open(vault.Access(access))
	if err != nil {
		return found, err
	}
	defer v.Close()
	trial := c.cfg.Cluster + "/trial-" + strings.ToLower(rand.Text())
	refusal := tryFile(ctx, v.Target, trial)
	if found.Full = errors.Is(refusal, target.ErrFull); refusal != nil {
		refusal = errors.New(strings.Replace(refusal.Error(), " "+trial, " a trial file", 1)) // its name would only hide the cause
		if !found.Full {
			return found, refusal
		}
	}
	clusters, err := v.Clusters(ctx)
	if err != nil {
		return found, err
	}
	found.Others = len(slices.DeleteFunc(clusters, func(id string) bool { return id == c.cfg.Cluster }))
	// No claim gets a repository before the objects have theirs.
	_, err = v.Repository(ctx, vault.Place{Cluster: c.cfg.Cluster})
	found.Used, found.WrongPassword = !errors.Is(err, restic.ErrNoRepository), errors.Is(err, restic.ErrWrongPassword)
	switch {
	case found.Full && !found.Used: // otherwise keeping fewer backups may be what the user is here for
		return found, refusal
	case found.Used && !found.WrongPassword && err != nil:
		return found, err
	}
	found.Versioned = target.Hoards(ctx, v.Target)
	targets, err := object.Typed[state.BackupTarget](c.cfg.Cache.Now().List(state.BackupTargets, ""))
	found.Lost = !found.Used && slices.ContainsFunc(targets, func(t *state.BackupTarget) bool {
		last := t.Status.Objects.LastGood
		return t.Spec.URL == access.URL && last != nil && last.Cluster == c.cfg.Cluster
	})
	return found, err
}

// tryFile does with one file what backups do with theirs.
func tryFile(ctx context.Context, t target.Target, name string) error {
	written := []byte(name)
	if err := t.Put(ctx, name, written); err != nil {
		return err
	}
	read := make([]byte, len(written))
	err := t.ReadAt(ctx, name, read, 0)
	if err == nil && !bytes.Equal(read, written) {
		err = errors.New("the target returns something else than was written to it; do not use it for backups")
	}
	return cmp.Or(err, t.Remove(ctx, name))
}
