package core

import (
	"crypto/ed25519"
	"fmt"
	"strings"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/edits"
	"holon/node/core/internal/agreement/leases"
	"holon/node/core/internal/evict"
	"holon/node/core/internal/plan"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
	"holon/node/core/internal/volume/move"
	"holon/node/core/internal/volume/trash"
	"holon/node/core/replica"
	"holon/p2p"
)

// Op is a request of a user, or of the shell on a user's behalf. Its Ack is
// given once what it wrote is durable here.
type Op interface{ op() }

// The operations.
type (
	// Mutate writes one API object. Old and New are its registers as the client
	// saw them and as they shall be; only what differs is written.
	Mutate struct {
		Key     state.Key
		UID     crdt.UID // of the object that is meant; zero with Create
		Create  bool
		Delete  bool
		Cascade state.Cascade // of Delete
		NewUID  crdt.UID      // of a created object
		Token   uint64        // not 0: only if the record is still this one
		Old     map[string][]byte
		New     map[string][]byte
		Upsert  bool // write whether the object is there or not
		// Unadmitted: no pod gets the workload's new template before AdmitTemplate.
		Unadmitted bool
	}
	// AdmitTemplate stores what webhooks have said about a template in Ready.Unadmitted.
	AdmitTemplate plan.Verdict
	// Settle answers the conflict at Path of an object: Loser is the index of the
	// loser whose value is to be taken, or KeepWinner.
	Settle struct {
		Key   state.Key
		Path  string
		Loser int
	}
	// Compact frees the registers of removed fields of an object, by a new object
	// under NewUID that takes its place.
	Compact struct {
		Key      state.Key
		Recreate bool // it may have another UID
		NewUID   crdt.UID
	}
	// DeletePod gives the slot behind a derived pod a new run.
	DeletePod struct{ Slot state.SlotID }
	// Dismiss has a pod not shown any more whose end nobody waits for.
	Dismiss struct {
		Pod state.Key
		UID string // that is meant; empty: any
	}
	// Evict has the slot of a pod on a node run elsewhere, if its budget lets it.
	Evict struct {
		Slot   state.SlotID
		Node   string
		DryRun bool
	}
	// Rebalance moves at most Max homes from nodes that are crowded to those that are
	// not, or says which it would; the Ack has them.
	Rebalance struct {
		Max    int
		DryRun bool
	}
	// WhatIf asks what would become of slots without these nodes; the Ack has it.
	WhatIf struct{ Lose []string }
	// Admit makes a peer a member and uses a token up by one.
	Admit struct {
		Token      string
		SecretHash [32]byte
		Peer       p2p.PeerID
		Name       string
		Chain      []byte
		Addrs      []string
	}
	// PutToken stores a join token.
	PutToken struct{ Token Token }
	// RevokeToken ends a join token for good.
	RevokeToken struct {
		ID      string
		Expired bool // not by a user: its time is over
	}
	// Drain asks that the slots of this node move away (or stay: On false).
	Drain struct{ On bool }
	// StopAll stops every pod of this node, whatever becomes of its slots.
	StopAll struct{}
	// Leave ends this node's membership for good.
	Leave struct{}
	// EvictMember ends the membership of another node for good: a name, or a peer ID where
	// several bear one. Gone: it must be out of reach. Force, too, is for one that is gone
	// for good: it counts no more at once, whether a majority agrees or not.
	EvictMember struct {
		Member      string
		Gone, Force bool
		Consents    bool // it has just said so, and counts among the majority that agrees
	}
	// Vouch carries members over to a new cluster key, or shuts them out.
	Vouch roster.Vouching
	// CheckVouchers fails with ErrBehind until a new cluster key has vouched for this node and these peers.
	CheckVouchers struct {
		Key   ed25519.PublicKey
		Peers []p2p.PeerID
	}
	// AbandonVolume gives the data of a claim up; see storage.Abandon.
	AbandonVolume struct {
		Claim state.Key
		Force bool
	}
	// RestoreVolume gives a claim a new volume, which is filled from a backup. The old one stays, unused.
	RestoreVolume struct {
		Claim  state.Key
		Backup string
		Class  string // local or replicated, if the claim is to get that kind of volume
	}
	// ListVolumes lists what this node keeps beyond pods, RemoveVolume removes some of it
	// that is unused.
	ListVolumes  struct{}
	RemoveVolume struct{ Name string }
	// UndeleteVolume binds a claim to a volume of this node that waits or is unused.
	UndeleteVolume trash.Undeletion
	// MoveVolume begins to move the data of a claim from this node to another; empty: to the best one.
	MoveVolume struct {
		Claim  state.Key
		To     string
		DryRun bool
	}
	// LookAtMove asks about the latest such move of a claim, and CancelMove ends it.
	LookAtMove struct{ Claim state.Key }
	CancelMove struct{ Claim state.Key }
	// PromoteVolume makes this node the primary of a replicated volume. With Force, it goes on from its image whatever that lacks.
	PromoteVolume struct {
		Claim         state.Key
		Force, DryRun bool
	}
	// ConvertVolume prepares giving a claim on this node the other kind of volume. If it has stopped the pods, EndConversion must follow.
	ConvertVolume move.Conversion
	EndConversion struct{ Claim state.Key }
	// HoldClaims stops the pods of some claims on this node, until it is asked again with Release or the daemon ends.
	HoldClaims struct {
		Claims  []state.Key
		Release bool
	}
	// CheckRebind, BeginRebind and EndRebind give a claim other data; see storage.BeginRebind.
	CheckRebind Rebinding
	BeginRebind Rebinding
	EndRebind   struct {
		Rebinding
		Reason, What string // of the Event
	}
	// ConfirmSync agrees that a sync drops what peers have deleted, though it is much.
	ConfirmSync struct{}
	// Copy asks for all records as they are now. Its Ack, like any other, is given
	// once all of them are durable here.
	Copy struct{}
	// Import creates many objects by one request. Those that are there already stay as
	// they are.
	Import struct{ Objects []Mutate }
	// Restarting says goodbye for a short while: others hold stand-ins back.
	Restarting struct{ For time.Duration }
	// ShutDown says that this node's machine shuts down; with Halt, its containers end now. Repeat it to learn how far that is.
	ShutDown struct{ Halt bool }
	// RecoverQuorum chooses new voters among the members in reach, after most of the former ones were lost for good.
	RecoverQuorum struct{ DryRun bool }
	// Lengthen has the leases lengthened that would end while this daemon is away: those of other nodes that need its vote,
	// and with Own those of its own pods. Resign gives its vote to another member. Both fail with ErrStays until they are done.
	// With Undo, a node that stays after all may vote again.
	Lengthen struct{ Own bool }
	Resign   struct{ Undo bool }
	// FirstMember is the operation with which the creator of a cluster admits itself
	// and makes what every cluster has.
	FirstMember struct {
		Admit
		Objects []Mutate
	}
)

func (Mutate) op()        {}
func (Settle) op()        {}
func (AdmitTemplate) op() {}
func (Compact) op()       {}
func (DeletePod) op()     {}
func (Dismiss) op()       {}
func (Evict) op()         {}
func (Rebalance) op()     {}
func (WhatIf) op()        {}
func (Admit) op()         {}
func (PutToken) op()      {}
func (RevokeToken) op()   {}
func (Drain) op()         {}
func (StopAll) op()       {}
func (Leave) op()         {}
func (EvictMember) op()   {}
func (Restarting) op()    {}
func (AbandonVolume) op() {}
func (RestoreVolume) op() {}
func (ListVolumes) op()   {}
func (RemoveVolume) op()  {}
func (ConfirmSync) op()   {}
func (CheckRebind) op()   {}
func (BeginRebind) op()   {}
func (EndRebind) op()     {}
func (Copy) op()          {}
func (Import) op()        {}
func (FirstMember) op()   {}
func (MoveVolume) op()    {}
func (LookAtMove) op()    {}
func (CancelMove) op()    {}
func (PromoteVolume) op() {}
func (ConvertVolume) op() {}
func (EndConversion) op() {}
func (HoldClaims) op()    {}
func (ShutDown) op()      {}
func (Vouch) op()         {}
func (CheckVouchers) op() {}

func (UndeleteVolume) op() {}
func (Lengthen) op()       {}
func (Resign) op()         {}
func (RecoverQuorum) op()  {}

// KeepWinner is a Settle.Loser that stands for the winner.
const KeepWinner = edits.KeepWinner

// Why a request fails, besides BudgetError. Nothing was written.
var (
	ErrNotFound = step.ErrNotFound
	ErrExists   = step.ErrExists
	ErrConflict = step.ErrConflict
	ErrInvalid  = step.ErrInvalid
	// ErrStays: not now; it may be possible later.
	ErrStays = step.ErrStays
	// ErrBehind: this node has yet to hear of something, or the asking one has.
	ErrBehind = step.ErrBehind
	// ErrTwice: another node may not run it while it runs.
	ErrTwice = step.ErrTwice
	// ErrNoQuorum: too few voters answer. ErrUnknown is the exception: they may have taken the write.
	ErrNoQuorum = leases.ErrNoQuorum
	ErrUnknown  = leases.ErrUnknown
)

// answer gives a request to the part that it is for.
func (c *Core) answer(id uint64, op Op) Ack {
	ack := Ack{ID: id}
	switch op := op.(type) {
	case Mutate:
		ack.Key = op.Key
		ack.UID, ack.Err = c.mutate(op)
		if ack.Err == nil && op.Key.Resource() == state.Services && !c.env.Passive {
			c.services.AllocateNow(op.Key)
		}
	case AdmitTemplate:
		ack.Key, ack.Err = op.Key, c.plan.Admit(new(plan.Verdict(op)))
	case Settle:
		ack.Key, ack.Err = op.Key, c.env.Edits.Settle(op.Key, op.Path, op.Loser)
	case Compact:
		ack.Key = op.Key
		ack.UID, ack.Err = c.env.Edits.Compact(op.Key, op.Recreate, op.NewUID)
	case Import:
		ack.Err = c.createAll(op.Objects)
	case Copy:
		ack.Copied = c.replica.Copy()
	case ConfirmSync:
		var out replica.Output
		out, ack.Err = c.replica.Confirm(c.env.Now)
		c.apply(out)
	case FirstMember:
		if ack.Err = c.roster.Found(roster.Admission(op.Admit)); ack.Err == nil {
			ack.Err = c.createAll(op.Objects)
		}
	case Admit:
		ack.Err = c.roster.Admit(roster.Admission(op))
	case PutToken:
		ack.Err = c.roster.PutToken(op.Token)
	case RevokeToken:
		ack.Err = c.roster.RevokeToken(op.ID, op.Expired)
	case Leave:
		ack.Err = c.roster.Leave()
	case EvictMember:
		ack.Err = c.roster.EvictMember(roster.Eviction(op))
	case Vouch:
		ack.Err = c.roster.Vouch(roster.Vouching(op))
	case CheckVouchers:
		ack.Err = c.roster.CheckVouchers(op.Key, op.Peers)
	case Restarting:
		c.roster.AnnounceRestart(op.For)
	case RecoverQuorum:
		ack.Voters, ack.Err = c.votes.Recover(op.DryRun)
	case Lengthen:
		others := c.votes.AnnounceRestart()
		ack.Err = unless((!op.Own || c.fences.AnnounceRestart()) && others)
	case Resign:
		ack.Err = unless(c.votes.Resign(!op.Undo))
	case WhatIf:
		ack.Fates, ack.Err = c.plan.WhatIf(op.Lose, c.custody.WhatIf(op.Lose))
	case DeletePod:
		ack.Err = c.mover.DeletePod(op.Slot)
	case Evict:
		ack.Err = c.mover.Evict(evict.Eviction(op))
	case Rebalance:
		ack.Moves, ack.Err = c.mover.Rebalance(op.Max, op.DryRun)
	case Drain:
		c.run.Drain(op.On)
		c.env.Journal.Note(step.DrainAsked)
	case StopAll:
		c.run.StopAll()
	case ShutDown:
		ack.Remaining = c.run.ShutDown(op.Halt)
	case Dismiss:
		c.show.Dismiss(op.Pod, op.UID)
	default:
		c.answerVolumes(op, &ack)
	}
	return ack
}

func unless(done bool) error {
	if done {
		return nil
	}
	return ErrStays
}

// answerVolumes is answer for the requests about the data of claims.
func (c *Core) answerVolumes(op Op, ack *Ack) {
	switch op := op.(type) {
	case AbandonVolume:
		ack.Key, ack.Err = op.Claim, c.storage.Abandon(op.Claim, c.plan.UnheardUser(op.Claim), op.Force)
	case RestoreVolume:
		ack.Key, ack.Err = op.Claim, c.storage.Restore(op.Claim, op.Backup, op.Class, c.plan.Borrower)
	case RecordBackupFinding:
		ack.Err = c.backups.Found(op.Target, op.Finding)
	case ListVolumes:
		ack.Volumes = append(c.trash.Describe(c.storage.List(c.run.InUse)), c.relocate.List()...)
	case RemoveVolume:
		if strings.HasPrefix(op.Name, StagedPrefix) {
			ack.Err = c.relocate.Discard(op.Name)
		} else {
			ack.Err = c.trash.Remove(op.Name)
		}
	case UndeleteVolume:
		ack.Undeleted, ack.Err = c.trash.Undelete(trash.Undeletion(op))
	case MoveVolume:
		ack.Moving, ack.Err = c.relocate.Begin(op.Claim, op.To, op.DryRun)
	case PromoteVolume:
		ack.Promotion, ack.Err = c.custody.Promote(op.Claim, op.Force, op.DryRun)
	case StepDown:
		ack.Duties = c.relocate.StepDown()
	case AcceptMove:
		ack.Moved, ack.Err = c.custody.AcceptMove(op.DryRun)
	case ConvertVolume:
		ack.Converting, ack.Err = c.relocate.Convert(move.Conversion(op))
	case EndConversion:
		c.relocate.EndConversion(op.Claim)
	case HoldClaims:
		ack.Stopped = c.relocate.Hold(op.Claims, !op.Release)
	case LookAtMove:
		ack.Moving, ack.Err = c.relocate.Look(op.Claim)
	case CancelMove:
		ack.Moving, ack.Err = c.relocate.Cancel(op.Claim)
	case CheckRebind:
		_, ack.Err = c.storage.Rebindable(Rebinding(op))
	case BeginRebind:
		ack.Binding.Volume, ack.Err = c.storage.BeginRebind(Rebinding(op))
	case EndRebind:
		ack.Binding, ack.Err = c.storage.EndRebind(op.Rebinding, op.Reason, op.What)
	default:
		ack.Err = fmt.Errorf("core: unknown request %T", op)
	}
}
