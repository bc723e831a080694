package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"holon/crdt/state"
	"holon/node/api/access"
)

const (
	// archivesPath is followed by NAMESPACE/CLAIM.
	archivesPath = holonPath + "volumes/archives/"
	typeTar      = "application/x-tar"
	// ArchiveResult is the trailer of an export: its last ArchiveNote, in JSON.
	ArchiveResult = "Holon-Result"
)

// VolumeArchiver is a Backend that carries the files of claims as tar archives. Both methods call note when they have
// begun and then every few seconds, one call at a time, and return the last note.
type VolumeArchiver interface {
	ExportVolume(ctx context.Context, r ArchiveRequest, archive io.Writer, note func(ArchiveNote)) (ArchiveNote, error)
	ImportVolume(ctx context.Context, r ArchiveRequest, archive io.Reader, note func(ArchiveNote)) (ArchiveNote, error)
}

// ArchiveRequest names a claim, and who wants to read or replace its files. The last three fields are for imports.
type ArchiveRequest struct {
	Actor     access.Actor `json:"actor"`
	Namespace string       `json:"namespace"`
	Claim     string       `json:"claim"`
	// Node gets the data of a claim that has none in reach. Empty: the node that is asked.
	Node string `json:"node,omitempty"`
	// Replace allows a claim that has data.
	Replace bool `json:"replace,omitempty"`
	// Await allows a claim that does not exist. The client creates it when a note says Staged, so that a failed
	// import leaves no claim behind, and no pod works on an empty volume while the archive is on its way.
	Await bool `json:"await,omitempty"`
}

// ArchiveNote says how far an export or import is. An import is answered with JSON lines of them.
type ArchiveNote struct {
	Node string `json:"node,omitempty"` // that has the files
	// Pods use the claim, or did at the beginning. One of another namespace is only called "another namespace's pod".
	Pods []string `json:"pods,omitempty"`
	// Staged: the whole archive is on the node's disk, and the claim is about to get it.
	Staged bool `json:"staged,omitempty"`

	// The last note has Done or Error.
	Done     bool   `json:"done,omitempty"`
	Error    string `json:"error,omitempty"`
	Entries  int64  `json:"entries,omitempty"`
	Bytes    int64  `json:"bytes,omitempty"` // of the regular files
	Volume   string `json:"volume,omitempty"`
	Replaced string `json:"replaced,omitempty"` // NODE/VOLUME, which is kept
}

// NotOnePointInTime is the warning of an export during which pods could write.
func NotOnePointInTime(pods []string) string {
	return fmt.Sprintf("the volume is in use by %s, so the archive is not one point in time, and a database in it may be damaged; "+
		"stop the pods first, or make a backup", strings.Join(pods, ", "))
}

// archiveHandlers serve `holon volume export` and `import`.
type archiveHandlers struct{ backend VolumeArchiver }

func archiveRequestOf(r *http.Request) ArchiveRequest {
	return ArchiveRequest{Actor: access.ActorOf(r.Context()), Namespace: r.PathValue("namespace"), Claim: r.PathValue("name")}
}

// export breaks the connection if it fails halfway, unless the client has promised with ?trailer=1 to read the reason.
func (h archiveHandlers) export(w http.ResponseWriter, r *http.Request) error {
	request, out, began := archiveRequestOf(r), timed(w, snapshotStall), false
	last, err := h.backend.ExportVolume(r.Context(), request, out, func(n ArchiveNote) {
		if began {
			return
		}
		began = true
		w.Header().Set("Content-Type", typeTar)
		w.Header().Set("Trailer", ArchiveResult)
		if len(n.Pods) > 0 {
			warningsTo(w).add("%s", NotOnePointInTime(n.Pods))
		}
	})
	switch {
	case err != nil && !began:
		return ofArchives(r, err)
	case err != nil && !isTrue(r, "trailer"):
		panic(http.ErrAbortHandler)
	case err != nil:
		last = ArchiveNote{Error: ofArchives(r, err).Error()}
	}
	_ = out.Flush() // before the header is sent, the trailer would become a part of it
	result, _ := json.Marshal(last)
	w.Header().Set(ArchiveResult, string(result))
	return nil
}

func (h archiveHandlers) load(w http.ResponseWriter, r *http.Request) error {
	request := archiveRequestOf(r)
	request.Node, request.Replace, request.Await = r.URL.Query().Get("node"), isTrue(r, "replace"), isTrue(r, "await")
	control := http.NewResponseController(w)
	_ = control.EnableFullDuplex() // HTTP/2 always is
	out, began := timed(w, snapshotStall), false
	line := func(n ArchiveNote) {
		if !began {
			began = true
			w.Header().Set("Content-Type", typeJSON)
		}
		if json.NewEncoder(out).Encode(n) == nil { // a client that is gone also ends the request's context
			_ = out.Flush()
		}
	}
	last, err := h.backend.ImportVolume(r.Context(), request, &archiveBody{uploadBody{r.Body, control}}, line)
	switch {
	case err != nil && !began:
		return ofArchives(r, err)
	case err != nil:
		last = ArchiveNote{Error: ofArchives(r, err).Error()}
	}
	line(last)
	return nil
}

// archiveBody lifts the deadline at the end of an upload. It would end the request while a slow disk syncs.
type archiveBody struct{ uploadBody }

func (b *archiveBody) Read(p []byte) (int, error) {
	n, err := b.uploadBody.Read(p)
	switch {
	case errors.Is(err, io.EOF):
		_ = b.control.SetReadDeadline(time.Time{})
	case errors.Is(err, os.ErrDeadlineExceeded):
		err = fmt.Errorf("nothing of the archive has arrived for %s", uploadStall)
	}
	return n, err
}

func ofArchives(r *http.Request, err error) error {
	if denied := access.Over(r.Context()); denied != nil {
		return denied
	}
	switch {
	case errors.Is(err, ErrNotFound):
		return ofBackend(err, schema.GroupResource{Resource: state.Claims}, r.PathValue("name"))
	case errors.Is(err, ErrInvalid):
		return apierrors.NewBadRequest(strings.TrimPrefix(err.Error(), ErrInvalid.Error()+": "))
	case errors.Is(err, ErrDenied):
		return statusError(http.StatusForbidden, metav1.StatusReasonForbidden, "%s", strings.TrimPrefix(err.Error(), ErrDenied.Error()+": "))
	}
	return ofVolumes(err, r.PathValue("name"))
}
