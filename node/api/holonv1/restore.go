package holonv1

import (
	"net/url"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"
)

// BackupChoice narrows down which backup is restored. Of those that are left it is the newest.
type BackupChoice struct {
	Target  string    `json:"target,omitempty"`  // a BackupTarget
	Cluster string    `json:"cluster,omitempty"` // the ID of the cluster that made it
	ID      string    `json:"id,omitempty"`      // the beginning of its ID
	At      time.Time `json:"at,omitzero"`       // it was made then or earlier
}

// Query is the choice as the routes under restores take it.
func (c BackupChoice) Query() url.Values {
	q := url.Values{"target": {c.Target}, "cluster": {c.Cluster}, "id": {c.ID}}
	if !c.At.IsZero() {
		q.Set("at", c.At.Format(time.RFC3339Nano))
	}
	return q
}

// RestorePoint is one backup of a claim.
type RestorePoint struct {
	Ref   string    `json:"ref"`           // the value for the annotation holon.dev/restore-from
	Time  time.Time `json:"time,omitzero"` // zero if it is not known
	Bytes int64     `json:"bytes,omitempty"`
	// Claim is a manifest that creates the claim again, filled from this backup. Only FindBackup sets it.
	Claim map[string]any `json:"claim,omitempty"`
}

// RestoreVolumePath goes on with /NAMESPACE/CLAIM, and takes a POST of a VolumeRestore.
const RestoreVolumePath = Path + "/restores/volumes"

// VolumeRestore asks for a claim to be restored in place. It is refused if the backup does not fit.
type VolumeRestore struct {
	Ref string `json:"ref"` // of a RestorePoint
	// Class is local or replicated; empty: that of the claim. It takes the right to convert the claim.
	Class string `json:"class,omitempty"`
	// Size is the request to check the room for; nil: that of the claim. It is not stored: the client patches the claim afterwards,
	// when that has no volume and so takes any size.
	Size   *resource.Quantity `json:"size,omitempty"`
	DryRun bool               `json:"dryRun,omitempty"` // only check
}

// RecoveryRequest asks how a namespace, or without one a whole cluster, is brought back.
type RecoveryRequest struct {
	BackupChoice
	// Access is the place of the backups. If it is nil, they are this cluster's, at one of its BackupTargets.
	Access    *BackupAccess `json:"access,omitempty"`
	Namespace string        `json:"namespace,omitempty"`
	// Nodes gives the names of today's nodes for those in the backup. Others are paired in the order of their names.
	Nodes map[string]string `json:"nodes,omitempty"`
	// Replace also restores the objects and claims that exist. AllowEmpty accepts claims whose data has no backup.
	Replace    bool `json:"replace,omitempty"`
	AllowEmpty bool `json:"allowEmpty,omitempty"`
}

// Recovery is the plan for a RecoveryRequest. It holds Secrets in the clear.
type Recovery struct {
	Cluster string    `json:"cluster"`
	Time    time.Time `json:"time"` // of the backup of the objects
	// Steps are in the order in which they must be taken.
	Steps []RecoveryStep    `json:"steps"`
	Nodes map[string]string `json:"nodes,omitempty"` // those that get another name
	// Labels are what users had put on the nodes, by today's names.
	Labels map[string]map[string]string `json:"labels,omitempty"`
	// Resume is a BackupTarget that is suspended, and has the label RestoringLabel, until all steps have succeeded.
	Resume string   `json:"resume,omitempty"`
	Notes  []string `json:"notes,omitempty"` // what does not come back
}

// RestoringLabel marks a BackupTarget whose backups would miss objects, because a recovery has not ended.
const RestoringLabel = "holon.dev/restoring"

// RecoveryStep is one object of the backup.
type RecoveryStep struct {
	Object map[string]any `json:"object"`
	// Exists: the cluster has one of that name. Write: it is to be created or overwritten.
	Exists bool `json:"exists,omitempty"`
	Write  bool `json:"write,omitempty"`
	// Vital: if it fails, later steps could start pods without their data, and must not be taken.
	Vital bool `json:"vital,omitempty"`
	// Data is the backup of a claim. With Refill, the claim exists and is to be restored in place.
	Data   *RestorePoint `json:"data,omitempty"`
	Refill bool          `json:"refill,omitempty"`
}

// RecoveryLine is one line of the answer to a RecoveryRequest: some with Progress, then one with Recovery or Error.
type RecoveryLine struct {
	Progress string    `json:"progress,omitempty"`
	Recovery *Recovery `json:"recovery,omitempty"`
	Error    string    `json:"error,omitempty"`
}
