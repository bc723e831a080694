package released

import (
	"context"
	"errors"
	"io"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/crdt/state/valid"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
	"holon/node/api/rbac"
	"holon/node/internal/kube/route"
)

// Restorer is a Backend that reads backups. It checks no rights.
type Restorer interface {
	// OwnCluster is the ID under which this cluster writes its backups.
	OwnCluster() string
	// FindBackup chooses one of the backups of the claims that have had this name.
	FindBackup(ctx context.Context, namespace, claim string, c holonv1.BackupChoice) (holonv1.RestorePoint, error)
	// RestoreVolume gives a claim a new volume that is filled from a backup, and keeps the old one.
	RestoreVolume(ctx context.Context, namespace, claim string, from valid.BackupRef) error
	// RestoreFiles writes a file or directory of a backup as a tar archive.
	RestoreFiles(ctx context.Context, from valid.BackupRef, path string, w io.Writer) error
	// PlanRecovery says which writes bring back a namespace or a cluster. It makes none of them.
	PlanRecovery(ctx context.Context, r holonv1.RecoveryRequest, progress func(string)) (holonv1.Recovery, error)
}

// Restores serves `holon restore`. All its requests last, since a target may be slow.
func Restores(b Restorer) []route.Row {
	h := restores{b}
	const claim = holonv1.RestoreClaimPath + ofClaim
	return []route.Row{
		{Method: "GET", Path: claim, Lasts: route.Always, Serve: route.JSON(h.find), Errors: ofPlace},
		{Method: "POST", Path: claim, Lasts: route.Always, Serve: route.JSON(h.inPlace), Errors: OfRestore, Unreadable: route.Discreetly},
		{Method: "GET", Path: holonv1.RestoreFilesPath + ofClaim, Lasts: route.Always, Serve: h.files, Errors: ofPlace},
		{Method: "POST", Path: holonv1.RecoveriesPath, Lasts: route.Always, Serve: h.plan, Unreadable: route.Discreetly},
	}
}

// ReadableBackup parses the name of a backup, and fails unless the user of a request may read it.
func ReadableBackup(ctx context.Context, s *route.Server, b Restorer, text string) (valid.BackupRef, error) {
	ref, err := valid.ParseBackupRef(text)
	if err != nil {
		return ref, apierrors.NewBadRequest(err.Error())
	}
	return ref, s.Allows(ctx, rightToBackups(b, ref.Cluster, ref.Namespace, ref.Claim))
}

// rightToBackups is the right to read the backups that a cluster made of a claim. A namespace of another
// cluster may have been somebody else's, whatever its name, so that takes the right to all backups.
func rightToBackups(b Restorer, cluster, namespace, claim string) rbac.Request {
	if cluster != "" && cluster != b.OwnCluster() {
		return rbac.Request{Verb: "create", Group: kinds.HolonGroup, Resource: "recoveries"}
	}
	return rbac.Request{Verb: "get", Group: kinds.HolonGroup, Resource: "restores", Namespace: namespace, Name: claim}
}

type restores struct{ backend Restorer }

func (h restores) find(c *route.Call, _ route.None) (point holonv1.RestorePoint, err error) {
	choice := holonv1.BackupChoice{Target: c.Query("target"), Cluster: c.Query("cluster"), ID: c.Query("id")}
	if c.URL.Query().Has("at") && choice.At.UnmarshalText([]byte(c.Query("at"))) != nil {
		return point, apierrors.NewBadRequest("at is not a time in the form of RFC 3339")
	}
	if err := c.Server.Allows(c.Context(), rightToBackups(h.backend, choice.Cluster, c.Namespace(), c.Name())); err != nil {
		return point, err
	}
	return h.backend.FindBackup(c.Context(), c.Namespace(), c.Name(), choice)
}

func (h restores) inPlace(c *route.Call, point holonv1.RestorePoint) (route.None, error) {
	ref, err := ReadableBackup(c.Context(), c.Server, h.backend, point.Ref)
	if err != nil {
		return route.None{}, err
	}
	if err := c.AdmitFiles("restore"); err != nil {
		return route.None{}, err
	}
	return route.None{}, h.backend.RestoreVolume(c.Context(), c.Namespace(), c.Name(), ref)
}

// OfRestore is the Row.Errors of a restore in place.
func OfRestore(c *route.Call, err error) error {
	if errors.Is(err, holonv1.ErrNotFound) || errors.Is(err, holonv1.ErrStays) || errors.Is(err, holonv1.ErrInvalid) {
		return route.OfClaim(c, err)
	}
	return ofPlace(c, err)
}

func (h restores) files(c *route.Call) error {
	ref, err := ReadableBackup(c.Context(), c.Server, h.backend, c.Query("ref"))
	if err != nil {
		return err
	}
	if err := c.Server.AdmitFiles(c, ref.Namespace, ref.Claim, "export"); err != nil {
		return err
	}
	return route.Download(c.Writer, typeTar,
		func(w io.Writer) error { return h.backend.RestoreFiles(c.Context(), ref, c.Query("path"), w) },
		func(err error) {
			c.Server.Log.Warn("files of a backup were not sent completely", "backup", ref.String(), "error", err)
		})
}

func (h restores) plan(c *route.Call) error {
	var request holonv1.RecoveryRequest
	if err := c.Decode(&request); err != nil {
		return err
	}
	whileRead(c, func(ctx context.Context, send func(any)) any {
		plan, err := h.backend.PlanRecovery(ctx, request, func(text string) { send(holonv1.RecoveryLine{Progress: text}) })
		if err != nil {
			return holonv1.RecoveryLine{Error: err.Error()}
		}
		return holonv1.RecoveryLine{Recovery: &plan}
	})
	return nil
}
