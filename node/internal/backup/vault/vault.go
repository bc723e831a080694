// Package vault knows how backups are laid out at a target, and opens them. A target holds one restic
// repository for the objects of each cluster that uses it, and one for each of its claims:
//
//	CLUSTER-ID/objects
//	CLUSTER-ID/volumes/NAMESPACE/CLAIM/CLAIM-UID
//
// A cluster may read below any ID, but writes only below its own.
package vault

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state"
	"holon/node/internal/backup/restic"
	"holon/node/internal/backup/target"
)

// Access is all that it takes to open a target.
type Access struct {
	URL, HostKey string
	Secret       map[string][]byte // by the keys state.BackupPassword and so on
}

// A Vault is an open target. It is safe for concurrent use.
type Vault struct {
	Name    string // of the BackupTarget; empty if it was opened by its URL
	Target  target.Target
	options restic.Options
	damaged func(context.Context, state.BackupFinding) // hears what a restore finds; may be nil
}

// Open opens a target for a node of a cluster. It connects at the first request. If dial is nil, the directory
// of a dir: URL is on this machine.
func Open(a Access, cluster, node string, dial target.Dial) (*Vault, error) {
	u, err := target.Parse(a.URL)
	if err != nil {
		return nil, err
	}
	// A value that came from a file ends in a newline, which restic leaves out of a password too.
	text := func(key string) string { return strings.TrimRight(string(a.Secret[key]), "\r\n") }
	if text(state.BackupPassword) == "" {
		return nil, fmt.Errorf("the password of the backups is missing: it is the key %s of the target's Secret", state.BackupPassword)
	}
	if u.Node == node {
		dial = nil
	}
	t, err := target.Open(u, target.Credentials{
		AccessKeyID: text(state.BackupAccessKeyID), SecretAccessKey: text(state.BackupAccessKey), Region: text(state.BackupRegion),
		CACert: string(a.Secret[state.BackupCACert]), SSHKey: string(a.Secret[state.BackupSSHKey]), SSHPassword: text(state.BackupSSHPassword),
		HostKey: a.HostKey,
	}, dial)
	if err != nil {
		return nil, err
	}
	return &Vault{Target: t, options: restic.Options{Password: text(state.BackupPassword), Writer: cluster, Host: node}}, nil
}

// Close ends the connection to the target. That cannot lose anything, since a write is at the target when it returns.
func (v *Vault) Close() { _ = v.Target.Close() }

// A Place locates one repository: that of a claim, or without one, that of the cluster's objects.
type Place struct {
	Cluster              string
	Namespace, Name, UID string // of the claim
}

const (
	objectsDir = "objects"
	volumesDir = "volumes"
	// placesMax bounds the repositories that one listing finds.
	placesMax = 100_000
)

// Dir is the repository's directory below the target's URL.
func (p Place) Dir() string {
	if p.Name == "" {
		return p.Cluster + "/" + objectsDir
	}
	return strings.Join([]string{p.Cluster, volumesDir, p.Namespace, p.Name, p.UID}, "/") // not cleaned, so that the target refuses ".."
}

// Clusters lists the IDs of the clusters that have backed up here, sorted.
func (v *Vault) Clusters(ctx context.Context) (ids []string, err error) {
	folders, err := target.Folders(ctx, v.Target, "")
	for _, id := range folders {
		// Other folders, such as lost+found, may be unreadable, and the target may be shared with other programs.
		if entries, err := v.Target.List(ctx, Place{Cluster: id}.Dir()); len(entries) > 0 {
			ids = append(ids, id)
		} else if err != nil && !errors.Is(err, target.ErrRefused) {
			return nil, err
		}
	}
	return ids, err
}

// Claims lists the repositories of a cluster's claims, sorted. within narrows that down to a namespace, or to a
// namespace and a name, which several claims may have had one after the other.
func (v *Vault) Claims(ctx context.Context, cluster string, within ...string) ([]Place, error) {
	const depth = 3
	found := [][]string{within}
	for range depth - len(within) {
		var next [][]string
		for _, parent := range found {
			folders, err := target.Folders(ctx, v.Target, strings.Join(slices.Concat([]string{cluster, volumesDir}, parent), "/"))
			if err != nil {
				return nil, err
			}
			if len(next)+len(folders) > placesMax {
				return nil, fmt.Errorf("the target has more than %d repositories of cluster %s; name a namespace", placesMax, cluster)
			}
			for _, name := range folders {
				next = append(next, append(slices.Clone(parent), name))
			}
		}
		found = next
	}
	places := make([]Place, len(found))
	for i, f := range found {
		places[i] = Place{cluster, f[0], f[1], f[2]}
	}
	return places, nil
}

// Repository opens a repository of any cluster, to read it. It fails with restic.ErrNoRepository or restic.ErrWrongPassword.
func (v *Vault) Repository(ctx context.Context, p Place) (*restic.Repository, error) {
	options := v.options
	if v.damaged != nil && p.Cluster == options.Writer {
		options.Damaged = func(ctx context.Context, err error) { v.damaged(ctx, p.Finding(err)) }
	}
	return restic.Open(ctx, target.Sub(v.Target, p.Dir()), options)
}

// Own opens a repository of this cluster to write to it, and makes it if there is none. It ignores p.Cluster.
func (v *Vault) Own(ctx context.Context, p Place) (*restic.Repository, error) {
	p.Cluster = v.options.Writer
	r, err := v.Repository(ctx, p)
	if !errors.Is(err, restic.ErrNoRepository) {
		return r, err
	}
	if p.Name != "" { // a wrong password must not become that of a new repository
		if _, err := v.Own(ctx, Place{}); err != nil {
			return nil, err
		}
	}
	return restic.Init(ctx, target.Sub(v.Target, p.Dir()), v.options)
}

// Backups lists the backups in a repository, the oldest first. If some cannot be read, it returns the others and a restic.ErrDamaged.
func (v *Vault) Backups(ctx context.Context, p Place) ([]state.Backup, error) {
	r, err := v.Repository(ctx, p)
	if err != nil {
		return nil, err
	}
	snapshots, err := r.Snapshots(ctx)
	list := make([]state.Backup, len(snapshots))
	for i := range snapshots {
		list[i] = v.Describe(p, &snapshots[i])
	}
	return list, err
}

const modeTag = "mode="

// Tags are those of a new snapshot, by which restic's listings tell what it is.
func (p Place) Tags(mode string) []string {
	if p.Name == "" {
		return []string{objectsDir}
	}
	return []string{"claim=" + path.Join(p.Namespace, p.Name), modeTag + mode}
}

// Describe gives a snapshot of a repository as the API shows it.
func (v *Vault) Describe(p Place, s *restic.Snapshot) state.Backup {
	b := state.Backup{ID: s.ID, Time: metav1.NewTime(s.Time), Target: v.Name, Cluster: p.Cluster, ClaimUID: p.UID, Node: s.Host, Bytes: s.Bytes, Added: s.Added}
	for _, tag := range s.Tags {
		if mode, ok := strings.CutPrefix(tag, modeTag); ok {
			b.Mode = mode
		}
	}
	return b
}
