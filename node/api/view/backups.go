package view

import (
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/kinds"
)

// troublesMax bounds the troubles of a target that a view lists. One that is gone gives every claim the same.
const troublesMax = 20

// BackupTarget says which backups of a target need attention.
type BackupTarget struct {
	Name string `json:"name"`
	// Last is when the newest backup was made. It tells a reader when to list the volumes again.
	Last     time.Time       `json:"last,omitzero"`
	Troubled int             `json:"troubled"` // how many there are, of which Troubles are the first
	Troubles []BackupTrouble `json:"troubles,omitempty"`
}

// BackupTrouble is a backup that has failed, is overdue or is damaged.
type BackupTrouble struct {
	Namespace string `json:"namespace,omitempty"`
	Claim     string `json:"claim,omitempty"` // empty: the cluster's objects
	Phase     string `json:"phase"`
	Message   string `json:"message,omitempty"`
}

// BackupTargetOf summarizes a BackupTarget. A suspended one has no troubles, as in `holon status`.
func BackupTargetOf(o cache.Object) BackupTarget {
	summary := BackupTarget{Name: o.Name}
	var t state.BackupTarget
	if err := kinds.IntoGo(o.Value(), &t); err != nil {
		t.Status = state.BackupTargetStatus{Objects: state.BackupState{Phase: state.BackupFailed, Message: err.Error()}}
	}
	for _, c := range append([]state.ClaimBackup{{BackupState: t.Status.Objects}}, t.Status.Claims...) {
		if c.LastGood != nil && c.LastGood.Time.After(summary.Last) {
			summary.Last = c.LastGood.Time.UTC()
		}
		if t.Spec.Suspend || !c.Troubled() {
			continue
		}
		if summary.Troubled++; summary.Troubled <= troublesMax {
			summary.Troubles = append(summary.Troubles, BackupTrouble{c.Namespace, c.Name, c.Phase, c.Message})
		}
	}
	return summary
}
