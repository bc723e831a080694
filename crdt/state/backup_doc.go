package state

// SwaggerDoc is what `kubectl explain backuptarget` says.
func (BackupTarget) SwaggerDoc() map[string]string {
	return map[string]string{
		"":       "BackupTarget is a place to which all claims and the cluster's objects are backed up, in restic's format. Whoever can write one can read all data of the cluster. Deleting it removes no backups.",
		"spec":   "Where backups go, when, and how many are kept.",
		"status": "How the backups stand, as far as this node knows.",
	}
}

// SwaggerDoc documents the fields.
func (BackupTargetSpec) SwaggerDoc() map[string]string {
	return map[string]string{
		"":          "BackupTargetSpec says where backups go, when, and how many are kept.",
		"url":       "dir:NODE:/PATH, s3:https://HOST/BUCKET[/PREFIX] or sftp:USER@HOST:PATH. It cannot be changed.",
		"secretRef": "The Secret with RESTIC_PASSWORD; for S3 also AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and optionally AWS_DEFAULT_REGION and ca.crt; for SFTP also ssh-privatekey or ssh-password.",
		"hostKey":   "The public key of the SFTP server, as `TYPE BASE64`. Required for SFTP; a server with another key is refused.",
		"schedule":  "When backups are made, in the syntax of a CronJob. Default: 0 3 * * *.",
		"timeZone":  "The time zone of the schedule and of retention. Default: UTC.",
		"suspend":   "No backups are made on schedule, and none count as overdue.",
		"keep":      "How many backups of each claim are kept. If empty, all are.",
	}
}

// SwaggerDoc documents the fields.
func (Retention) SwaggerDoc() map[string]string {
	return map[string]string{
		"":        "Retention keeps each backup that any of its fields selects, as `restic forget` does.",
		"last":    "Keep this many of the newest backups.",
		"hourly":  "Keep the last backup of this many hours that have one.",
		"daily":   "Keep the last backup of this many days that have one.",
		"weekly":  "Keep the last backup of this many weeks that have one.",
		"monthly": "Keep the last backup of this many months that have one.",
		"yearly":  "Keep the last backup of this many years that have one.",
	}
}

// SwaggerDoc documents the fields.
func (BackupTargetStatus) SwaggerDoc() map[string]string {
	return map[string]string{
		"":        "BackupTargetStatus is derived and never stored.",
		"objects": "The backups of the cluster's objects.",
		"claims":  "The backups of each claim that has data.",
		"damaged": "The damage that a node has found in the backups, and that is not mended yet.",
	}
}

// SwaggerDoc documents the fields.
func (ClaimBackup) SwaggerDoc() map[string]string {
	return map[string]string{
		"":          "ClaimBackup is how the backups of one claim stand.",
		"namespace": "The claim's namespace.",
		"name":      "The claim's name.",
		"uid":       "The claim's UID.",
	}
}

// SwaggerDoc documents the fields.
func (BackupState) SwaggerDoc() map[string]string {
	return map[string]string{
		"":         "BackupState is how the backups of a claim, or of the cluster's objects, stand.",
		"phase":    "Pending: there is none yet. Current. Failed: the last attempt did. Overdue. Damaged: the last attempt succeeded, but damage was found. Excluded: by an annotation of the claim.",
		"message":  "Why it has failed, is overdue or is damaged.",
		"lastGood": "The last complete backup.",
		"request":  "The last value of the annotation holon.dev/backup-request that was acted on.",
	}
}

// SwaggerDoc documents the fields.
func (Backup) SwaggerDoc() map[string]string {
	return map[string]string{
		"":             "Backup is one complete backup.",
		"id":           "The ID of the restic snapshot.",
		"time":         "When it was made.",
		"target":       "The BackupTarget that has it.",
		"cluster":      "The ID of the cluster that made it.",
		"claimUID":     "The UID of the claim that it was made of.",
		"node":         "The node that made it.",
		"mode":         "freeze, stop or live.",
		"bytes":        "The size of its files.",
		"added":        "The bytes that it added to the target.",
		"pausedMillis": "For how long pods were frozen or stopped.",
	}
}

// SwaggerDoc is what `kubectl explain volumesnapshot` says.
func (VolumeSnapshot) SwaggerDoc() map[string]string {
	return map[string]string{
		"":       "VolumeSnapshot is one backup of a claim. Creating one makes a backup now. Deleting one leaves its backup to the target's retention.",
		"spec":   "The claim and the target. It cannot be changed.",
		"status": "What became of it.",
	}
}

// SwaggerDoc documents the fields.
func (VolumeSnapshotSpec) SwaggerDoc() map[string]string {
	return map[string]string{
		"":                        "VolumeSnapshotSpec names the claim and the target.",
		"source":                  "What is backed up.",
		"volumeSnapshotClassName": "The name of a BackupTarget. Default: the first by name.",
	}
}

// SwaggerDoc documents the fields.
func (VolumeSnapshotSource) SwaggerDoc() map[string]string {
	return map[string]string{
		"":                          "VolumeSnapshotSource names the claim.",
		"persistentVolumeClaimName": "A claim in the same namespace.",
		"volumeSnapshotContentName": "Not supported.",
	}
}

// SwaggerDoc documents the fields.
func (VolumeSnapshotStatus) SwaggerDoc() map[string]string {
	return map[string]string{
		"":             "VolumeSnapshotStatus is derived and never stored.",
		"readyToUse":   "The backup is complete, and its target exists.",
		"creationTime": "When the backup was made.",
		"restoreSize":  "The size of its files.",
		"error":        "Why it cannot be used. A backup that has failed is not tried again: create another VolumeSnapshot.",
		"waiting":      "What the backup waits for.",
		"backup":       "Where the backup is.",
	}
}

// SwaggerDoc documents the fields.
func (VolumeSnapshotError) SwaggerDoc() map[string]string {
	return map[string]string{"": "VolumeSnapshotError says why a VolumeSnapshot cannot be used.", "message": "The cause."}
}
