package holonv1

import (
	"slices"
	"time"

	"holon/node/api/view"
)

// VolumeList is the answer to a list of volumes. Missing are the nodes that did not answer.
type VolumeList struct {
	Items   []VolumeInfo `json:"items"`
	Missing []string     `json:"missing,omitempty"`
	// Replicated says how the replicated volumes stand. Each of their images is among the Items.
	Replicated []view.Replicated `json:"replicated,omitempty"`
}

// Undeletable lists the volumes of deleted claims of a name. With a UID, it lists only those that had the data of that claim.
func (l *VolumeList) Undeletable(namespace, claim, uid string) (found []VolumeInfo) {
	for _, v := range l.Items {
		if d := v.Deleted; d != nil && v.Namespace == namespace && v.Claim == claim && (uid == "" || d.WasBound && slices.Contains(d.ClaimUIDs, uid)) {
			found = append(found, v)
		}
	}
	return found
}

// ReplicatedOf finds the replicated volume of a claim, given as NAMESPACE/NAME; nil if it has none.
func (l *VolumeList) ReplicatedOf(claim string) *view.Replicated {
	if at := slices.IndexFunc(l.Replicated, func(r view.Replicated) bool { return r.Namespace+"/"+r.Claim == claim }); at >= 0 {
		return &l.Replicated[at]
	}
	return nil
}

// VolumeInfo is a volume that a node keeps beyond pods.
type VolumeInfo struct {
	Node   string `json:"node"`
	Volume string `json:"volume"`
	// State is bound, copy (of a replicated volume), unused (its claim is bound to another one, or unknown), deleted (its claim was, and it
	// stays for a while), going (it is about to be removed), moved or incoming (the two ends of a move), missing,
	// node unreachable, or lost (its node has left).
	State     string `json:"state"`
	Namespace string `json:"namespace,omitempty"` // of the claim that it is of, as far as that is known
	Claim     string `json:"claim,omitempty"`
	Bytes     int64  `json:"bytes"` // that its files have; -1: nobody could look
	InUse     bool   `json:"inUse,omitempty"`
	// KeepSeconds is how long its node keeps it after its claim is deleted. Deleted is set while it can be undeleted.
	KeepSeconds int64          `json:"keepSeconds,omitempty"`
	Deleted     *DeletedVolume `json:"deleted,omitempty"`
	// Backup is set if the volume holds the data of its claim.
	Backup *VolumeBackup `json:"backup,omitempty"`
	// Path is the directory on its node, if that has answered and runs Podman.
	Path string `json:"path,omitempty"`
	// Of the image of a replicated volume: it holds no state that the volume ever had; when it was last written, unless it is in use.
	Incomplete bool      `json:"incomplete,omitempty"`
	Written    time.Time `json:"written,omitzero"`
	// Flaw is NearlyFull, Full or ReadOnly if the file system of a bound volume is.
	Flaw string `json:"flaw,omitempty"`
}

// HoldsClaim reports whether the volume is the one to which its claim is bound, in reach or not.
func (v VolumeInfo) HoldsClaim() bool {
	return slices.Contains([]string{"bound", "node unreachable", "lost", "missing"}, v.State)
}

// DeletedVolume describes the volume of a deleted claim.
type DeletedVolume struct {
	// SecondsLeft passes only while its node runs and no pod uses it.
	SecondsLeft int64 `json:"secondsLeft"`
	// WasBound says that it had the claim's data, and is no copy that was left over.
	WasBound bool `json:"wasBound"`
	// ClaimUIDs are those of the claims that its data has belonged to, the latest last.
	ClaimUIDs []string `json:"claimUIDs"`
}

// BackupNone is the phase of a claim that no BackupTarget is backing up, because there is none or all are suspended.
const BackupNone = "None"

// VolumeBackup is how the backups of a claim stand, over all targets.
type VolumeBackup struct {
	// Phase is the worst at any target: Failed, Overdue, Pending, Current, Excluded or None.
	Phase string `json:"phase"`
	// Message says at which target, and why, backups have failed or are overdue.
	Message string `json:"message,omitempty"`
	// LastGood is the newest complete backup, if there is one. It prefers one that would outlive the volume's node.
	LastGood *LastBackup `json:"lastGood,omitempty"`
}

// LastBackup is the newest complete backup of a claim.
type LastBackup struct {
	Target     string    `json:"target"`
	Time       time.Time `json:"time"`
	AgeSeconds int64     `json:"ageSeconds"` // by cluster time
	Bytes      int64     `json:"bytes"`      // of the volume's files at that time
	// SameNode: the target is a directory on the node that has the volume.
	SameNode bool `json:"sameNode,omitempty"`
}

// VolumeAbandonment asks that the data of a claim is given up. Force: also if the node that
// has it is in reach.
type VolumeAbandonment struct {
	Force bool `json:"force,omitempty"`
}

// VolumeUndeletion asks to bind a claim to a volume that is deleted or unused.
type VolumeUndeletion struct {
	Namespace string `json:"namespace"`
	Claim     string `json:"claim"`
	Node      string `json:"node"`
	Volume    string `json:"volume"`
}

// VolumeUndeleted is the answer to a VolumeUndeletion.
type VolumeUndeleted struct {
	Volume  string `json:"volume"`            // its new name
	Created bool   `json:"created,omitempty"` // the claim was missing
	// Replaced is the volume that the claim had until now, as NODE/VOLUME. It stays there, unused.
	Replaced string `json:"replaced,omitempty"`
}

// VolumeMoveRequest asks for a move. Without To, the scheduler chooses the node.
type VolumeMoveRequest struct {
	To     string `json:"to,omitempty"`
	DryRun bool   `json:"dryRun,omitempty"`
}

// VolumeMove is how far a move is.
type VolumeMove struct {
	Claims []string `json:"claims"` // NAMESPACE/NAME of all that move together
	From   string   `json:"from"`
	To     string   `json:"to"`
	// Phase is Copying, Stopping (the pods), Finishing (the last pass), Done or Failed.
	Phase string `json:"phase"`
	Pass  int    `json:"pass"`
	// Message is why it has failed, or why a pass did that is being tried again.
	Message string `json:"message,omitempty"`
	// Of the pass under way: the size of the files, how much of that it has gone through, and how much of that differed.
	TotalBytes int64 `json:"totalBytes,omitempty"`
	DoneBytes  int64 `json:"doneBytes,omitempty"`
	SentBytes  int64 `json:"sentBytes,omitempty"`
	// Replicated says that all of the volumes are. They have no passes: the bytes say how far their copies on the target are.
	Replicated bool `json:"replicated,omitempty"`
}

// VolumePromotionRequest asks for a promotion. Without Node, it is that of the best copy in reach.
type VolumePromotionRequest struct {
	Node   string `json:"node,omitempty"`
	Force  bool   `json:"force,omitempty"` // whatever the copy may lack; it goes on as a new volume
	DryRun bool   `json:"dryRun,omitempty"`
}

// VolumePromotion is what a promotion does.
type VolumePromotion struct {
	Claim  string `json:"claim"` // NAMESPACE/NAME
	Volume string `json:"volume"`
	From   string `json:"from"`
	Node   string `json:"node"`
	// Safe says that nothing is lost. Otherwise Why says what stands against that.
	Safe bool   `json:"safe"`
	Why  string `json:"why,omitempty"`
	// Written is when the copy was last written, by the clock of its node.
	Written time.Time `json:"written,omitzero"`
	// With are the other claims that its pods need, and that are not on that node.
	With []string `json:"with,omitempty"`
}

// VolumeConversionRequest asks for the class local or replicated.
type VolumeConversionRequest struct {
	Class  string `json:"class"`
	DryRun bool   `json:"dryRun,omitempty"`
}

// The phases of a VolumeConversion. The pods run during the first.
const (
	ConversionCopying   = "Copying"
	ConversionStopping  = "Stopping"
	ConversionFinishing = "Finishing"
	ConversionBinding   = "Binding" // it can no longer be cancelled
	ConversionDone      = "Done"
	ConversionFailed    = "Failed"
)

// VolumeConversion is how far a conversion is.
type VolumeConversion struct {
	Claim   string `json:"claim"` // NAMESPACE/NAME
	Node    string `json:"node"`
	Class   string `json:"class"`
	Phase   string `json:"phase"`
	Message string `json:"message,omitempty"` // why it has failed
	// From is the volume that the claim had, which stays. Volume is the new one, once it is Done.
	From   string `json:"from"`
	Volume string `json:"volume,omitempty"`
	// The size of the files, and how much of that the pass under way has gone through.
	TotalBytes int64 `json:"totalBytes"`
	DoneBytes  int64 `json:"doneBytes,omitempty"`
	// Repair is set if this is one. The bytes are then those of the image, and Volume stays empty if nothing was wrong.
	Repair *VolumeRepair `json:"repair,omitempty"`
}

// VolumeRepairRequest asks for the repair of a replicated volume's file system.
type VolumeRepairRequest struct {
	DryRun bool `json:"dryRun,omitempty"`
}

// VolumeRepair is what a repair has found.
type VolumeRepair struct {
	Log string `json:"log,omitempty"` // the beginning of what e2fsck has printed
	// Orphans is the directory of the volume with the files that have lost their names.
	Orphans   string `json:"orphans,omitempty"`
	LostBytes int64  `json:"lostBytes,omitempty"` // of the image, which could not be read
}

// Over reports whether the conversion has ended.
func (c *VolumeConversion) Over() bool {
	return c.Phase == ConversionDone || c.Phase == ConversionFailed
}
