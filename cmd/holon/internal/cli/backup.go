package cli

import (
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"holon/node/api"
)

// BackupAge is the age of a last good backup for a table, or "none".
func BackupAge(last *api.LastBackup) string {
	if last == nil {
		return "none"
	}
	return duration.ShortHumanDuration(time.Duration(last.AgeSeconds)*time.Second) + " ago"
}
