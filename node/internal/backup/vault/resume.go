package vault

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"holon/crdt/state"
	"holon/node/internal/backup/restic"
)

// ErrLost means that a target is not what the cluster's records say. Its disk is not mounted, or is another one.
var ErrLost = errors.New("the target no longer has the backups that were made there")

// Resume is Own for a target of which the cluster has records. It makes no repository in the place of one that has had a
// backup, and none for a new claim unless that of the objects, which is made before any other, is still there.
func (v *Vault) Resume(ctx context.Context, p Place, had []state.BackupOutcome) (*restic.Repository, error) {
	p.Cluster = v.options.Writer
	if !slices.ContainsFunc(had, func(o state.BackupOutcome) bool { return o.Good != nil && o.Good.Cluster == p.Cluster }) {
		return v.Own(ctx, p) // a restored cluster has the records of another one
	}
	if last := p.Last(had); last.Good != nil || p.Name == "" {
		return v.known(ctx, p, last.Repository)
	}
	objects := Place{Cluster: p.Cluster}
	if _, err := v.known(ctx, objects, objects.Last(had).Repository); err != nil {
		return nil, err
	}
	return v.Own(ctx, p)
}

// Last finds the outcome of the last good backup in a repository; zero if there is none.
func (p Place) Last(had []state.BackupOutcome) state.BackupOutcome {
	for _, o := range had {
		if o.Good != nil && o.Good.Cluster == p.Cluster && o.Good.ClaimUID == p.UID {
			return o
		}
	}
	return state.BackupOutcome{}
}

// known opens a repository that must be there. Earlier versions have recorded no ID.
func (v *Vault) known(ctx context.Context, p Place, id string) (*restic.Repository, error) {
	r, err := v.Repository(ctx, p)
	switch {
	case errors.Is(err, restic.ErrNoRepository):
		return nil, fmt.Errorf("%w: %s is missing", ErrLost, p.Dir())
	case err == nil && id != "" && r.ID() != id:
		return nil, fmt.Errorf("%w: %s is another repository", ErrLost, p.Dir())
	}
	return r, err
}

// Finding describes a restic.ErrDamaged of a repository; nil says that it is sound.
func (p Place) Finding(damage error) state.BackupFinding {
	f := state.BackupFinding{BackupDamage: state.BackupDamage{Namespace: p.Namespace, Name: p.Name, UID: p.UID}}
	if damage != nil {
		f.Message, f.Unnoted = damage.Error(), errors.Is(damage, restic.ErrUnnoted)
	}
	return f
}
