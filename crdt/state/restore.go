package state

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"holon/crdt/state/valid"
)

// RestoreFrom is the annotation with which a new claim asks to be filled from a backup. Its value is a
// valid.BackupRef. It is stored in the claim's Binding, and so is shown only until the claim is bound.
const RestoreFrom = valid.RestoreFrom

// The reasons of a pod's containers while its volume is being filled, and after an attempt that has failed.
const (
	Restoring     = "Restoring"
	RestoreFailed = "RestoreFailed"
)

const (
	restoreFromPath = "/metadata/annotations/holon.dev~1restore-from"
	// restoredInfix comes after the round in the name of a volume that is filled from a backup.
	restoredInfix = "-from-"
)

// Origin is what a volume is filled from before a pod gets it. The zero value means that it starts empty.
type Origin struct {
	Backup   string // a valid.BackupRef
	Snapshot string // or a VolumeSnapshot in the claim's namespace
}

// Origin is what the next volume of an unbound claim is filled from. A dataSource counts for the first volume only.
func (c *Claim) Origin() Origin {
	switch {
	case c.Node != "":
	case c.Restore != "":
		return Origin{Backup: c.Restore}
	case c.Round > 0:
	case c.spec.DataSource != nil:
		return Origin{Snapshot: c.spec.DataSource.Name}
	case c.spec.DataSourceRef != nil:
		return Origin{Snapshot: c.spec.DataSourceRef.Name}
	}
	return Origin{}
}

// Restoring reports whether a claim waits to be filled from a backup.
func (c *Claim) Restoring() bool { return c.Origin() != Origin{} }

// restoredSuffix ends the name of a volume that a Binding wants restored. The backup is part of it, because
// another side of a split may have made an empty volume for the same round, or restored another backup.
func (b *Binding) restoredSuffix() string {
	if b.Restore == "" || b.Round == 0 {
		return ""
	}
	sum := sha256.Sum256([]byte(b.Restore))
	return restoredInfix + hex.EncodeToString(sum[:4])
}

// RestoredVolume reports whether a volume replaced another one of its claim, and was filled from this backup.
func RestoredVolume(volume, backup string) bool {
	return strings.HasSuffix(unfounded(volume), (&Binding{Restore: backup, Round: 1}).restoredSuffix())
}

// RestoreProgress is the message of a container that waits for a volume to be filled.
func RestoreProgress(claim string, done, total int64) string {
	return fmt.Sprintf("restoring claim %s from its backup: %d%%", claim, min(done, total)*100/max(total, 1))
}

// RestoredPercent reads a RestoreProgress. Any other message gives 0.
func RestoredPercent(message string) (percent int) {
	_, _ = fmt.Sscanf(message, "restoring claim %s from its backup: %d%%", new(string), &percent)
	return percent
}

// parseRound reads what follows the claim's UID in the name of a volume.
func parseRound(suffix string) (uint64, error) {
	round, hash, restored := strings.Cut(suffix, restoredInfix)
	if _, err := hex.DecodeString(hash); restored && err != nil {
		return 0, err // such as a copy that a move has left behind
	}
	return strconv.ParseUint(round, 10, 64)
}

// TakeRestore turns the RestoreFrom annotation among the registers of a new claim into its Binding. It
// reports whether the claim is to be filled from a backup, by that annotation or by a dataSource.
func TakeRestore(registers map[string][]byte) bool {
	var b Binding
	if json.Unmarshal(registers[restoreFromPath], &b.Restore) == nil {
		delete(registers, restoreFromPath)
		registers[ClaimBinding] = EncodeRegister(b)
		return true
	}
	for path := range registers {
		if strings.HasPrefix(path, "/spec/dataSource") {
			return true
		}
	}
	return false
}
