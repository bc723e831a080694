package problems

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/internal/shell/object"
)

// How long a start may take before it is a problem.
const (
	placePatience  = 30 * time.Second // until its node has reported the pod
	createPatience = 15 * time.Minute // for images and init containers
	readyPatience  = 5 * time.Minute  // from the start of a container until it is ready
)

// A container that was restarted crashesMin times, and did not last for steadyAfter the last time, is crashing until it has run
// twice as long as then, and at least for calmMin. Otherwise a crash loop would end with each new try.
const (
	crashesMin  = 2
	steadyAfter = 10 * time.Minute
	calmMin     = 30 * time.Second
)

// podState is how a pod fares, ordered by how much that says about its slot.
type podState uint8

const (
	over     podState = iota // it has succeeded, or is on its way out
	lost                     // its node is out of reach
	starting                 // or not ready any more
	failing
	ready
)

// pod is what the sources need of one.
type pod struct {
	workload  state.Key
	slot      state.SlotIndex
	node      string
	run       state.RunID
	state     podState
	leased    bool  // it is a bare Pod that runs at most once, and has not ended
	flaw      *flaw // nil for a pod that is ready, over or lost
	restarted []restarted
}

// flaw is what is wrong with a pod, or will be if it lasts.
type flaw struct {
	reason     string // of the problem
	cause      string
	container  string
	since      time.Time     // zero: not known
	due        time.Time     // when a starting pod has failed; zero: never
	patience   time.Duration // instead of due: how long this node may see it so
	slowly     string        // what a pod does that may take long
	finishing  bool          // some containers have ended, and the others are ready
	unreported bool          // no node has told of its containers
}

// restarted is a container that is crashing, unless it was reboots that ended it.
type restarted struct {
	flaw
	ends int       // of its attempts
	calm time.Time // when it has run for long enough; zero: it does not run
}

// The reasons of the problems of workloads.
const (
	crashing     = "Crashing"
	imageMissing = "ImageMissing"
	cannotStart  = "CannotStart"
	unplaced     = "Unschedulable"
	notReady     = "NotReady"
	podFailed    = "PodFailed"
	noPod        = "NoPod"
	waitsForNode = "WaitsForNode"
	awaitsLease  = state.AwaitsLease

	waitsForVolume = "WaitsForVolume"
)

func (in *Input) pods() []item[pod] { return in.finder.pods.of(in.Cache, state.Pods, podOf) }

func podOf(o cache.Object) pod {
	ref, value := object.PodRef(o), o.Value()
	p := pod{workload: ref.Workload, slot: ref.Slot.Index, node: ref.Node, run: ref.Run}
	status, _ := value["status"].(map[string]any)
	p.leased = ref.Workload.Resource() == state.Pods && kinds.LeaseTerm(value) > 0 &&
		status["phase"] != string(corev1.PodSucceeded) && status["phase"] != string(corev1.PodFailed)
	switch {
	case status["phase"] == string(corev1.PodSucceeded):
	case status["reason"] == "NodeUnreachable" && status["phase"] != string(corev1.PodFailed):
		p.state = lost
	case cache.MetaString(value, "deletionTimestamp") != "":
	case untroubled(status):
		p.state = ready
	default:
		var typed corev1.Pod
		if kinds.IntoGo(map[string]any{"status": status}, &typed) == nil {
			p.state, p.flaw = judge(&typed.Status, timeOf(cache.MetaString(value, "creationTimestamp")))
			p.restarted = restartedOf(&typed.Status)
		}
	}
	return p
}

// untroubled recognizes nearly all pods without decoding them.
func untroubled(status map[string]any) bool {
	return slices.ContainsFunc(object.List(status["conditions"]), func(c map[string]any) bool { return c["type"] == "Ready" && c["status"] == "True" }) &&
		!slices.ContainsFunc(object.List(status["containerStatuses"]), func(c map[string]any) bool {
			restarts, _ := c["restartCount"].(int64)
			return restarts >= crashesMin
		})
}

func judge(s *corev1.PodStatus, created time.Time) (podState, *flaw) {
	isReady := false
	for _, c := range s.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			return starting, &flaw{reason: unplaced, cause: sentence(quote(c.Message)), unreported: true}
		}
		isReady = isReady || c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	}
	containers := slices.Concat(s.InitContainerStatuses, s.ContainerStatuses)
	if s.Phase == corev1.PodFailed {
		return failing, failure(s, containers)
	}
	for i := range containers {
		if w := containers[i].State.Waiting; w != nil && w.Reason == state.AwaitsLease {
			return starting, &flaw{reason: awaitsLease, cause: sentence(quote(strings.TrimSuffix("its pod waits for a lease: "+w.Message, ": ")))}
		} else if w != nil && w.Reason == state.AwaitsMount {
			return starting, &flaw{reason: waitsForVolume, cause: sentence(quote(w.Message))}
		}
	}
	for i := range containers {
		if f := stuck(&containers[i], created); f != nil {
			return failing, f
		}
	}
	if s.Reason != "" {
		return failing, &flaw{reason: cannotStart, cause: sentence(quote(s.Reason + ": " + s.Message))}
	}
	if isReady {
		return ready, nil
	}
	return starting, cmp.Or(stopped(s, containers), slow(s, containers, created))
}

func restartedOf(s *corev1.PodStatus) (list []restarted) {
	if s.Phase == corev1.PodFailed {
		return nil
	}
	for _, c := range slices.Concat(s.InitContainerStatuses, s.ContainerStatuses) {
		last, r := c.LastTerminationState.Terminated, restarted{ends: int(c.RestartCount)}
		switch {
		case c.State.Terminated != nil && c.State.Terminated.ExitCode != 0:
			last, r.ends = c.State.Terminated, r.ends+1
		case c.State.Running != nil && last != nil && last.FinishedAt.Sub(last.StartedAt.Time) < steadyAfter:
			r.calm = c.State.Running.StartedAt.Add(max(2*last.FinishedAt.Sub(last.StartedAt.Time), calmMin))
		default:
			continue
		}
		if r.flaw = (flaw{reason: crashing, cause: crash(c.Name, last), container: c.Name}); r.ends >= crashesMin {
			list = append(list, r)
		}
	}
	return list
}

// stopped is the flaw of a pod with a container that has ended and cannot be started again, as after a reboot. The container
// shows only its end then, and the reason is in the pod's condition.
func stopped(s *corev1.PodStatus, containers []corev1.ContainerStatus) *flaw {
	at := slices.IndexFunc(s.Conditions, func(c corev1.PodCondition) bool { return c.Type == corev1.PodReady })
	if at < 0 || !slices.ContainsFunc(containers, func(c corev1.ContainerStatus) bool { return c.State.Terminated != nil && !c.Ready }) {
		return nil
	}
	switch why := s.Conditions[at].Message; {
	case awaitedVolume.MatchString(why):
		return &flaw{reason: waitsForVolume, cause: sentence(quote(why))}
	case why != "" && !strings.HasPrefix(why, "containers with unready status"):
		return &flaw{reason: cannotStart, cause: "It cannot be started again: " + sentence(quote(why)), patience: readyPatience}
	case slices.ContainsFunc(containers, func(c corev1.ContainerStatus) bool { return c.State.Running != nil }):
		return nil
	}
	return &flaw{reason: cannotStart, cause: "Its containers have ended, and its node has not started them again.", patience: readyPatience}
}

// stuck is what keeps a container from running, unless that passes by itself.
func stuck(c *corev1.ContainerStatus, created time.Time) *flaw {
	w := c.State.Waiting
	if w == nil {
		return nil
	}
	switch w.Reason {
	case "", "ContainerCreating", "PodInitializing", "Pulling", state.Restoring:
		return nil
	case "CrashLoopBackOff":
		return &flaw{reason: crashing, cause: crash(c.Name, cmp.Or(c.LastTerminationState.Terminated, &corev1.ContainerStateTerminated{})), container: c.Name}
	case "ErrImagePull", "ImagePullBackOff", "ErrImageNeverPull", "InvalidImageName":
		return &flaw{reason: imageMissing, cause: sentence(quote("the image " + c.Image + " is not to be had: " + cmp.Or(w.Message, w.Reason))), since: created}
	}
	return &flaw{reason: cannotStart, cause: sentence(quote(strings.TrimSuffix(w.Reason+": "+w.Message, ": "))), since: created}
}

// slow says until when a pod that has not failed may take to get ready.
func slow(s *corev1.PodStatus, containers []corev1.ContainerStatus, created time.Time) *flaw {
	if len(containers) == 0 {
		return &flaw{reason: cannotStart, cause: "Its node has not started it.", unreported: true}
	}
	for i := range containers {
		c, init := &containers[i], i < len(s.InitContainerStatuses)
		switch w, r := c.State.Waiting, c.State.Running; {
		case c.Ready:
		case w != nil && w.Reason == state.Restoring:
			return &flaw{slowly: "Its volume is still being restored."}
		case w != nil && w.Reason == "ContainerCreating" && w.Message != "": // such as a path that the host does not have
			return &flaw{reason: cannotStart, cause: sentence(quote(w.Message)), since: created, due: created.Add(placePatience)}
		case w != nil:
			return &flaw{reason: cannotStart, cause: "Container " + c.Name + " is still waiting: " + w.Reason + ".", since: created, due: created.Add(createPatience)}
		case r != nil && init && (c.Started == nil || !*c.Started):
			return &flaw{reason: notReady, cause: "Init container " + c.Name + " has not finished.", container: c.Name, since: r.StartedAt.Time, due: r.StartedAt.Add(createPatience)}
		case r != nil && c.Started != nil && !*c.Started:
			return &flaw{slowly: "Container " + c.Name + " has not passed its startup probe or its postStart hook."}
		case r != nil:
			return &flaw{reason: notReady, cause: "Container " + c.Name + " runs, but fails its readiness probe or health check.", container: c.Name, due: r.StartedAt.Add(readyPatience)}
		}
	}
	return &flaw{finishing: true}
}

// failure says why a pod has ended badly.
func failure(s *corev1.PodStatus, containers []corev1.ContainerStatus) *flaw {
	f := &flaw{reason: podFailed}
	for i := range containers {
		if t := containers[i].State.Terminated; t != nil && t.ExitCode != 0 && f.container == "" {
			f.container, f.since = containers[i].Name, t.FinishedAt.Time
			f.cause = fmt.Sprintf("Container %s ended with exit code %d.", f.container, t.ExitCode)
			if t.Reason == "OOMKilled" {
				f.cause = "Container " + f.container + " ran out of memory."
			}
		}
	}
	if s.Reason == state.Evicted {
		f.cause = sentence(quote("it was evicted: " + s.Message))
	}
	return f
}

// crash leaves out the number of restarts, so that the problem does not change with each. It also leaves out the termination
// message, which may be a piece of the log.
func crash(container string, t *corev1.ContainerStateTerminated) string {
	if t.Reason == "OOMKilled" {
		return "Container " + container + " keeps running out of memory."
	}
	return fmt.Sprintf("Container %s keeps ending with exit code %d.", container, t.ExitCode)
}
