package released

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/node/api/access"
	"holon/node/api/holonv1"
	"holon/node/api/rbac"
	"holon/node/internal/kube/route"
)

// VolumeArchiver is a Backend that carries the files of claims as tar archives. Both methods call note when they have
// begun and then every few seconds, one call at a time, and return the last note.
type VolumeArchiver interface {
	ExportVolume(ctx context.Context, r holonv1.ArchiveRequest, archive io.Writer, note func(holonv1.ArchiveNote)) (holonv1.ArchiveNote, error)
	ImportVolume(ctx context.Context, r holonv1.ArchiveRequest, archive io.Reader, note func(holonv1.ArchiveNote)) (holonv1.ArchiveNote, error)
}

// Archives serves `holon volume export` and `import`. The backend asks for more rights than these rows do, see access.Files.
func Archives(b VolumeArchiver) []route.Row {
	const path = holonv1.ArchivesPath + ofClaim
	right := func(segments []string) rbac.Request { return access.ExecIn(segments[2]) }
	return []route.Row{
		{Method: "GET", Path: path, Right: right, Lasts: route.Always, Serve: func(c *route.Call) error { return exportVolume(c, b) }},
		{Method: "PUT", Path: path, Right: right, Lasts: route.Always, Serve: func(c *route.Call) error { return importVolume(c, b) }},
	}
}

func archiveRequestOf(c *route.Call) holonv1.ArchiveRequest {
	return holonv1.ArchiveRequest{Actor: access.ActorOf(c.Context()), Namespace: c.Namespace(), Claim: c.Name()}
}

// exportVolume breaks the connection if it fails halfway, unless the client has promised with ?trailer=1 to read the reason.
func exportVolume(c *route.Call, b VolumeArchiver) error {
	if err := c.AdmitFiles("export"); err != nil {
		return err
	}
	header, out, began := c.Writer.Header(), route.Timed(c.Writer, route.Stall), false
	last, err := b.ExportVolume(c.Context(), archiveRequestOf(c), out, func(n holonv1.ArchiveNote) {
		if began {
			return
		}
		began = true
		header.Set("Content-Type", typeTar)
		header.Set("Trailer", holonv1.ArchiveResult)
		if len(n.Pods) > 0 {
			c.Server.Warn(c.Writer, holonv1.NotOnePointInTime(n.Pods))
		}
	})
	switch {
	case err != nil && !began:
		return ofArchives(c, err)
	case err != nil && !c.Flag("trailer"):
		panic(http.ErrAbortHandler)
	case err != nil:
		last = holonv1.ArchiveNote{Error: ofArchives(c, err).Error()}
	}
	_ = out.Flush() // before the header is sent, the trailer would become a part of it
	result, _ := json.Marshal(last)
	header.Set(holonv1.ArchiveResult, string(result))
	return nil
}

func importVolume(c *route.Call, b VolumeArchiver) error {
	if err := c.AdmitFiles("import"); err != nil {
		return err
	}
	request := archiveRequestOf(c)
	request.Node, request.Replace, request.Await = c.Query("node"), c.Flag("replace"), c.Flag("await")
	body, lines := archiveBody{c.Upload()}, c.Lines(route.Stall)
	_ = body.Control.EnableFullDuplex() // HTTP/2 always is
	last, err := b.ImportVolume(c.Context(), request, body, func(n holonv1.ArchiveNote) { lines.Send(n) })
	switch {
	case err != nil && !lines.Began():
		return ofArchives(c, err)
	case err != nil:
		last = holonv1.ArchiveNote{Error: ofArchives(c, err).Error()}
	}
	lines.Send(last)
	return nil
}

// archiveBody lifts the deadline at the end of an upload. It would end the request while a slow disk syncs.
type archiveBody struct{ route.Upload }

func (b archiveBody) Read(p []byte) (int, error) {
	n, err := b.Upload.Read(p)
	switch {
	case errors.Is(err, io.EOF):
		_ = b.Control.SetReadDeadline(time.Time{})
	case errors.Is(err, os.ErrDeadlineExceeded):
		err = fmt.Errorf("nothing of the archive has arrived for %s", route.Stall)
	}
	return n, err
}

func ofArchives(c *route.Call, err error) error {
	switch denied := access.Over(c.Context()); {
	case denied != nil:
		return denied
	case errors.Is(err, holonv1.ErrInvalid):
		return apierrors.NewBadRequest(route.Words(err, holonv1.ErrInvalid))
	case errors.Is(err, holonv1.ErrDenied):
		return route.Error(http.StatusForbidden, metav1.StatusReasonForbidden, "%s", route.Words(err, holonv1.ErrDenied))
	}
	return route.OfClaim(c, err)
}
