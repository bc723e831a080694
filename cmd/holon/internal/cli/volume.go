package cli

import (
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"holon/node/api/holonv1"
)

// ImportedAnnotation marks a claim that `holon volume import` has created, which a Compose project may adopt.
const ImportedAnnotation = "compose.holon.dev/imported"

// BackupAge is the age of a last good backup for a table, or "none".
func BackupAge(last *holonv1.LastBackup) string {
	if last == nil {
		return "none"
	}
	return duration.ShortHumanDuration(time.Duration(last.AgeSeconds)*time.Second) + " ago"
}
