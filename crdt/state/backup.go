package state

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"holon/crdt/state/valid"
)

// BackupTarget is a place to which all claims and the cluster's objects are backed up.
type BackupTarget struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              BackupTargetSpec   `json:"spec"`
	Status            BackupTargetStatus `json:"status,omitzero"`
}

// BackupTargetSpec says where backups go, when, and how many are kept.
type BackupTargetSpec struct {
	URL       string                 `json:"url"`
	SecretRef corev1.SecretReference `json:"secretRef"`
	HostKey   string                 `json:"hostKey,omitempty"`
	Schedule  string                 `json:"schedule,omitempty"`
	TimeZone  string                 `json:"timeZone,omitempty"`
	Suspend   bool                   `json:"suspend,omitempty"`
	Keep      Retention              `json:"keep,omitzero"`
}

// Retention is how many backups are kept, by the rules of `restic forget`.
type Retention struct {
	Last    int `json:"last,omitempty"`
	Hourly  int `json:"hourly,omitempty"`
	Daily   int `json:"daily,omitempty"`
	Weekly  int `json:"weekly,omitempty"`
	Monthly int `json:"monthly,omitempty"`
	Yearly  int `json:"yearly,omitempty"`
}

// BackupTargetStatus is derived from what the nodes have recorded of their backups.
type BackupTargetStatus struct {
	Objects BackupState    `json:"objects"`
	Claims  []ClaimBackup  `json:"claims,omitempty"`
	Damaged []BackupDamage `json:"damaged,omitempty"`
}

// ClaimBackup is how the backups of one claim stand at one target.
type ClaimBackup struct {
	Namespace   string `json:"namespace"`
	Name        string `json:"name"`
	UID         string `json:"uid"`
	BackupState `json:",inline"`
}

// BackupState is how the backups of a claim, or of the cluster's objects, stand at one target.
type BackupState struct {
	Phase    string  `json:"phase"`
	Message  string  `json:"message,omitempty"`
	LastGood *Backup `json:"lastGood,omitempty"`
	Request  string  `json:"request,omitempty"`
}

// Troubled reports whether the backups need a person.
func (s *BackupState) Troubled() bool {
	return s.Phase == BackupFailed || s.Phase == BackupOverdue || s.Phase == BackupDamaged
}

// The phases of a BackupState.
const (
	BackupPending  = "Pending" // the first one is not due yet, or under way
	BackupCurrent  = "Current"
	BackupFailed   = "Failed" // the last attempt
	BackupOverdue  = "Overdue"
	BackupDamaged  = "Damaged"  // it would be Current, but some of its backups cannot be restored
	BackupExcluded = "Excluded" // by the claim's annotation
)

// Backup is one complete backup. Cluster, the claim's namespace and name, and ClaimUID locate its repository.
type Backup struct {
	ID           string      `json:"id"`
	Time         metav1.Time `json:"time"`
	Target       string      `json:"target"`
	Cluster      string      `json:"cluster"`
	ClaimUID     string      `json:"claimUID,omitempty"`
	Node         string      `json:"node"`
	Mode         string      `json:"mode,omitempty"`
	Bytes        int64       `json:"bytes"`
	Added        int64       `json:"added"`
	PausedMillis int64       `json:"pausedMillis,omitempty"`
}

// VolumeSnapshot is one backup of a claim. Creating one asks for it; scheduled backups get theirs when they are complete.
type VolumeSnapshot struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              VolumeSnapshotSpec   `json:"spec"`
	Status            VolumeSnapshotStatus `json:"status,omitzero"`
}

// VolumeSnapshotSpec names the claim and the target.
type VolumeSnapshotSpec struct {
	Source VolumeSnapshotSource `json:"source"`
	Class  string               `json:"volumeSnapshotClassName,omitempty"`
}

// VolumeSnapshotSource names the claim.
type VolumeSnapshotSource struct {
	Claim   string `json:"persistentVolumeClaimName,omitempty"`
	Content string `json:"volumeSnapshotContentName,omitempty"`
}

// VolumeSnapshotStatus has the fields of Kubernetes' kind, and Backup.
type VolumeSnapshotStatus struct {
	ReadyToUse   bool                 `json:"readyToUse"`
	CreationTime *metav1.Time         `json:"creationTime,omitempty"`
	RestoreSize  *resource.Quantity   `json:"restoreSize,omitempty"`
	Error        *VolumeSnapshotError `json:"error,omitempty"`
	Waiting      string               `json:"waiting,omitempty"`
	Backup       *Backup              `json:"backup,omitempty"`
}

// VolumeSnapshotError says why a VolumeSnapshot cannot be used.
type VolumeSnapshotError struct {
	Message string `json:"message"`
}

// The keys of a target's Secret. Only the password is required.
const (
	BackupPassword    = "RESTIC_PASSWORD"
	BackupAccessKeyID = "AWS_ACCESS_KEY_ID"
	BackupAccessKey   = "AWS_SECRET_ACCESS_KEY"
	BackupRegion      = "AWS_DEFAULT_REGION"
	BackupCACert      = "ca.crt"
	BackupSSHKey      = "ssh-privatekey"
	BackupSSHPassword = "ssh-password"
)

const (
	// BackupRequest is an annotation of a BackupTarget. Each new value asks for a backup of the cluster's objects,
	// and status.objects.request repeats it when that has ended.
	BackupRequest = valid.BackupRequestAnnotation
	// BackupExpires is a label. A VolumeSnapshot that has it with the value "true" goes when retention removes its
	// backup. Any other keeps its backup from being removed.
	BackupExpires = "holon.dev/expires"
	// DefaultBackupSchedule is that of a target which names none.
	DefaultBackupSchedule = "0 3 * * *"
)

// Times parses the schedule.
func (s *BackupTargetSpec) Times() (*valid.Schedule, error) {
	zone, err := valid.Zone(s.TimeZone)
	if err != nil {
		return nil, err
	}
	return valid.ParseSchedule(cmp.Or(s.Schedule, DefaultBackupSchedule), zone)
}

// LastGoodBackups gives the newest complete backup of each claim at any of the targets, by the claim's UID.
func LastGoodBackups(targets []BackupTarget) map[string]*Backup {
	last := map[string]*Backup{}
	for i := range targets {
		for _, c := range targets[i].Status.Claims {
			if before := last[c.UID]; c.LastGood != nil && (before == nil || c.LastGood.Time.After(before.Time.Time)) {
				last[c.UID] = c.LastGood
			}
		}
	}
	return last
}

// DeepCopyObject implements runtime.Object.
func (t *BackupTarget) DeepCopyObject() runtime.Object {
	out := *t
	t.ObjectMeta.DeepCopyInto(&out.ObjectMeta)
	out.Status.Objects.LastGood, out.Status.Claims = clonePointer(t.Status.Objects.LastGood), slices.Clone(t.Status.Claims)
	out.Status.Damaged = slices.Clone(t.Status.Damaged)
	for i := range out.Status.Claims {
		out.Status.Claims[i].LastGood = clonePointer(t.Status.Claims[i].LastGood)
	}
	return &out
}

// DeepCopyObject implements runtime.Object.
func (s *VolumeSnapshot) DeepCopyObject() runtime.Object {
	out := *s
	s.ObjectMeta.DeepCopyInto(&out.ObjectMeta)
	out.Status.CreationTime, out.Status.Error, out.Status.Backup = s.Status.CreationTime.DeepCopy(), clonePointer(s.Status.Error), clonePointer(s.Status.Backup)
	if size := s.Status.RestoreSize; size != nil {
		out.Status.RestoreSize = new(size.DeepCopy())
	}
	return &out
}

func clonePointer[T any](p *T) *T {
	if p == nil {
		return nil
	}
	return new(*p)
}
