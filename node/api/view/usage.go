package view

import "time"

// UsageQuery selects from what the nodes have recorded. The zero value asks what all nodes and workloads use now.
type UsageQuery struct {
	Nodes    bool   `json:"nodes,omitempty"`    // the history of nodes instead
	Node     string `json:"node,omitempty"`     // ask only this one
	Workload string `json:"workload,omitempty"` // the history of this workload instead; see Ref.Key
}

// Usage is what is really used, as opposed to requested. It lacks the share of the nodes in Missing.
type Usage struct {
	Node      string          `json:"answeredBy"`
	Time      time.Time       `json:"time"`
	Nodes     []NodeUsage     `json:"nodes"`
	Workloads []WorkloadUsage `json:"workloads"`
	Missing   []string        `json:"missing,omitempty"`
}

// Used is an amount of each resource.
type Used struct {
	CPU    float64 `json:"cpuMillis"`
	Memory int64   `json:"memoryBytes"`
	Disk   int64   `json:"diskBytes,omitempty"` // of nodes only
}

// NodeUsage is what all programs of a machine use. Its disk is the fullest of those that holon writes to.
type NodeUsage struct {
	Name string `json:"name"`
	Used
	CPUTotal    int64        `json:"cpuTotalMillis"`
	MemoryTotal int64        `json:"memoryTotalBytes"`
	DiskTotal   int64        `json:"diskTotalBytes"`
	Points      []UsagePoint `json:"points,omitempty"`
}

// WorkloadUsage is the sum over the pods of a workload. Those of a CronJob's Jobs count as the CronJob's.
type WorkloadUsage struct {
	Key string `json:"key"` // see Ref.Key
	Used
	Points []UsagePoint `json:"points,omitempty"`
}

// UsagePoint has the mean CPU and the highest samples of a span that begins at Time. Spans without samples have no point.
type UsagePoint struct {
	Time    time.Time `json:"time"`
	Seconds int64     `json:"seconds"`
	Used
}
