package core

import (
	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/replica"
	"holon/node/disk"
	"holon/node/network"
	"holon/p2p"
	"holon/runtime"
)

// Ready is what must happen next, in field order:
//
//	Persist  durable before anything after it is performed
//	Guards   until when pods may run under their leases; those marked Sooner also come before Persist
//	Members  the set of peers that may speak
//	Send     envelopes to peers; those marked Early need not wait for Persist; what
//	         Spread gives goes with them; receipts wait for Derived, see ReceiptIn
//	Changed  records that readers may now see
//	Derived  API objects made from records and statuses, never stored
//	Services what a data path has to know of them
//	View     what this node believes of its members, for readers; Explained: of workloads
//	Acks     answers to Asked
//	Run      idempotent orders to the runtime
//	Probe    attempts to be made at once: they change nothing and need not wait for Persist
//	Suspend  the pods that must not run, if it is not nil: it must not wait for Persist, since the disk may be the cause
//	Measure  what pods use is asked for, if it is not nil: it need not wait either
//	Survey   what pods of all nodes use is asked for, likewise
//	Hook     what containers are told that have started
//	Copies   orders to the disk: files of Snapshots, which hold what was persisted by now
//	Disks    what the replicated volumes of this node are to be
//	Relocate orders to move the data of claims
//	Backups  the next step of this node's backup
//	Facts    what happened, in words
//	Wake     replaces any earlier wake; a late or doubled one is harmless
type Ready struct {
	Persist []crdt.KV
	Guards  []Guard
	Members []p2p.Member // not nil: the set of peers that may speak has changed
	Send    []Envelope
	Changed []Change
	Derived []Derived
	// Services is what has changed of them since the last time; its Place is the shell's to say.
	Services *network.Update
	View     *View
	// Explained says why workloads are where they are, each replacing what was said
	// of it before.
	// They are values and are rendered on request, because most are never read.
	Explained []Explanation
	Acks      []Ack
	Run       []Order
	Probe     []Probe
	Suspend   *runtime.Suspension
	Measure   *Measure
	Survey    *Survey
	Hook      []Hook
	Copies    []CopyOrder
	Disks     []disk.Order // not nil: all of them, since one has changed
	Relocate  []Relocation
	Backups   []BackupOrder
	Facts     []Fact
	Wake      Instant

	// Unadmitted, unless it is nil, lists all templates that the shell is to show to webhooks. It answers with AdmitTemplate.
	Unadmitted []Unadmitted

	// Spreads says that Spread has something, even if nothing else is to be done.
	Spreads bool

	// Expendable, unless it is nil, lists the volumes of deleted claims, oldest first. Once that is durable, the
	// shell may remove them by itself if the disk is too full to persist anything.
	Expendable []KeptVolume
}

// Ack answers one Asked, to be given once Persist is durable.
type Ack struct {
	ID  uint64
	Err error
	Key state.Key
	UID crdt.UID
	// Copied answers Copy, Moves Rebalance, Fates WhatIf.
	Copied  *Copied
	Moves   []Move
	Fates   *Fates
	Volumes []KeptVolume // answers ListVolumes
	Moving  *VolumeMove  // answers MoveVolume, LookAtMove and CancelMove
	// Binding has the new volume after BeginRebind, and is the replaced one after EndRebind.
	Binding state.Binding
	// Promotion answers PromoteVolume.
	Promotion *Promotion
	// Converting answers ConvertVolume.
	Converting *Converting
	// Stopped answers HoldClaims: no container has their data any more.
	Stopped bool
	// Undeleted answers UndeleteVolume.
	Undeleted *Undeleted
	// Agreement and Lease answer Contend and ReadLease.
	Agreement Agreement
	Lease     *Lease
	// Voters answers RecoverQuorum: the names of the new ones.
	Voters []string
	// Remaining answers ShutDown.
	Remaining Remaining
	// Duties answers StepDown, and Moved AcceptMove.
	Duties Duties
	Moved  *Moved
}

// Copied is the store at one moment.
type Copied = replica.Copied

// Change is a record that has changed, decoded and as it is stored; nil if nothing
// is left of it. Token names this state of it, in this process only.
type Change struct {
	Key    state.Key
	Record *crdt.Record
	Stored *Stored
	Token  uint64
}

// Survey asks what the pods in reach use, wherever they are, if any autoscaler is to decide. The
// shell answers with Surveyed.
// Usage is not part of the statuses, where it would go to every node every 15 s.
type Survey struct{}
