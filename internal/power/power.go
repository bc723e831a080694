// Package power computes the one way to stop a workload and to start it again. The write that stops a workload also notes how many
// replicas it had and why it was stopped, so that any command or node can start it.
package power

import (
	"fmt"
	"slices"
	"strconv"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

const (
	// stoppedKey is the annotation with the replicas that a workload had, or else "true". It is also the label that a stopped
	// DaemonSet asks of nodes, and that none has.
	stoppedKey = "apps.holon.dev/stopped"
	// serviceStoppedKey takes its place on the services of a Compose project, where the commands of 0.4.0 look for it.
	serviceStoppedKey = "compose.holon.dev/stopped"
	reasonKey         = "apps.holon.dev/stopped-for"
	projectLabel      = "compose.holon.dev/project"
)

// Reason says why a workload is stopped.
type Reason string

// Only a person's stop is meant to last.
const (
	ByPerson    Reason = ""
	ForRestart  Reason = "restart"
	ForMove     Reason = "move"
	ForRollback Reason = "rollback"
)

type fields = map[string]any

// A Change is what becomes of one workload.
type Change struct {
	Patch   map[string]any // a merge patch; nil: the workload stays as it is
	Warning string         // follows the workload's name
}

// IsStopped reports whether a workload wants no pods, whoever has seen to that.
func IsStopped(o *unstructured.Unstructured) (stopped bool) {
	switch o.GetKind() {
	case "Pod":
	case "CronJob", "Job":
		stopped, _, _ = unstructured.NestedBool(o.Object, "spec", "suspend")
	case "DaemonSet":
		_, stopped, _ = unstructured.NestedString(o.Object, "spec", "template", "spec", "nodeSelector", stoppedKey)
	default:
		stopped = Replicas(o) == 0
	}
	return stopped
}

// StoppedFor says which command has stopped a workload for a moment. It is ByPerson also for one that runs.
func StoppedFor(o *unstructured.Unstructured) Reason {
	why, _, _ := unstructured.NestedString(o.Object, "metadata", "annotations", reasonKey)
	if !slices.Contains([]Reason{ForRestart, ForMove, ForRollback}, Reason(why)) || !IsStopped(o) {
		return ByPerson
	}
	return Reason(why)
}

// Replicas is spec.replicas, or its default.
func Replicas(o *unstructured.Unstructured) int64 {
	if replicas, set, _ := unstructured.NestedInt64(o.Object, "spec", "replicas"); set {
		return replicas
	}
	return 1
}

// Stop leaves alone what a person has stopped, so that it is not started with the rest. What a command has left stopped gets the new reason.
// An autoscaler needs no change: it does nothing while its workload has no replicas.
func Stop(o *unstructured.Unstructured, why Reason) (c Change) {
	notes := fields{reasonKey: nil}
	if why != ByPerson {
		notes[reasonKey] = string(why)
	}
	if active, _, _ := unstructured.NestedSlice(o.Object, "status", "active"); len(active) > 0 {
		c.Warning = "has a run that goes on until it ends"
	}
	switch kind := o.GetKind(); {
	case hasEnded(o):
	case kind == "Pod":
		c.Warning = "goes on running, because nothing could start it again"
	case StoppedFor(o) != ByPerson:
		c.Patch = patchOf(notes, fields{})
	case IsStopped(o):
	case kind == "CronJob" || kind == "Job":
		notes[markOf(o)] = "true"
		c.Patch = patchOf(notes, fields{"suspend": true})
	case kind == "DaemonSet":
		notes[markOf(o)] = "true"
		c.Patch = patchOf(notes, askingFor("true"))
	default:
		notes[markOf(o)] = strconv.FormatInt(Replicas(o), 10)
		c.Patch = patchOf(notes, fields{"replicas": 0})
	}
	if owner := metav1.GetControllerOf(o); owner != nil && c.Patch != nil && owner.Kind != "CronJob" {
		c.Warning = fmt.Sprintf("belongs to %s %s, whose controller may start it again", owner.Kind, owner.Name)
	}
	return c
}

// Start undoes Stop, and nothing else.
func Start(o *unstructured.Unstructured) (c Change, err error) {
	mark, marked := o.GetAnnotations()[markOf(o)]
	switch kind := o.GetKind(); {
	case !IsStopped(o) || kind == "DaemonSet": // if somebody has scaled it since, that stands
		return Forget(o), nil
	case kind == "CronJob" || kind == "Job":
		if marked || markOf(o) == serviceStoppedKey { // 0.4.0 left no mark on the Job of a service
			c.Patch = patchOf(unmarked(o), fields{"suspend": false})
		}
	case !marked:
		c.Warning = "stays at 0 replicas, which 'holon apps stop' has not set; 'holon scale' changes that"
	default:
		replicas, err := strconv.ParseUint(mark, 10, 31)
		if err != nil {
			return c, fmt.Errorf("has %q and no number of replicas in its annotation %s; start it with 'holon scale'", mark, markOf(o))
		}
		c.Patch = StartWith(o, int64(replicas)).Patch
	}
	return c, nil
}

// StartWith is Start for a workload whose replicas are known from elsewhere.
func StartWith(o *unstructured.Unstructured, replicas int64) Change {
	return Change{Patch: patchOf(unmarked(o), fields{"replicas": replicas})}
}

// Forget removes what Stop has left on a workload that has got its replicas in another way.
func Forget(o *unstructured.Unstructured) Change {
	switch _, marked := o.GetAnnotations()[markOf(o)]; {
	case !marked:
		return Change{}
	case o.GetKind() == "DaemonSet":
		return Change{Patch: patchOf(unmarked(o), askingFor(nil))}
	}
	return Change{Patch: patchOf(unmarked(o), fields{})}
}

func markOf(o *unstructured.Unstructured) string {
	if o.GetLabels()[projectLabel] != "" {
		return serviceStoppedKey
	}
	return stoppedKey
}

func unmarked(o *unstructured.Unstructured) fields { return fields{markOf(o): nil, reasonKey: nil} }

func patchOf(annotations, spec fields) fields {
	return fields{"metadata": fields{"annotations": annotations}, "spec": spec}
}

func askingFor(label any) fields {
	return fields{"template": fields{"spec": fields{"nodeSelector": fields{stoppedKey: label}}}}
}

// hasEnded is for Pods and Jobs.
func hasEnded(o *unstructured.Unstructured) bool {
	phase, _, _ := unstructured.NestedString(o.Object, "status", "phase")
	conditions, _, _ := unstructured.NestedSlice(o.Object, "status", "conditions")
	return phase == "Succeeded" || phase == "Failed" || slices.ContainsFunc(conditions, func(item any) bool {
		c, _ := item.(fields)
		return (c["type"] == "Complete" || c["type"] == "Failed") && c["status"] == "True"
	})
}
