package holonv1

import (
	"time"

	"holon/crdt/state"
)

// ReceiverTest names a stored Receiver, or else describes one with the data of its Secret.
type ReceiverTest struct {
	Name   string             `json:"name,omitempty"`
	Spec   state.ReceiverSpec `json:"spec,omitzero"`
	Secret map[string][]byte  `json:"secret,omitempty"`
}

// ReceiverTested says which node sent a test. If that is not the one that was asked, Failure says why.
type ReceiverTested struct {
	Node    string `json:"node"`
	Failure string `json:"failure,omitempty"`
}

// UsageQuery says what is to be measured: all nodes that can be asked, or one; with
// what runs there or without.
type UsageQuery struct {
	Node string // empty: all
	Pods bool
}

// NodeUsage is what a node has used in a window of time, by its own clocks.
type NodeUsage struct {
	Node string        `json:"node"`
	End  time.Time     `json:"end"`
	Took time.Duration `json:"took"`
	Usage
	Runs []RunUsage `json:"runs,omitempty"`
}

// RunUsage is what the containers of a run have used in the window of its node.
type RunUsage struct {
	Run        string           `json:"run"` // as the annotation of a pod has it
	Containers []ContainerUsage `json:"containers"`
}

// ContainerUsage is what one container has used.
type ContainerUsage struct {
	Name string `json:"name"`
	Usage
}

// Usage is a rate and an amount.
type Usage struct {
	CPU    int64 `json:"cpu"`    // billionths of a core
	Memory int64 `json:"memory"` // bytes of the working set
}

// The pages for Prometheus. A node is an API server and a kubelet on one port, so both have the first.
const (
	OwnMetrics      = "/metrics"
	ResourceMetrics = "/metrics/resource"
	CAdvisorMetrics = "/metrics/cadvisor"
)

// CountedRequest has the labels of apiserver_request_total. A client cannot choose their values freely.
type CountedRequest struct {
	Verb, Group, Version, Resource, Subresource string
	Code                                        int
	Lasts                                       bool
}
