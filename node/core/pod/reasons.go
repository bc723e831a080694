package pod

import (
	"time"

	"holon/runtime"
)

// How long a failed order waits before it is tried again.
const (
	retryFirst = 500 * time.Millisecond
	RetryMax   = 30 * time.Second
)

// ConfigError is the reason of a pod that cannot be made from what is stored.
const ConfigError = "CreateContainerConfigError"

// RetryAfter is how long an order waits that has failed so many times in a row. An image
// is looked for on this and other nodes as often as anything: how often a registry is asked
// is the shell's business.
func RetryAfter(kind runtime.Kind, failed int) time.Duration {
	if !kind.Retry() {
		return RetryMax
	}
	return min(retryFirst<<min(failed-1, 10), RetryMax)
}

// waitingReason gives Kubernetes' word for an order that has failed so many times.
func waitingReason(kind string, failed int) string {
	switch runtime.Kind(kind) {
	case runtime.ImageMissing:
		if failed > 1 {
			return "ImagePullBackOff"
		}
		return "ErrImagePull"
	case runtime.BadMount:
		return "ContainerCreating" // an Event says why
	case runtime.BadConfig:
		return ConfigError
	case runtime.BadCommand:
		return "RunContainerError"
	case runtime.BadSpec, runtime.Unavailable, runtime.Failed, runtime.NameTaken, runtime.NoAddress, runtime.OutOfMemory:
		return "CreateContainerError"
	}
	return kind
}

// FailureEvent is the reason of the Event that tells of it: Kubernetes' where it has one.
func FailureEvent(kind runtime.Kind, failed int) string {
	switch kind {
	case runtime.ImageMissing:
		if failed > 1 {
			return "BackOff"
		}
		return "Failed"
	case runtime.ImageNeverPull, runtime.BadImageName:
		return string(kind)
	case runtime.CannotMount:
		return "FailedMount"
	case runtime.BadConfig, runtime.BadCommand, runtime.Failed:
		return "Failed"
	}
	return "Failed" + string(kind)
}
