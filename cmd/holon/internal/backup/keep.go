package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/holonv1"
)

// This file lends backups and restores to the commands that update an application. All claims are in the client's namespace.

// Choose sorts claims into those that can be backed up and the others, with the reason. One without data is in neither.
func Choose(ctx context.Context, c *client.Client, names []string) (able, left []string, _ error) {
	for _, name := range names {
		var pvc corev1.PersistentVolumeClaim
		switch err := c.Get(ctx, claims.Path(c.Namespace, name), nil, &pvc); {
		case err != nil:
			return nil, nil, err
		case pvc.Status.Phase == corev1.ClaimPending && pvc.Annotations[state.RestoreFrom] == "":
		case pvc.Annotations[valid.BackupModeAnnotation] == string(valid.BackupNone):
			left = append(left, name+" (its backup mode is none)")
		case onNFS(ctx, c, &pvc):
			left = append(left, name+" (it is on an NFS server)")
		default:
			able = append(able, name)
		}
	}
	return able, left, nil
}

// Target names the first one that is not stopped. It is empty for a user who may not ask, and then the nodes choose.
func Target(ctx context.Context, c *client.Client) (string, error) {
	found, err := findTargets(ctx, c, "")
	if apierrors.IsForbidden(err) {
		return "", nil
	} else if err != nil {
		return "", err
	}
	return found[max(slices.IndexFunc(found, func(t state.BackupTarget) bool { return !t.Spec.Suspend }), 0)].Name, nil
}

// Keep backs up claims, and has retention leave those backups alone for a while.
func Keep(ctx context.Context, a *client.App, c *client.Client, target string, names []string, until time.Time) (made []holonv1.RollbackBackup, _ error) {
	r := newRound(a, c)
	r.keep, r.annotations = true, map[string]string{holonv1.AnnotationKeepUntil: until.UTC().Format(time.RFC3339)}
	var due []claim
	for _, name := range names {
		due = append(due, claim{c.Namespace, name})
	}
	asked, err := r.askAll(ctx, target, due)
	if err == nil {
		err = r.awaitAll(ctx, asked)
	}
	if err != nil {
		return nil, err
	} else if r.failed > 0 {
		return nil, fmt.Errorf("%s failed", term.Plural(r.failed, "backup"))
	}
	for _, q := range asked {
		s, err := readySnapshot(ctx, c, q.path, q.claim.name)
		if err != nil {
			return nil, err
		}
		made = append(made, holonv1.RollbackBackup{Claim: q.claim.name, Snapshot: s.Name, Time: s.Status.Backup.Time.UTC()})
	}
	return made, nil
}

func readySnapshot(ctx context.Context, c *client.Client, path, claim string) (*state.VolumeSnapshot, error) {
	var s state.VolumeSnapshot
	if err := c.Get(ctx, path, nil, &s); err != nil {
		return nil, err
	} else if !s.Status.ReadyToUse || s.Status.Backup == nil || s.Spec.Source.Claim != claim {
		return nil, errors.New("its VolumeSnapshot has no usable backup of it; see 'holon backup ls'")
	}
	return &s, nil
}

// A Refill restores claims in place.
type Refill struct {
	app    *app
	client *client.Client
	open   []filling
}

// NewRefill finds the backups, and fails for all that can be known to go wrong. It changes nothing.
func NewRefill(ctx context.Context, a *client.App, c *client.Client, backups []holonv1.RollbackBackup) (*Refill, error) {
	r := &Refill{app: &app{a}, client: c}
	for _, b := range backups {
		point, err := r.find(ctx, b)
		if err != nil {
			return nil, fmt.Errorf("the data of %s cannot go back: %w", b.Claim, err)
		}
		r.open = append(r.open, filling{namespace: c.Namespace, name: b.Claim, from: &point, inPlace: true})
	}
	return r, r.each(ctx, func(pvc *corev1.PersistentVolumeClaim, point *holonv1.RestorePoint) error {
		return checkRefill(ctx, c, pvc, point, recoverOptions{})
	})
}

func (r *Refill) find(ctx context.Context, b holonv1.RollbackBackup) (holonv1.RestorePoint, error) {
	s, err := readySnapshot(ctx, r.client, snapshots.Path(r.client.Namespace, b.Snapshot), b.Claim)
	if err != nil {
		return holonv1.RestorePoint{}, err
	}
	choice := holonv1.BackupChoice{Target: s.Status.Backup.Target, Cluster: s.Status.Backup.Cluster, ID: s.Status.Backup.ID}
	return r.app.findBackup(ctx, r.client, r.client.Namespace, b.Claim, recoverOptions{choice: choice})
}

// each leaves out the claims that an interrupted command has restored already.
func (r *Refill) each(ctx context.Context, do func(*corev1.PersistentVolumeClaim, *holonv1.RestorePoint) error) error {
	for _, f := range r.open {
		var pvc corev1.PersistentVolumeClaim
		err := r.client.Get(ctx, claims.Path(f.namespace, f.name), nil, &pvc)
		if err == nil && pvc.Annotations[state.RestoreFrom] != f.from.Ref && !state.RestoredVolume(pvc.Spec.VolumeName, f.from.Ref) {
			err = do(&pvc, f.from)
		}
		if err != nil {
			return fmt.Errorf("claim %s: %w", f.name, err)
		}
	}
	return nil
}

// Due names the claims that Begin would give other data.
func (r *Refill) Due(ctx context.Context) (names []string, err error) {
	err = r.each(ctx, func(pvc *corev1.PersistentVolumeClaim, _ *holonv1.RestorePoint) error {
		names = append(names, pvc.Name)
		return nil
	})
	return names, err
}

// Begin gives each claim a new volume, which is filled when a pod needs it.
func (r *Refill) Begin(ctx context.Context) error {
	return r.each(ctx, func(pvc *corev1.PersistentVolumeClaim, point *holonv1.RestorePoint) error {
		return r.app.refill(ctx, r.client, pvc, point, recoverOptions{})
	})
}

// Await waits until the volumes are filled.
func (r *Refill) Await(ctx context.Context) error {
	return r.app.awaitVolumes(ctx, r.client, r.open, recoverOptions{wait: true})
}
