package step

import (
	"iter"

	"holon/crdt"
	"holon/crdt/state"
)

// Kind says what has changed. Kinds are bits, so a part can name all that it watches in one constant.
type Kind uint64

// The kinds, under the part that notes them. A part watches only its own kinds and those
// above them. The names in braces are the fields of Change that are set.
const (
	// core
	HostChanged        Kind = 1 << iota // what the shell says of the machine and its runtime
	DrainAsked                          // this node is to be drained, or no longer
	ObjectChanged                       // {Key} a record that some part decodes, or what is shown of it
	PlainRecordChanged                  // {Key} any other record, such as a ConfigMap
	ContextGrew                         // it may now prove that an object was deleted and purged

	// roster
	MemberChanged    // the record of a member
	ReachChanged     // who is reachable, counts towards the majority, or flaps
	NameReassigned   // another member has a name now, and the former one's status is forgotten
	NameContested    // another machine has joined under this node's name, or has gone again
	Evicted          // this node is no longer a member
	NodeChanged      // a Node's record, or the part of its status that every plan depends on
	RouteChanged     // a node's address, or the peers to which it has no tunnel
	StatusHeard      // {Node} its status is new, or trusted again
	RunChanged       // {Slot} the status of one of its runs
	RunRefused       // {Slot} the same, for a run that is or was refused
	LacksChanged     // {Node} the volumes that it reports as missing
	CopiesReported   // what a node says of its copies of Snapshots
	ScalingReported  // what a node says of its autoscalers
	FloatsReported   // what a node says of its subnets and floating addresses
	ClockChanged     // cluster time has come, gone or jumped
	SubnetsChanged   // pod subnets may have other owners
	OwnSubnetChanged // this node has another one

	// catalog
	WorkloadChanged // {Slot.Workload} anything about it may be different
	SlotChanged     // {Slot} its record, or the nodes that refuse it
	ZoneChanged     // the zone of a node
	PriorityChanged // a PriorityClass, or the defaults that the cluster has adopted
	QuotaChanged    // a ResourceQuota
	RunTaken        // {Slot} it has taken over a run from another slot, or lost one to it
	PolicyChanged   // a NetworkPolicy
	PodMetaChanged  // the amendment of a derived pod

	// votes
	VotersChanged // who votes, or whether enough of them are in reach

	// storage
	ClaimChanged   // {Slot.Workload} a claim that it uses
	VolumeChanged  // {Key} a PersistentVolume that a user wrote, or the claim that has it
	StorageChanged // a volume on this node may be unused, missing or back
	MountsChanged  // the image of a replicated volume on this node, whether or not a claim still names it
	VolumesListed  // the volumes on this node are different ones

	// plan
	PlanMade        // of any workloads, or of none
	AllPlanned      // every workload was due
	WorkloadPlanned // {Slot.Workload} it was due
	PlanKept        // {Slot.Workload} its runs have changed, and its plan does not depend on them
	ReasonChanged   // {Slot} what the plan says of it
	SlotsReplaced   // {Slot.Workload} its plan is about other slots than before

	// run
	PodsListed // the runtime has listed the pods of this node

	// show
	PodsShown // {Slot.Workload, Pods} all pods of a workload
	SlotShown // {Slot, Pods} the pods of one slot
	NodeShown // a Node looks different

	// services
	PoolChanged   // {Key} an AddressPool
	BehindChanged // {Key} a Service that has or had a floating address, as the data path knows it

	// any part
	ReportChanged // this node's own status may be different
)

// Change is one entry of the journal.
type Change struct {
	Kind Kind
	Key  state.Key
	Slot state.SlotID
	Node string
	Pods []state.PodFace // shared: read only
}

// Is reports whether the change is of one of the kinds.
func (c *Change) Is(kinds Kind) bool { return c.Kind&kinds != 0 }

// Journal lists the changes of one Step. A part notes what has changed in its own state and
// does not know who cares; the others read that and keep their own lists of work. Every part
// reads to the end before the Step returns, so one Step's changes are all that it ever holds.
type Journal struct {
	changes []Change
	cleared int // how many earlier Steps have noted
}

// Cursor is how far one part has read.
type Cursor int

// journalKeptMax bounds the entries whose memory is kept for the next Step.
const journalKeptMax = 4096

// Add appends a change. The Note methods are short for it.
func (j *Journal) Add(c Change) { j.changes = append(j.changes, c) }

func (j *Journal) Note(kind Kind)                      { j.Add(Change{Kind: kind}) }
func (j *Journal) NoteKey(kind Kind, key state.Key)    { j.Add(Change{Kind: kind, Key: key}) }
func (j *Journal) NoteNode(kind Kind, node string)     { j.Add(Change{Kind: kind, Node: node}) }
func (j *Journal) NoteSlot(kind Kind, id state.SlotID) { j.Add(Change{Kind: kind, Slot: id}) }
func (j *Journal) NoteWorkload(kind Kind, uid crdt.UID) {
	j.Add(Change{Kind: kind, Slot: state.SlotID{Workload: uid}})
}

// Read yields the changes after a cursor, including those noted meanwhile, and moves the cursor.
// A part has to read in every Step: a cursor that points at cleared changes is a bug, and panics.
func (j *Journal) Read(at *Cursor) iter.Seq[*Change] {
	return func(yield func(*Change) bool) {
		if int(*at) < j.cleared {
			panic("a part of the core has not read the journal in an earlier Step")
		}
		for int(*at)-j.cleared < len(j.changes) {
			*at++
			if !yield(&j.changes[int(*at)-j.cleared-1]) {
				return
			}
		}
	}
}

// Len is how many changes this Step has noted.
func (j *Journal) Len() int { return len(j.changes) }

// Clear ends a Step.
func (j *Journal) Clear() {
	j.cleared += len(j.changes)
	clear(j.changes)
	if j.changes = j.changes[:0]; cap(j.changes) > journalKeptMax {
		j.changes = nil
	}
}
