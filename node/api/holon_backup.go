package api

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// BackupInspector is a Backend that can also look at the places where backups go.
type BackupInspector interface {
	// LocateBackups reads a URL, and asks an SFTP server for its host key.
	LocateBackups(ctx context.Context, url string) (BackupPlace, error)
	// ProbeBackups finds out whether this cluster could back up to a place. It leaves no file there.
	ProbeBackups(ctx context.Context, access BackupAccess) (BackupProbe, error)
	// CheckBackups reads backups back. An error that concerns one repository is reported, not returned.
	CheckBackups(ctx context.Context, check BackupCheck, report func(BackupChecked)) error
	// BackupProgress asks a node what it is backing up.
	BackupProgress(ctx context.Context, node string) (BackupProgress, error)
}

// BackupAccess is all that a place of backups is opened with. Secret has the keys of a BackupTarget's Secret.
type BackupAccess struct {
	URL     string            `json:"url"`
	HostKey string            `json:"hostKey,omitempty"`
	Secret  map[string][]byte `json:"secret,omitempty"`
}

// BackupPlace is what a URL stands for.
type BackupPlace struct {
	URL string `json:"url"` // in its usual spelling
	// Name is the node, the bucket or the SFTP server.
	Name string `json:"name"`
	// HostKey is what an SFTP server presents now. Nobody has vouched for it.
	HostKey     string `json:"hostKey,omitempty"`
	Fingerprint string `json:"fingerprint,omitempty"`
}

// BackupProbe is what was found at a place that can be written to.
type BackupProbe struct {
	// Used says that this cluster has backups there, and WrongPassword that the password does not open them.
	Used          bool `json:"used,omitempty"`
	WrongPassword bool `json:"wrongPassword,omitempty"`
	// Others counts the other clusters that have backups there.
	Others int `json:"others,omitempty"`
}

// BackupCheck asks that this cluster's backups at a BackupTarget are read back: all, or those of one claim.
type BackupCheck struct {
	Target    string `json:"target"`
	Namespace string `json:"namespace,omitempty"`
	Claim     string `json:"claim,omitempty"`
}

// BackupChecked is how far the check of one repository has come. Without a Claim it is that of the cluster's objects.
type BackupChecked struct {
	Namespace string `json:"namespace,omitempty"`
	Claim     string `json:"claim,omitempty"`
	ClaimUID  string `json:"claimUID,omitempty"`
	Read      int64  `json:"read"`
	Total     int64  `json:"total"`
	Ended     bool   `json:"ended,omitempty"`
	Backups   int    `json:"backups,omitempty"`
	Problem   string `json:"problem,omitempty"`
}

// BackupCheckLine is one line of the answer to a BackupCheck: some with Repository, then one with Done or Error.
type BackupCheckLine struct {
	Repository *BackupChecked `json:"repository,omitempty"`
	Done       bool           `json:"done,omitempty"`
	Error      string         `json:"error,omitempty"`
}

// BackupProgress is how much of a claim a node has been through, in the pass that is under way. It is empty between backups.
type BackupProgress struct {
	Namespace string `json:"namespace,omitempty"`
	Claim     string `json:"claim,omitempty"`
	Bytes     int64  `json:"bytes"`
}

// backupHandlers serve `holon backup`. They make the node connect to an address of the caller's choice, so no
// built-in role but cluster-admin has their resource.
type backupHandlers struct{ backend BackupInspector }

func readBackupRequest(w http.ResponseWriter, r *http.Request, into any) error {
	body, err := readBody(w, r)
	if err != nil {
		return err
	}
	if json.Unmarshal(body, into) != nil { // its error could quote a password
		return apierrors.NewBadRequest("the body is not the JSON object that " + r.URL.Path + " takes")
	}
	return nil
}

// ofPlace answers with the words of the backend, which say what is wrong with the URL or the server behind it.
func ofPlace(err error) error {
	if errors.Is(err, ErrBusy) || errors.Is(err, context.Canceled) {
		return ofBackend(err, holonResource("backups"), "")
	}
	return statusError(http.StatusUnprocessableEntity, metav1.StatusReasonInvalid, "%v", err)
}

func (h backupHandlers) locate(w http.ResponseWriter, r *http.Request) error {
	var access BackupAccess
	if err := readBackupRequest(w, r, &access); err != nil {
		return err
	}
	place, err := h.backend.LocateBackups(r.Context(), access.URL)
	if err != nil {
		return ofPlace(err)
	}
	writeJSON(w, r, http.StatusOK, place)
	return nil
}

func (h backupHandlers) probe(w http.ResponseWriter, r *http.Request) error {
	var access BackupAccess
	if err := readBackupRequest(w, r, &access); err != nil {
		return err
	}
	found, err := h.backend.ProbeBackups(r.Context(), access)
	if err != nil {
		return ofPlace(err)
	}
	writeJSON(w, r, http.StatusOK, found)
	return nil
}

func (h backupHandlers) progress(w http.ResponseWriter, r *http.Request) error {
	progress, err := h.backend.BackupProgress(r.Context(), r.PathValue("node"))
	if err != nil {
		return ofBackend(err, holonResource("backups"), "")
	}
	writeJSON(w, r, http.StatusOK, progress)
	return nil
}

func (h backupHandlers) check(w http.ResponseWriter, r *http.Request) error {
	var check BackupCheck
	if err := readBackupRequest(w, r, &check); err != nil {
		return err
	}
	if check.Target == "" || (check.Namespace == "") != (check.Claim == "") {
		return apierrors.NewBadRequest("a check names a target, and either both a namespace and a claim or neither")
	}
	w.Header().Set("Content-Type", typeJSON)
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	out := timed(w, snapshotStall)
	send := func(line BackupCheckLine) {
		if json.NewEncoder(out).Encode(line) != nil || out.Flush() != nil {
			cancel() // a client that does not read must not keep its turn
		}
	}
	if err := h.backend.CheckBackups(ctx, check, func(c BackupChecked) { send(BackupCheckLine{Repository: &c}) }); err != nil {
		send(BackupCheckLine{Error: err.Error()})
	} else {
		send(BackupCheckLine{Done: true})
	}
	return nil
}
