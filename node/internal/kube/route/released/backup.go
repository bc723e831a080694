package released

import (
	"context"
	"errors"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/node/api/holonv1"
	"holon/node/internal/kube/route"
)

// BackupInspector is a Backend that can also look at the places where backups go.
type BackupInspector interface {
	// LocateBackups reads a URL, and asks an SFTP server for its host key.
	LocateBackups(ctx context.Context, url string) (holonv1.BackupPlace, error)
	// ProbeBackups finds out whether this cluster could back up to a place. It leaves no file there.
	ProbeBackups(ctx context.Context, access holonv1.BackupAccess) (holonv1.BackupProbe, error)
	// CheckBackups reads backups back. An error that concerns one repository is reported, not returned.
	CheckBackups(ctx context.Context, check holonv1.BackupCheck, report func(holonv1.BackupChecked)) error
	// BackupProgress asks a node what it is backing up.
	BackupProgress(ctx context.Context, node string) (holonv1.BackupProgress, error)
}

// Backups serves `holon backup`. These routes make the node connect to an address of the caller's choice, so no built-in
// role but cluster-admin has their resource.
func Backups(b BackupInspector) []route.Row {
	return []route.Row{{
		Method: "POST", Path: holonv1.LocateBackupsPath, Errors: ofPlace, Unreadable: route.Discreetly,
		Serve: route.JSON(func(c *route.Call, a holonv1.BackupAccess) (holonv1.BackupPlace, error) {
			return b.LocateBackups(c.Context(), a.URL)
		}),
	}, {
		Method: "POST", Path: holonv1.ProbeBackupsPath, Errors: ofPlace, Unreadable: route.Discreetly,
		Serve: route.JSON(func(c *route.Call, a holonv1.BackupAccess) (holonv1.BackupProbe, error) {
			return b.ProbeBackups(c.Context(), a)
		}),
	}, {
		Method: "POST", Path: holonv1.CheckBackupsPath, Lasts: route.Always, Unreadable: route.Discreetly,
		Serve: func(c *route.Call) error { return checkBackups(c, b) },
	}, {
		Method: "GET", Path: holonv1.BackupProgressPath + "/{node}",
		Serve: route.JSON(func(c *route.Call, _ route.None) (holonv1.BackupProgress, error) {
			return b.BackupProgress(c.Context(), c.PathValue("node"))
		}),
	}}
}

// ofPlace answers with the words of the backend, which say what is wrong with the URL or the server behind it.
func ofPlace(_ *route.Call, err error) error {
	if errors.Is(err, holonv1.ErrBusy) || errors.Is(err, context.Canceled) {
		return route.ErrorFor(err, route.Resource("backups"), "")
	}
	return route.Error(http.StatusUnprocessableEntity, metav1.StatusReasonInvalid, "%v", err)
}

func checkBackups(c *route.Call, b BackupInspector) error {
	var check holonv1.BackupCheck
	if err := c.Decode(&check); err != nil {
		return err
	}
	if check.Target == "" || (check.Namespace == "") != (check.Claim == "") {
		return apierrors.NewBadRequest("a check names a target, and either both a namespace and a claim or neither")
	}
	whileRead(c, func(ctx context.Context, send func(any)) any {
		if err := b.CheckBackups(ctx, check, func(r holonv1.BackupChecked) { send(holonv1.BackupCheckLine{Repository: &r}) }); err != nil {
			return holonv1.BackupCheckLine{Error: err.Error()}
		}
		return holonv1.BackupCheckLine{Done: true}
	})
	return nil
}

// whileRead answers with the lines that work sends, and the one that it returns. A client that does not read them must not
// keep its turn at a target, so the work is then cancelled.
func whileRead(c *route.Call, work func(ctx context.Context, send func(any)) (last any)) {
	ctx, cancel := context.WithCancel(c.Context())
	defer cancel()
	lines := c.Lines(route.Stall)
	lines.Send(work(ctx, func(line any) {
		if !lines.Send(line) {
			cancel()
		}
	}))
}
