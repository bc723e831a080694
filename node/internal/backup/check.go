package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/internal/backup/restic"
	"holon/node/internal/backup/vault"
	"holon/node/internal/shell/object"
)

// CheckBackups implements api.BackupInspector.
func (c *Checker) CheckBackups(ctx context.Context, check holonv1.BackupCheck, report func(holonv1.BackupChecked)) error {
	if err := c.checks.take("checks of backups"); err != nil {
		return err
	}
	defer c.checks.giveBack()
	v, err := c.cfg.Vaults.OpenTarget(check.Target)
	if err != nil {
		return err
	}
	defer v.Close()
	places, err := c.places(ctx, v, check)
	if err != nil {
		return err
	}
	for _, p := range places {
		result := holonv1.BackupChecked{Namespace: p.Namespace, Claim: p.Name, ClaimUID: p.UID}
		report(result)
		err := c.readBack(ctx, v, check, p, &result, report)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		// Other failures, such as a broken connection, say nothing about the backups.
		if err == nil || errors.Is(err, restic.ErrDamaged) || errors.As(err, new(lostError)) {
			f := p.Finding(err)
			f.Whole = err == nil || errors.Is(err, restic.ErrDamaged) && result.Read == result.Total && result.Total > 0
			if failed := c.cfg.Found(ctx, check.Target, f); failed != nil && err != nil {
				err = fmt.Errorf("%w; the cluster could not record that: %v", err, failed)
			}
		}
		if result.Ended = true; err != nil {
			result.Problem = err.Error()
		}
		report(result)
	}
	return nil
}

// places are the repositories that the target has, and those that it should have.
func (c *Checker) places(ctx context.Context, v *vault.Vault, check holonv1.BackupCheck) ([]vault.Place, error) {
	var within []string
	places := []vault.Place{{Cluster: c.cfg.Cluster}}
	if check.Claim != "" {
		within, places = []string{check.Namespace, check.Claim}, nil
	}
	there, err := v.Claims(ctx, c.cfg.Cluster, within...)
	if err != nil {
		return nil, err
	}
	promised, err := c.promised(check.Target)
	if err != nil {
		return nil, err
	}
	for p := range promised {
		if p.Name != "" && (check.Claim == "" || p.Namespace == check.Namespace && p.Name == check.Claim) {
			there = append(there, p)
		}
	}
	slices.SortFunc(there, func(a, b vault.Place) int { return strings.Compare(a.Dir(), b.Dir()) })
	if places = append(places, slices.Compact(there)...); len(places) == 0 {
		return nil, fmt.Errorf("it has no backups of %s/%s; see 'holon backup ls'", check.Namespace, check.Claim)
	}
	return places, nil
}

// promised are the backups at a target that users count on: the last good ones, and those that never expire.
func (c *Checker) promised(name string) (map[vault.Place][]*state.Backup, error) {
	now, all := c.cfg.Cache.Now(), map[vault.Place][]*state.Backup{}
	add := func(namespace, claim string, b *state.Backup) {
		if b != nil && b.Target == name {
			p := vault.Place{Cluster: b.Cluster, Namespace: namespace, Name: claim, UID: b.ClaimUID}
			all[p] = append(all[p], b)
		}
	}
	if stored := now.Find(cache.Key{Resource: state.BackupTargets, Name: name}); stored != nil {
		t, err := object.Typed[state.BackupTarget]([]cache.Object{*stored})
		if err != nil {
			return nil, err
		}
		add("", "", t[0].Status.Objects.LastGood)
		for _, claim := range t[0].Status.Claims {
			add(claim.Namespace, claim.Name, claim.LastGood)
		}
	}
	snapshots, err := object.Typed[state.VolumeSnapshot](now.List(state.VolumeSnapshots, ""))
	for _, s := range snapshots {
		if s.Status.ReadyToUse && s.Labels[state.BackupExpires] != "true" {
			add(s.Namespace, s.Spec.Source.Claim, s.Status.Backup)
		}
	}
	return all, err
}

// A lostError says that backups are gone which the cluster has records of.
type lostError struct{ error }

// readBack also looks for the promised backups, because a repository that has lost whole backups is sound in itself.
func (c *Checker) readBack(
	ctx context.Context, v *vault.Vault, check holonv1.BackupCheck, p vault.Place, result *holonv1.BackupChecked, report func(holonv1.BackupChecked),
) error {
	before, err := c.promised(check.Target) // anew, since retention may have removed one while others were read
	if err != nil {
		return err
	}
	r, err := v.Repository(ctx, p)
	if errors.Is(err, restic.ErrNoRepository) {
		err = fmt.Errorf("the target has no repository in %s; if a disk is not mounted there, mount it", p.Dir())
		if len(before[p]) > 0 {
			return lostError{fmt.Errorf("%w, or else begin again with 'holon backup to URL --anew'", err)}
		}
		return fmt.Errorf("%w, or else run 'holon backup now'", err)
	} else if err != nil {
		return err
	}
	read := func() error {
		checked, err := r.Check(ctx, func(done, total int64) {
			result.Read, result.Total = done, total
			report(*result)
		})
		result.Backups = checked.Snapshots
		return err
	}
	err = whenUnlocked(ctx, read)
	if check.ForgetDamaged && errors.Is(err, restic.ErrDamaged) {
		damage := err
		if err = whenUnlocked(ctx, func() error { return forgetDamaged(ctx, r, result) }); err != nil {
			return fmt.Errorf("%w; removing the damaged backups has failed: %v", damage, err)
		}
		err = whenUnlocked(ctx, read)
	}
	if err != nil {
		return err
	}
	there, err := r.Snapshots(ctx)
	if err != nil {
		return err
	}
	still, err := c.promised(check.Target)
	for _, b := range before[p] {
		if !slices.ContainsFunc(there, func(s restic.Snapshot) bool { return s.ID == b.ID || s.Original == b.ID }) &&
			slices.ContainsFunc(still[p], func(other *state.Backup) bool { return other.ID == b.ID }) {
			return lostError{fmt.Errorf("the backup %.8s of %s is gone from the target; run 'holon backup now'", b.ID, b.Time.UTC().Format(time.RFC3339))}
		}
	}
	return err
}

func forgetDamaged(ctx context.Context, r *restic.Repository, result *holonv1.BackupChecked) error {
	forgotten, err := r.ForgetDamaged(ctx)
	if result.Forgotten += len(forgotten); err == nil {
		_, err = r.Prune(ctx)
	}
	return err
}

// whenUnlocked waits a little for a lock that is in the way, since a prune follows the backup that a user has just waited for.
func whenUnlocked(ctx context.Context, do func() error) error {
	const tries, pause = 30, time.Second
	for try := 1; ; try++ {
		if err := do(); !errors.Is(err, restic.ErrLocked) || try == tries {
			return err
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}
