package state

import (
	"bytes"
	"fmt"
	"net/netip"
	"slices"

	"github.com/fxamacker/cbor/v2"
	corev1 "k8s.io/api/core/v1"

	"holon/crdt"
)

// NodeStatus is the whole of class B that one node owns: what it is and what it
// runs. The newest (Epoch, Seq) wins; nobody else writes it.
type NodeStatus struct {
	Node          string      `cbor:"1,keyasint"`
	Epoch         uint64      `cbor:"2,keyasint"` // boot counter of the owner
	Seq           uint64      `cbor:"3,keyasint"`
	Runtime       string      `cbor:"4,keyasint,omitempty"`
	Version       string      `cbor:"5,keyasint,omitempty"`
	HostPortsOnly bool        `cbor:"6,keyasint,omitempty"`
	Server        string      `cbor:"7,keyasint,omitempty"` // URL of its API
	HostIP        string      `cbor:"8,keyasint,omitempty"`
	Allocatable   Resources   `cbor:"9,keyasint"`
	Draining      bool        `cbor:"10,keyasint,omitempty"` // wants its slots moved away
	Conditions    []Condition `cbor:"11,keyasint,omitempty"`
	Runs          []RunStatus `cbor:"12,keyasint,omitempty"`
	OS            string      `cbor:"13,keyasint,omitempty"`
	Arch          string      `cbor:"14,keyasint,omitempty"`
	Kernel        string      `cbor:"15,keyasint,omitempty"`
	HolonVersion  string      `cbor:"16,keyasint,omitempty"`
	Profile       string      `cbor:"25,keyasint,omitempty"` // names the figures of its failure detection
	Wall          int64       `cbor:"26,keyasint,omitempty"` // its wall clock when it sent this, in milliseconds since 1970; 0: it does not know
	// Copies are what it keeps for Snapshots: at most SnapshotsMax, by UID.
	Copies []SnapshotCopy `cbor:"27,keyasint,omitempty"`
	// Level is what it understands of workloads, see Level; 0: FirstLevel.
	Level int `cbor:"28,keyasint,omitempty"`
	// Lacks are the volumes, by name, that claims say are on the node, and are not.
	Lacks []string `cbor:"29,keyasint,omitempty"`
	// Scaled are the HorizontalPodAutoscalers that it acts for, by UID.
	Scaled []Scaled `cbor:"30,keyasint,omitempty"`
	// Unheard are the nodes in its reach from which nothing arrives through the tunnel of the pod network.
	Unheard []string `cbor:"31,keyasint,omitempty"`
	// Troubles are what is wrong there and other nodes cannot see: at most TroublesMax.
	Troubles []Trouble `cbor:"40,keyasint,omitempty" json:",omitempty"`
	// Devices are what it can give to pods: at most DevicesMax.
	Devices []Device `cbor:"43,keyasint,omitempty" json:",omitempty"`
	// Enforcement is whether it can enforce NetworkPolicies.
	Enforcement Enforcement `cbor:"32,keyasint,omitzero"`
	// Range is that of Services that the node was started with; empty: ServiceRange.
	Range string `cbor:"33,keyasint,omitempty"`
	// Floating is zero for a node that cannot hold floating addresses.
	Floating Floating `cbor:"34,keyasint,omitzero"`
	// Balancing is zero for a node that does not answer for LoadBalancer Services.
	Balancing Balancing `cbor:"35,keyasint,omitzero" json:",omitzero"`
	// Votes identifies the newest set of voters that the node knows.
	Votes Votes `cbor:"44,keyasint,omitzero" json:",omitzero"`
	// Witness says that it runs no pods, and is a member in order to vote.
	Witness bool `cbor:"45,keyasint,omitempty" json:",omitempty"`
	// Disks are its images of replicated volumes.
	Disks Disks `cbor:"46,keyasint,omitzero" json:",omitzero"`
	// Replica is the ID under which the node writes records, so that its writes can
	// be told by its name.
	Replica crdt.ReplicaID `cbor:"24,keyasint,omitzero"`
}

// Condition is one fact about a node, with Kubernetes' meaning.
type Condition struct {
	Type    string `cbor:"1,keyasint"`
	True    bool   `cbor:"2,keyasint,omitempty"`
	Reason  string `cbor:"3,keyasint,omitempty"`
	Since   string `cbor:"5,keyasint,omitempty"` // RFC 3339, display only: when it became so, or was found so
	Message string `cbor:"4,keyasint,omitempty"`
}

// Sick reports whether a node says that its disk, its runtime or its network for Services does not work. s may be nil.
func (s *NodeStatus) Sick() bool {
	return s != nil && slices.ContainsFunc(s.Conditions, func(c Condition) bool {
		return c.Reason == DiskFailure || c.Reason == RuntimeUnavailable || c.True && c.Type == string(corev1.NodeNetworkUnavailable)
	})
}

// Disowns reports whether a node says that it may be unable to remove the pods of a replicated volume that it has lost. s may be nil.
func (s *NodeStatus) Disowns(volume string) bool {
	image := s.Image(volume)
	return s.Sick() || image != nil && (image.Failed || image.Tried)
}

// Cloned is the condition of a node of which two machines have the identity.
const Cloned = "Cloned"

// RunStatus is one run as the node that executes it sees it.
type RunStatus struct {
	Slot     SlotID `cbor:"1,keyasint"`
	Run      RunID  `cbor:"2,keyasint"`
	Revision string `cbor:"3,keyasint"`
	Phase    Phase  `cbor:"4,keyasint"`
	Ready    bool   `cbor:"5,keyasint,omitempty"`
	// Warming says that it is ready, but not yet for as long as its workload wants before
	// it counts as available.
	Warming bool `cbor:"20,keyasint,omitempty"`
	// Refused is the typed reason for which the node does not admit the run, in
	// kubelet's spelling: OutOfcpu, OutOfmemory, OutOfpods; or PortTaken, NoAddress, NoDiskSpace, DeviceMissing and the like.
	Refused    string            `cbor:"6,keyasint,omitempty"`
	Message    string            `cbor:"7,keyasint,omitempty"`
	IP         string            `cbor:"8,keyasint,omitempty"`
	Containers []ContainerStatus `cbor:"9,keyasint,omitempty"`
	// Init are the init containers, and Initializing says that they hold up the others.
	Init         []ContainerStatus `cbor:"14,keyasint,omitempty"`
	Initializing bool              `cbor:"15,keyasint,omitempty"`
	Created      string            `cbor:"21,keyasint,omitempty"` // RFC 3339, display only
	Started      string            `cbor:"10,keyasint,omitempty"` // RFC 3339, display only
	Stopping     bool              `cbor:"11,keyasint,omitempty"`
	Namespace    string            `cbor:"12,keyasint,omitempty"` // of the Pod object
	Name         string            `cbor:"13,keyasint,omitempty"` // of the Pod object
	// Fence is the fencing number of the lease that it runs under; 0: it has none.
	Fence uint64 `cbor:"22,keyasint,omitempty" json:",omitempty"`
	// Since is when Ready last changed (RFC 3339, display only); empty if the pod has never been ready.
	Since string `cbor:"23,keyasint,omitempty" json:",omitempty"`
	// Generation is that of the spec which the node has seen; 0 stands for the first.
	Generation int64             `cbor:"24,keyasint,omitempty" json:",omitempty"`
	Ephemeral  []ContainerStatus `cbor:"25,keyasint,omitempty" json:",omitempty"`
	// Resize is why its containers do not have the size of their spec, such as ResizeDeferred.
	Resize string `cbor:"26,keyasint,omitempty" json:",omitempty"`
}

// Phase is where a pod is in its life, with Kubernetes' words.
type Phase string

// The phases of a run.
const (
	Pending   Phase = "Pending"
	Running   Phase = "Running"
	Succeeded Phase = "Succeeded"
	Failed    Phase = "Failed"
)

// ContainerStatus is one container of a run.
type ContainerStatus struct {
	Name     string `cbor:"1,keyasint"`
	ID       string `cbor:"2,keyasint,omitempty"`
	Image    string `cbor:"3,keyasint,omitempty"`
	State    string `cbor:"4,keyasint"` // waiting, running, terminated
	Ready    bool   `cbor:"5,keyasint,omitempty"`
	Restarts int    `cbor:"6,keyasint,omitempty"`
	Reason   string `cbor:"7,keyasint,omitempty"`
	Message  string `cbor:"8,keyasint,omitempty"`
	ExitCode int    `cbor:"9,keyasint,omitempty"`
	Starting bool   `cbor:"12,keyasint,omitempty"` // it runs, and its startup probe has not passed
	// Last is how it ended before: while it waits to be started again, the newest attempt,
	// else the one before that. Zero: it has not.
	Last     Termination `cbor:"13,keyasint,omitzero"`
	Started  string      `cbor:"10,keyasint,omitempty"` // RFC 3339, display only
	Finished string      `cbor:"11,keyasint,omitempty"` // RFC 3339, display only
	Size     Size        `cbor:"14,keyasint,omitzero" json:",omitzero"`
	// Spared is how many of its attempts had ended before the node's daemon started. A reboot may have ended them, so they are no crashes.
	Spared int `cbor:"15,keyasint,omitempty" json:",omitempty"`
}

// Termination is how one attempt of a container ended.
type Termination struct {
	ExitCode int    `cbor:"1,keyasint,omitempty"`
	Reason   string `cbor:"2,keyasint"` // Completed, Error, OOMKilled
	Message  string `cbor:"3,keyasint,omitempty"`
	Started  string `cbor:"4,keyasint,omitempty"` // RFC 3339, display only
	Finished string `cbor:"5,keyasint,omitempty"` // RFC 3339, display only
	ID       string `cbor:"6,keyasint,omitempty"`
}

// Ended is how the newest attempt of a container ended that is terminated.
func (s *ContainerStatus) Ended() Termination {
	return Termination{s.ExitCode, s.Reason, s.Message, s.Started, s.Finished, s.ID}
}

// Equal reports whether two statuses of a run say the same.
func (r *RunStatus) Equal(o *RunStatus) bool {
	return r.Slot == o.Slot && r.Run == o.Run && r.Revision == o.Revision && r.Phase == o.Phase && r.Ready == o.Ready &&
		r.Refused == o.Refused && r.Message == o.Message && r.IP == o.IP && r.Started == o.Started && r.Stopping == o.Stopping &&
		r.Namespace == o.Namespace && r.Name == o.Name && r.Warming == o.Warming && r.Created == o.Created && slices.Equal(r.Containers, o.Containers) &&
		slices.Equal(r.Init, o.Init) && r.Initializing == o.Initializing && r.Fence == o.Fence &&
		r.Since == o.Since && r.Generation == o.Generation && slices.Equal(r.Ephemeral, o.Ephemeral) && r.Resize == o.Resize
}

// ServiceRange is the one that the node was started with.
func (s *NodeStatus) ServiceRange() netip.Prefix {
	if within, err := netip.ParsePrefix(s.Range); err == nil && within.Addr().Is4() && within.Bits() <= RangeBitsMax {
		return within
	}
	return ServiceRange
}

// Newer reports whether s replaces o.
func (s *NodeStatus) Newer(o *NodeStatus) bool {
	return o == nil || s.Epoch > o.Epoch || s.Epoch == o.Epoch && s.Seq > o.Seq
}

// Find returns the status of a run, or nil.
func (s *NodeStatus) Find(run RunID) *RunStatus {
	if s == nil {
		return nil
	}
	for i := range s.Runs {
		if s.Runs[i].Run == run {
			return &s.Runs[i]
		}
	}
	return nil
}

// DiffRuns lists the runs that only one of two statuses has, either of which may be nil. A run that has changed is in both lists,
// and so may others be unless the statuses are sorted by run.
func DiffRuns(before, after *NodeStatus) (gone, come []*RunStatus) {
	var was, is []RunStatus
	if before != nil {
		was = before.Runs
	}
	if after != nil {
		is = after.Runs
	}
	for len(was)+len(is) > 0 {
		switch {
		case len(was) > 0 && len(is) > 0 && was[0].Equal(&is[0]):
			was, is = was[1:], is[1:]
		case len(is) == 0 || len(was) > 0 && was[0].Run <= is[0].Run:
			gone, was = append(gone, &was[0]), was[1:]
		default:
			come, is = append(come, &is[0]), is[1:]
		}
	}
	return gone, come
}

// RunsMax bounds the runs that one node may report.
const RunsMax = 1024

// LacksMax bounds the volumes that a node reports as missing.
const LacksMax = 256

// ScaledMax bounds the autoscalers of which a node reports what has become.
const ScaledMax = 256

var statusDecoding, _ = cbor.DecOptions{MaxArrayElements: 4 * RunsMax, MaxNestedLevels: 8}.DecMode()

// Encode gives the wire form (CBOR, RFC 8949).
func (s *NodeStatus) Encode() []byte {
	text, err := cbor.Marshal(s)
	if err != nil {
		panic(fmt.Sprintf("state: a node status does not encode: %v", err)) // plain data
	}
	return text
}

// DecodeStatus is the inverse of Encode, bounded. It fails on what no node says
// of itself: no name, more than RunsMax runs or SnapshotsMax copies, less than nothing to give.
func DecodeStatus(data []byte) (*NodeStatus, error) {
	var s NodeStatus
	if err := statusDecoding.Unmarshal(data, &s); err != nil {
		return nil, fmt.Errorf("node status: %w", err)
	}
	return s.checked()
}

func (s *NodeStatus) checked() (*NodeStatus, error) {
	if s.Node == "" || len(s.Runs) > RunsMax || len(s.Copies) > SnapshotsMax || len(s.Lacks) > LacksMax || len(s.Scaled) > ScaledMax {
		return nil, fmt.Errorf("node status of %q with %d runs, at most %d, %d copies, at most %d, %d missing volumes, at most %d, and %d autoscalers, at most %d", s.Node, len(s.Runs), RunsMax, len(s.Copies), SnapshotsMax, len(s.Lacks), LacksMax, len(s.Scaled), ScaledMax)
	}
	if len(s.Troubles) > TroublesMax {
		return nil, fmt.Errorf("node status of %q with %d troubles, at most %d", s.Node, len(s.Troubles), TroublesMax)
	}
	if !s.Floating.bounded() {
		return nil, fmt.Errorf("node status of %q with more than %d subnets or %d floating addresses", s.Node, LinksMax, FloatsMax)
	}
	if !s.Balancing.bounded() {
		return nil, fmt.Errorf("node status of %q with more than 2 ports for Ingresses or %d withheld Services", s.Node, WithheldMax)
	}
	if !s.Disks.bounded() {
		return nil, fmt.Errorf("node status of %q with more than %d images of volumes, or more than %d copies of one", s.Node, ImagesMax, imageCopiesMax)
	}
	if !devicesBounded(s.Devices) {
		return nil, fmt.Errorf("node status of %q with more than %d devices, or one with no name, over %d names or over %d seats", s.Node, DevicesMax, DeviceNamesMax, RunsMax)
	}
	if a := s.Allocatable; a.CPU < 0 || a.Memory < 0 || a.Pods < 0 {
		return nil, fmt.Errorf("node status of %q: allocatable %+v is negative", s.Node, a)
	}
	return s, nil
}

// StatusReader decodes the statuses of one node in turn. Each lists all of its runs, so the reader decodes only those whose bytes differ
// from the last time. The statuses share memory and must not be changed.
type StatusReader struct {
	encoded []cbor.RawMessage
	runs    []RunStatus
}

// smallStatus is the size in bytes below which comparing saves nothing.
const smallStatus = 2048

// Read returns what DecodeStatus would.
func (r *StatusReader) Read(data []byte) (*NodeStatus, error) {
	if len(data) < smallStatus {
		*r = StatusReader{}
		return DecodeStatus(data)
	}
	var s struct {
		NodeStatus
		Encoded []cbor.RawMessage `cbor:"12,keyasint"` // hides Runs
	}
	if err := statusDecoding.Unmarshal(data, &s); err != nil {
		return nil, fmt.Errorf("node status: %w", err)
	}
	if s.Encoded != nil {
		s.Runs = make([]RunStatus, len(s.Encoded))
	}
	next := 0
	for i, text := range s.Encoded {
		if next < len(r.runs) && bytes.Equal(text, r.encoded[next]) {
			s.Runs[i] = r.runs[next]
		} else if err := statusDecoding.Unmarshal(text, &s.Runs[i]); err != nil {
			return nil, fmt.Errorf("node status: %w", err)
		}
		for next < len(r.runs) && r.runs[next].Run <= s.Runs[i].Run {
			next++
		}
	}
	r.encoded, r.runs = s.Encoded, s.Runs
	return s.checked()
}

// pressureTaints are how a condition keeps new pods away, as in Kubernetes.
// Only the scheduler checks them. If admission did too, a reboot under pressure would drive every pod away.
var pressureTaints = map[string]string{
	string(corev1.NodeMemoryPressure): corev1.TaintNodeMemoryPressure, string(corev1.NodeDiskPressure): corev1.TaintNodeDiskPressure,
	string(corev1.NodeNetworkUnavailable): corev1.TaintNodeNetworkUnavailable,
}

// Taints are those that a node has by its own word, besides what users wrote.
func (s *NodeStatus) Taints() (taints []corev1.Taint) {
	if s == nil {
		return nil
	}
	for _, c := range s.Conditions {
		if key := pressureTaints[c.Type]; key != "" && c.True {
			taints = append(taints, corev1.Taint{Key: key, Effect: corev1.TaintEffectNoSchedule})
		}
	}
	return taints
}
