package restore

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/backup/restic"
	"holon/node/internal/kube/route"
	"holon/node/internal/kube/route/released"
	"holon/node/internal/shell/object"
	"holon/node/internal/shell/peers"
	"holon/node/internal/volume/room"
)

const (
	// roomProtocol asks a node whether it has room for a new volume.
	roomProtocol = "/holon/room/1"
	roomTimeout  = 5 * time.Second
	// measureMax bounds the look at a backup of very many files, so that the client still waits. Those seen by then have to fit.
	measureMax = 15 * time.Second
)

// Routes are those that came after the released ones.
func (rs *Restorer) Routes() []route.Row {
	return []route.Row{{
		Method: "POST", Path: holonv1.RestoreVolumePath + "/{namespace}/{name}", Lasts: route.Always,
		Serve: route.JSON(rs.serveReplace), Errors: released.OfRestore, Unreadable: route.Discreetly,
	}}
}

func (rs *Restorer) serveReplace(c *route.Call, r holonv1.VolumeRestore) (none route.None, err error) {
	from, err := released.ReadableBackup(c.Context(), c.Server, rs, r.Ref)
	if err != nil {
		return none, err
	}
	if err := c.AdmitFiles("restore"); err != nil {
		return none, err
	}
	if r.Class != "" {
		if r.Class != valid.LocalClass && r.Class != valid.ReplicatedClass {
			return none, apierrors.NewBadRequest(fmt.Sprintf("the class %q is not replicated or local", r.Class))
		}
		// It is a conversion too, which no quota of a class would see.
		if err := c.Server.Allows(c.Context(), route.RightTo("POST", route.Segments(holonv1.ConversionsPath+"/"+c.Namespace()+"/"+c.Name()))); err != nil {
			return none, err
		}
	}
	return none, rs.replace(c.Context(), c.Namespace(), c.Name(), from, r)
}

// RestoreVolume implements api.Restorer.
func (rs *Restorer) RestoreVolume(ctx context.Context, namespace, claim string, from valid.BackupRef) error {
	return rs.replace(ctx, namespace, claim, from, holonv1.VolumeRestore{})
}

// replace restores a claim in place. That stops its pods, so whatever can be known to fail must show first.
func (rs *Restorer) replace(ctx context.Context, namespace, name string, from valid.BackupRef, r holonv1.VolumeRestore) error {
	leave, err := rs.admit(namespace)
	if err != nil {
		return err
	}
	defer leave()
	if err := object.CheckFinishedPods(rs.cfg.Cache, namespace, name); err != nil {
		return err
	}
	claim, err := typed[corev1.PersistentVolumeClaim](rs.cfg.Cache, state.Claims, namespace, name)
	if err != nil {
		return err
	} else if claim == nil {
		return holonv1.ErrNotFound
	}
	var files int64
	err = rs.cfg.withBackup(ctx, from, func(repo *restic.Repository, backup restic.Snapshot) (err error) {
		measuring, cancel := context.WithTimeout(ctx, measureMax)
		defer cancel()
		if files, err = repo.Footprint(measuring, backup.ID); measuring.Err() != nil {
			return ctx.Err()
		}
		return err
	})
	if err == nil {
		err = rs.checkRoom(ctx, claim, files, r)
	}
	if err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	if r.DryRun {
		return nil
	}
	_, err = rs.cfg.Ask(ctx, core.RestoreVolume{Claim: state.MakeKey(state.Claims, namespace, name), Backup: from.String(), Class: r.Class})
	return object.EvictionError(err)
}

func (rs *Restorer) checkRoom(ctx context.Context, claim *corev1.PersistentVolumeClaim, files int64, r holonv1.VolumeRestore) error {
	need, size := room.Need{Files: files}, claim.Spec.Resources.Requests.Storage()
	if r.Size != nil {
		size = r.Size
	}
	if r.Class == valid.ReplicatedClass || r.Class == "" && rs.replicates(claim.Spec.StorageClassName) {
		if need.Image = state.ImageSize(size.Value()); files > room.Inside(need.Image) {
			return fmt.Errorf("the files of the backup take %dMi, which do not fit into a replicated volume of %s; give it more with --size %dMi",
				room.Mebi(files), resource.NewQuantity(need.Image, resource.BinarySI), room.Mebi(need.SizeFor()))
		}
	}
	// The pods stay on the node that has the old data. Without that node they do not run now either, and one of an earlier
	// release cannot say.
	node := state.DataNode(claim.Annotations)
	if node == "" {
		return nil
	}
	answer, err := rs.roomCall().Ask(ctx, rs.cfg.Peers, node, need)
	if err != nil || answer.Lacks == "" {
		return ctx.Err()
	}
	return fmt.Errorf("%s. The old volume stays beside the new one, so make room there, move the claim first with 'holon volume move', "+
		"or choose another --size or --class", answer.Lacks)
}

func (rs *Restorer) replicates(class *string) bool {
	if class == nil {
		return false
	}
	stored, _ := typed[storagev1.StorageClass](rs.cfg.Cache, state.StorageClasses, "", *class) // an unreadable one is like none
	return stored == nil && *class == valid.ReplicatedClass || stored != nil && stored.Provisioner == valid.ReplicatedProvisioner
}

type roomAnswer struct {
	Lacks string `json:"lacks,omitempty"` // why the volume cannot be made there
}

func (rs *Restorer) roomCall() peers.Call[room.Need, roomAnswer] {
	return peers.Call[room.Need, roomAnswer]{Protocol: roomProtocol, Here: rs.roomHere, Timeout: roomTimeout}
}

func (rs *Restorer) roomHere(ctx context.Context, need room.Need) (a roomAnswer, _ error) {
	if err := need.Check(ctx, rs.cfg.Node, rs.cfg.Store); err != nil {
		a.Lacks = err.Error()
	}
	return a, nil
}
