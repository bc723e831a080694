package state

import (
	"encoding/json"
	"time"

	"holon/crdt"
	"holon/crdt/state/valid"
)

// BackupOutcome is what a node records of backups to one target, in a hidden register: of a claim's on the claim,
// of the cluster's objects on the BackupTarget, and of a single one on its VolumeSnapshot. The last write wins.
type BackupOutcome struct {
	Target  string  `json:"target"`            // its UID, since another one may take its name
	URL     string  `json:"url"`               // where Good is
	Good    *Backup `json:"good,omitempty"`    // the last complete backup
	Error   string  `json:"error,omitempty"`   // why the last attempt failed; empty if it did not
	Request string  `json:"request,omitempty"` // the last BackupRequest that was acted on
	// Repository is the ID of the one that has Good. Earlier versions leave it out.
	Repository string `json:"repository,omitempty"`
}

// BackupRegister holds the BackupOutcome of a BackupTarget or a VolumeSnapshot.
const BackupRegister = "#backup"

// ClaimBackupRegister holds a claim's BackupOutcome for one target.
func ClaimBackupRegister(target string) string { return BackupRegister + "/" + target }

// BackupOutcomeOf reads a register of an object. One that is missing or malformed gives the zero value.
func BackupOutcomeOf(o *crdt.Object, register string) (out BackupOutcome) {
	if o == nil || json.Unmarshal(o.Registers[register].Value, &out) != nil {
		return BackupOutcome{}
	}
	return out
}

// Backed is a stored BackupTarget or VolumeSnapshot, with what its BackupRegister holds.
type Backed[T any] struct {
	Key     Key
	Object  Object
	Typed   T
	Outcome BackupOutcome
}

// DecodeBacked reads one from its record; nil if it is gone.
func DecodeBacked[T BackupTarget | VolumeSnapshot](key Key, rec *crdt.Record) (*Backed[T], error) {
	var typed T
	obj, ok, err := DecodeInto(key, rec, &typed)
	if err != nil || !ok {
		return nil, err
	}
	return &Backed[T]{Key: key, Object: obj, Typed: typed, Outcome: BackupOutcomeOf(rec.Live(), BackupRegister)}, nil
}

// Name is the object's name.
func (b *Backed[T]) Name() string {
	_, _, name := b.Key.Split()
	return name
}

// Face is the object as the API shows it, with a derived status.
func (b *Backed[T]) Face(status any) map[string]any {
	face := withMeta(b.Key, b.Object.UID.String(), copyObject(b.Object.Value))
	face["status"], _ = Unstructured(status) // both kinds' are plain data
	return face
}

// BackupPolicy is what the annotations of a claim say about its backups.
func (c *Claim) BackupPolicy() valid.BackupPolicy {
	meta, _ := c.Object["metadata"].(map[string]any)
	stored, _ := meta["annotations"].(map[string]any)
	notes := map[string]string{}
	for _, name := range []string{valid.BackupModeAnnotation, valid.FreezeLimitAnnotation} {
		if text, ok := stored[name].(string); ok {
			notes[name] = text
		}
	}
	return valid.BackupPolicyOf(notes)
}

// Created is when a claim was created, by the clock of the node that took the write; zero if it had none.
func (c *Claim) Created() time.Time {
	meta, _ := c.Object["metadata"].(map[string]any)
	text, _ := meta["creationTimestamp"].(string)
	created, _ := time.Parse(time.RFC3339, text)
	return created
}

// Dir is the path of a volume on its node; empty if there is no volume.
func (v *Volume) Dir() string {
	switch {
	case v != nil && v.Spec.Local != nil:
		return v.Spec.Local.Path
	case v != nil && v.Spec.HostPath != nil:
		return v.Spec.HostPath.Path
	}
	return ""
}

// Manifest is the claim as users wrote it, with its UID, in JSON.
func (c *Claim) Manifest() []byte {
	return EncodeRegister(withMeta(c.Key, c.UID.String(), copyObject(c.Object)))
}
