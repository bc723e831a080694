// Package view is what one node believes about the cluster, in summaries that are small enough to send whole
// and then keep up to date in one stream. It also remembers the recent past: absences, stand-ins and edits.
//
// All times are by the wall clock of the node that answers.
//
// A watch per kind would send full objects, and browsers allow only six connections per address.
package view

import (
	"encoding/json"
	"time"

	"holon/crdt/state"
)

// Frame is a whole view, or in a watch what has changed since the last frame.
type Frame struct {
	Node string    `json:"answeredBy"`
	Time time.Time `json:"time"`
	// Sections has entries by section and key. An entry that is null is gone.
	Sections map[string]map[string]json.RawMessage `json:"sections"`
}

// Member is a node of the cluster.
type Member struct {
	Name      string    `json:"name"`
	State     string    `json:"state"`              // alive, suspect or unreachable
	LastHeard time.Time `json:"lastHeard,omitzero"` // absent while it answers, and if it has not since this node started
	Server    string    `json:"server,omitempty"`
	CPU       int64     `json:"cpuMillis"` // allocatable
	Memory    int64     `json:"memoryBytes"`
	Voter     bool      `json:"voter,omitempty"`
	Witness   bool      `json:"witness,omitempty"` // it runs no pods
	// NoReplicas says why it cannot serve replicated volumes.
	NoReplicas string `json:"noReplicas,omitempty"`
}

// Fence says that a pod holds the lease of its slot.
type Fence struct {
	Node  string `json:"node"`
	Fence uint64 `json:"fence,string"` // JavaScript's numbers are too short for it
}

// Ref names an object.
type Ref struct {
	Kind      string `json:"kind"`
	Resource  string `json:"resource"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
}

// Key is RESOURCE/NAMESPACE/NAME.
func (r Ref) Key() string { return r.Resource + "/" + r.Namespace + "/" + r.Name }

// StandbysMax is how many standbys of a workload are named. Every live node is one.
const StandbysMax = 4

// Workload says who schedules a workload and where its slots belong.
type Workload struct {
	Ref
	Scheduler string   `json:"scheduler"`
	Standbys  []string `json:"standbys"`
	Slots     []Slot   `json:"slots"`
}

// Slot is one replica of a workload.
type Slot struct {
	Index   state.SlotIndex `json:"index"`
	Home    string          `json:"home,omitempty"`
	StandIn string          `json:"standIn,omitempty"`
	Reasons []string        `json:"reasons,omitempty"`
	Pods    []Pod           `json:"pods,omitempty"` // only in a WhyList: a view has a section for them
}

// WhyList explains all workloads.
type WhyList struct {
	Node  string     `json:"answeredBy"`
	Items []Workload `json:"items"`
}

// Pod is one run of a slot.
type Pod struct {
	Namespace  string            `json:"namespace"`
	Name       string            `json:"name"`
	Workload   string            `json:"workload"` // see Ref.Key
	Slot       state.SlotIndex   `json:"slot"`
	Node       string            `json:"node,omitempty"`
	Phase      string            `json:"phase"`
	Ready      bool              `json:"ready"`
	Reason     string            `json:"reason,omitempty"` // why it is not ready
	Message    string            `json:"message,omitempty"`
	Restarts   int32             `json:"restarts"`
	CPU        int64             `json:"cpuMillis"` // requested
	Memory     int64             `json:"memoryBytes"`
	Containers []string          `json:"containers"`
	Labels     map[string]string `json:"labels,omitempty"`
	Started    time.Time         `json:"started,omitzero"`
	LastHeard  time.Time         `json:"lastHeard,omitzero"` // absent while its node is in reach
	HostIP     string            `json:"hostIP,omitempty"`
	HostPorts  []HostPort        `json:"hostPorts,omitempty"`
	Claims     []string          `json:"claims,omitempty"`
	LastExit   *Exit             `json:"lastExit,omitempty"`
}

// HostPort is a port that a pod has on its node.
type HostPort struct {
	Address  string `json:"address,omitempty"` // empty: all of the node's
	Port     int32  `json:"port"`
	Target   int32  `json:"target"` // the container's port
	Protocol string `json:"protocol"`
}

// Exit is how the container of a pod ended that failed last.
type Exit struct {
	Container string    `json:"container"`
	Code      int32     `json:"code"`
	Reason    string    `json:"reason,omitempty"`
	Time      time.Time `json:"time,omitzero"`
}

// Reach is whom one node reaches, by its own account.
type Reach struct {
	Node        string   `json:"node"`
	Majority    bool     `json:"majorityView"`
	Counted     int      `json:"counted"`
	Reached     int      `json:"reached"`
	Records     int      `json:"records"`
	Unreachable []string `json:"unreachable,omitempty"`
}

// ReachList has the answers of all nodes. Missing are those that are out of reach or too old to know the question.
type ReachList struct {
	Items   []Reach  `json:"items"`
	Missing []string `json:"missing,omitempty"`
}
