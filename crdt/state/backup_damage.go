package state

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"holon/crdt"
)

// BackupDamage says what is wrong with the backups of a claim, even a deleted one. An empty Name means the backups of the cluster's objects.
type BackupDamage struct {
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name,omitempty"`
	UID       string `json:"uid,omitempty"`
	Message   string `json:"message"`
}

// SwaggerDoc documents the fields.
func (BackupDamage) SwaggerDoc() map[string]string {
	return map[string]string{
		"":          "BackupDamage is what is wrong with the backups of a claim, or of the cluster's objects.",
		"namespace": "The claim's namespace.",
		"name":      "The claim's name; empty for the cluster's objects. The claim may have been deleted.",
		"uid":       "The claim's UID.",
		"message":   "What was found.",
	}
}

// BackupFinding is the result of checking one repository; an empty Message means that it is sound. Damage gets a hidden register
// of its own in the BackupTarget, because the next backup would overwrite it in the BackupOutcome.
type BackupFinding struct {
	BackupDamage
	// Unnoted says that the repository has no note of the damage, so that only reading all of it shows that it is mended.
	Unnoted bool `json:"unnoted,omitempty"`
	Whole   bool `json:"-"` // all of it was read
}

const damagePrefix = "#damage/"

// Register is where a BackupTarget holds the finding.
func (f *BackupFinding) Register() string { return damagePrefix + cmp.Or(f.UID, "objects") }

// BackupFindingsOf reads the damage that is recorded in a BackupTarget.
func BackupFindingsOf(o *crdt.Object) (list []BackupFinding) {
	if o == nil {
		return nil
	}
	for _, path := range slices.Sorted(maps.Keys(o.Registers)) {
		var f BackupFinding
		if strings.HasPrefix(path, damagePrefix) && json.Unmarshal(o.Registers[path].Value, &f) == nil && f.Message != "" {
			list = append(list, f)
		}
	}
	return list
}

// BackupKeeper is the VolumeSnapshot that keeps a backup, as the repository stores it. Its birth tells one that was deleted
// from one whose record is lost or has not arrived.
type BackupKeeper struct {
	Key   Key      `json:"key"`
	UID   crdt.UID `json:"uid"`
	Birth crdt.Dot `json:"birth"`
}
