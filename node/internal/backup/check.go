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
		read, err := c.readBack(ctx, v, check.Target, p, func(done, total int64) {
			result.Read, result.Total = done, total
			report(result)
		})
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if result.Ended, result.Backups = true, read.Snapshots; err != nil {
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

// readBack also looks for the promised backups, because a repository that has lost whole backups is sound in itself.
func (c *Checker) readBack(ctx context.Context, v *vault.Vault, name string, p vault.Place, progress func(done, total int64)) (restic.CheckResult, error) {
	promised, err := c.promised(name) // anew, since retention may have removed one while others were read
	if err != nil {
		return restic.CheckResult{}, err
	}
	r, err := v.Repository(ctx, p)
	if errors.Is(err, restic.ErrNoRepository) {
		return restic.CheckResult{}, fmt.Errorf("the target has no repository in %s; if a disk is not mounted there, mount it, "+
			"or else run 'holon backup now'", p.Dir())
	} else if err != nil {
		return restic.CheckResult{}, err
	}
	there, err := r.Snapshots(ctx)
	if err != nil {
		return restic.CheckResult{}, err
	}
	for _, b := range promised[p] {
		if !slices.ContainsFunc(there, func(s restic.Snapshot) bool { return s.ID == b.ID }) {
			return restic.CheckResult{}, fmt.Errorf("the backup %.8s of %s is gone from the target; run 'holon backup now'",
				b.ID, b.Time.UTC().Format(time.RFC3339))
		}
	}
	return r.Check(ctx, progress)
}
