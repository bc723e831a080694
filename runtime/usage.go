package runtime

// PodUsage is what the running containers of one pod use.
type PodUsage struct {
	ID         RunID
	Containers []ContainerUsage
	Links      []LinkUsage // with details, of a pod that has a network of its own
}

// ContainerUsage is what one attempt of a container uses.
type ContainerUsage struct {
	Name    string
	Attempt int
	CPU     int64       // nanoseconds that it has computed for since the attempt began
	Memory  int64       // bytes of its working set: what cannot be taken from it without harm
	Group   *GroupUsage // with details
}

// GroupUsage is what else the control group of a container counts.
type GroupUsage struct {
	Path                      string
	Memory, RSS, Cache        int64 // bytes: all that is charged to it, and the anonymous and the file pages among that
	OOMKills                  int64
	Periods, ThrottledPeriods int64 // in which it ran under a CPU limit, and in which it hit that
	Throttled                 int64 // nanoseconds
}

// LinkUsage is what has passed a network interface.
type LinkUsage struct {
	Name           string
	Received, Sent Traffic
}

// Traffic counts one direction of a network interface.
type Traffic struct{ Bytes, Packets, Errors, Dropped int64 }

// Sampler is a Runtime that has a cheaper way to measure than Usage.
type Sampler interface {
	// Sample is Usage for the containers that ran at the last call of Pods. It only reads the kernel's files.
	Sample(details bool) []PodUsage
}
