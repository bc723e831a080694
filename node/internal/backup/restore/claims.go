package restore

import (
	"archive/tar"
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/holonv1"
	"holon/node/internal/backup/restic"
	"holon/node/internal/backup/vault"
	"holon/node/internal/volume/tree"
)

// aheadMax is how far in the future a backup may be dated and still count as the newest.
const aheadMax = 24 * time.Hour

// found is a backup, and where it is.
type found struct {
	restic.Snapshot
	ref valid.BackupRef
}

func (f *found) point() *holonv1.RestorePoint {
	return &holonv1.RestorePoint{Ref: f.ref.String(), Time: f.Time, Bytes: f.Bytes}
}

// backupsIn lists the backups of a repository that a choice allows, the oldest first. A damaged one is an error unless the
// user has chosen, since it may be the newest, and an older one must not silently take its place.
func backupsIn(ctx context.Context, v *vault.Vault, p vault.Place, c holonv1.BackupChoice) (*restic.Repository, []found, error) {
	r, err := v.Repository(ctx, p)
	if gone(err) {
		return nil, nil, nil
	} else if err != nil {
		return nil, nil, err
	}
	all, err := r.Snapshots(ctx)
	var list []found
	replaced := !slices.ContainsFunc(all, func(s restic.Snapshot) bool { return strings.HasPrefix(s.ID, c.ID) }) // perhaps by restic
	for _, s := range all {
		if (strings.HasPrefix(s.ID, c.ID) || replaced && strings.HasPrefix(s.Original, c.ID)) && (c.At.IsZero() || !s.Time.After(c.At)) {
			list = append(list, found{s, valid.BackupRef{Target: v.Name, Cluster: p.Cluster, Namespace: p.Namespace, Claim: p.Name, UID: p.UID, ID: s.ID}})
		}
	}
	// One that a wrong clock has dated ahead is not the newest. If all are, it is this node's clock that is wrong.
	if ahead := slices.IndexFunc(list, func(f found) bool { return time.Until(f.Time) > aheadMax }); ahead > 0 && c.At.IsZero() {
		list = list[:ahead]
	}
	if errors.Is(err, restic.ErrDamaged) && (c.ID != "" || !c.At.IsZero()) && len(list) > 0 {
		err = nil
	} else if errors.Is(err, restic.ErrDamaged) {
		err = fmt.Errorf("%s: %w; to use one of the other backups, name it with --at", p.Dir(), err)
	}
	return r, list, err
}

// FindBackup implements api.Restorer.
func (rs *Restorer) FindBackup(ctx context.Context, namespace, claim string, c holonv1.BackupChoice) (holonv1.RestorePoint, error) {
	leave, err := rs.admit(namespace)
	if err != nil {
		return holonv1.RestorePoint{}, err
	}
	defer leave()
	c.Cluster = cmp.Or(c.Cluster, rs.cfg.Cluster)
	for _, name := range []string{c.Cluster, namespace, claim} {
		if !valid.IsBackupFolder(name) {
			return holonv1.RestorePoint{}, fmt.Errorf("%q is not the name of a cluster, a namespace or a claim", name)
		}
	}
	targets, err := rs.cfg.targets(c.Target)
	if err != nil {
		return holonv1.RestorePoint{}, err
	}
	var newest *found
	for _, name := range targets {
		list, err := rs.backupsOfName(ctx, name, namespace, claim, c)
		if err != nil {
			return holonv1.RestorePoint{}, aboutTarget(name, len(targets), err)
		}
		for i, f := range list {
			if c.ID != "" && newest != nil && newest.ID != f.ID {
				return holonv1.RestorePoint{}, fmt.Errorf("the IDs of several backups begin with %q; give more of it", c.ID)
			} else if newest == nil || f.Time.After(newest.Time) {
				newest = &list[i]
			}
		}
	}
	if newest == nil {
		return holonv1.RestorePoint{}, rs.noBackup(namespace, claim, c)
	}
	point := newest.point()
	point.Claim = claimOf(newest)
	return *point, nil
}

func aboutTarget(name string, of int, err error) error {
	if of > 1 {
		return fmt.Errorf("target %s: %w; --target chooses another one", name, err)
	}
	return fmt.Errorf("target %s: %w", name, err)
}

func (rs *Restorer) backupsOfName(ctx context.Context, target, namespace, claim string, c holonv1.BackupChoice) (all []found, err error) {
	v, err := rs.cfg.Vaults.OpenTarget(target)
	if err != nil {
		return nil, err
	}
	defer v.Close()
	places, err := v.Claims(ctx, c.Cluster, namespace, claim)
	for _, p := range places {
		_, list, err := backupsIn(ctx, v, p, c)
		if err != nil {
			return nil, err
		}
		all = append(all, list...)
	}
	return all, err
}

func (rs *Restorer) noBackup(namespace, claim string, c holonv1.BackupChoice) error {
	text := fmt.Sprintf("there is no backup of the claim %s/%s%s; 'holon backup ls' shows what there is", namespace, claim, narrowed(c))
	if now, _ := typed[corev1.PersistentVolumeClaim](rs.cfg.Cache, state.Claims, namespace, claim); now != nil {
		if ref, err := valid.ParseBackupRef(now.Annotations[valid.RestoredFrom]); err == nil && ref.Cluster != c.Cluster {
			text += ", and --cluster " + ref.Cluster + " uses those of the cluster that it was restored from"
		}
	}
	return errors.New(text)
}

func narrowed(c holonv1.BackupChoice) string {
	switch {
	case c.ID != "":
		return fmt.Sprintf(" whose ID begins with %q", c.ID)
	case !c.At.IsZero():
		return " from before " + c.At.Format(time.RFC3339)
	}
	return ""
}

// claimOf is the manifest of a new claim for a backup. A backup that restic made, or rewrote, carries none.
func claimOf(f *found) map[string]any {
	var value map[string]any
	if json.Unmarshal(f.Manifest, &value) != nil || value["spec"] == nil {
		value = map[string]any{"spec": map[string]any{
			"accessModes": []any{string(corev1.ReadWriteOnce)},
			"resources":   map[string]any{"requests": map[string]any{"storage": fmt.Sprintf("%dMi", f.Bytes>>20+1)}},
		}}
	}
	claim := manifest(state.MakeKey(state.Claims, f.ref.Namespace, f.ref.Claim), value)
	fillFrom(claim, f.ref.String())
	return value
}

// RestoreFiles implements api.Restorer.
func (rs *Restorer) RestoreFiles(ctx context.Context, from valid.BackupRef, path string, w io.Writer) error {
	leave, err := rs.admit(from.Namespace)
	if err != nil {
		return err
	}
	defer leave()
	var paths []string
	if path != "" && path != "." {
		paths = []string{path}
	}
	return rs.cfg.withBackup(ctx, from, func(r *restic.Repository, _ restic.Snapshot) error {
		out := bufio.NewWriterSize(w, 64<<10)
		archive := tar.NewWriter(out)
		err := r.Walk(ctx, from.ID, paths, func(e *tree.Entry, content io.Reader) error {
			h := tree.Header(e)
			if err := archive.WriteHeader(h); err != nil || h.Size == 0 {
				return err
			}
			_, err := io.Copy(archive, content)
			return err
		})
		if err != nil {
			return err
		}
		return errors.Join(archive.Close(), out.Flush())
	})
}
