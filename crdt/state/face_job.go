package state

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
)

// JobCounts are what the status of a Job counts beside how attempts ended.
type JobCounts struct {
	Active, Ready int
}

// JobFace adds to a stored Job what is derived: labels, selector and status.
func JobFace(w *Workload, n JobCounts) map[string]any {
	v := withMeta(w.Key, w.ObjectUID.String(), copyObject(w.Object))
	spec := object(v, "spec")
	template := object(spec, "template")
	merge(object(object(template, "metadata"), "labels"), jobLabels(w))
	spec["selector"] = map[string]any{"matchLabels": map[string]any{JobUIDLabel: w.ObjectUID.String()}}
	j := w.Job
	status := map[string]any{"ready": int64(n.Ready), "terminating": int64(0), "uncountedTerminatedPods": map[string]any{}}
	for name, count := range map[string]int{"active": n.Active, "succeeded": j.Succeeded, "failed": j.Failed} {
		if count > 0 {
			status[name] = int64(count)
		}
	}
	if !j.Suspended || len(j.Attempts) > 0 {
		timestamp(status, "startTime", w.Created)
	}
	if j.State == JobComplete {
		timestamp(status, "completionTime", j.finished())
	}
	if j.Indexed && j.Succeeded > 0 {
		status["completedIndexes"] = spellIndexes(j.completed())
	}
	if j.Policy.PerIndex != nil {
		status["failedIndexes"] = spellIndexes(j.FailedIndexes)
	}
	if conditions := append(j.conditions(), w.standing()...); len(conditions) > 0 {
		status["conditions"] = conditions
	}
	setStatus(v, status)
	return v
}

// finished is when the last attempt ended, as its node's clock said.
func (j *Job) finished() (last string) {
	for i := range j.Attempts {
		last = max(last, j.Attempts[i].Finished)
	}
	return last
}

func (j *Job) conditions() []any {
	var list []any
	switch j.State {
	case JobComplete:
		why := cmp.Or(j.Why, batchv1.JobReasonCompletionsReached)
		list = append(list, condition("SuccessCriteriaMet", true, why, jobMessages[why]), condition("Complete", true, why, jobMessages[why]))
	case JobFailed:
		list = append(list, condition("FailureTarget", true, j.Why, jobMessages[j.Why]), condition("Failed", true, j.Why, jobMessages[j.Why]))
	default:
		if j.Suspended {
			list = append(list, condition("Suspended", true, "JobSuspended", "Job suspended"))
		}
	}
	for _, c := range list { // a Job's conditions are only shown with a time
		timestamp(c.(map[string]any), "lastTransitionTime", j.finished())
	}
	return list
}

// completed lists the slots that have succeeded, in order.
func (j *Job) completed() (indexes []SlotIndex) {
	for i := range j.Attempts {
		if j.Attempts[i].OK {
			indexes = append(indexes, j.Attempts[i].Index)
		}
	}
	return slices.Compact(indexes)
}

// spellIndexes spells rising indexes as Kubernetes does: 0-2,5.
func spellIndexes(indexes []SlotIndex) string {
	text, first, last := "", SlotIndex(-1), SlotIndex(-1)
	flush := func() {
		if first < 0 {
			return
		}
		if text != "" {
			text += ","
		}
		switch text += strconv.FormatInt(int64(first), 10); {
		case last == first+1:
			text += fmt.Sprintf(",%d", last)
		case last > first:
			text += fmt.Sprintf("-%d", last)
		}
	}
	for _, index := range indexes {
		if last < 0 || index != last+1 {
			flush()
			first = index
		}
		last = index
	}
	flush()
	return text
}

func (p *PodFace) ofJob(meta, labels, notes map[string]any) {
	w := p.Workload
	meta["generateName"], meta["ownerReferences"] = w.Name+"-", ownerRef("batch/v1", "Job", w.Name, w.ObjectUID.String())
	if w.Job.Indexed {
		index := strconv.FormatInt(int64(p.Slot.Index), 10)
		meta["generateName"] = w.Name + "-" + index + "-"
		labels[JobIndexLabel], notes[JobIndexLabel] = index, index
	}
}

// Hostname is the one that a workload gives the pod of a slot; empty if it leaves that to the template.
func (w *Workload) Hostname(t *corev1.PodTemplateSpec, index SlotIndex) string {
	if w.Set() || w.Job != nil && w.Job.Indexed && t.Spec.Hostname == "" {
		return SetPodName(w.Name, index)
	}
	return ""
}
