package view

import (
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/node/api/cache"
	"holon/node/api/kinds"
)

// Job says how a Job stands. Its pods cannot tell: a failed one may have no slots left.
type Job struct {
	Namespace string    `json:"namespace"`
	Name      string    `json:"name"`
	CronJob   string    `json:"cronJob,omitempty"` // that made it
	State     string    `json:"state"`             // Running, Complete, Failed, Suspended or Unknown
	Message   string    `json:"message,omitempty"` // why it has failed
	Succeeded int32     `json:"succeeded"`
	Failed    int32     `json:"failed"`
	Created   time.Time `json:"created"`
	Ended     time.Time `json:"ended,omitzero"`
}

// JobOf summarizes a Job.
func JobOf(o cache.Object) Job {
	summary := Job{Namespace: o.Namespace, Name: o.Name, State: "Running"}
	var job batchv1.Job
	if err := kinds.IntoGo(o.Value(), &job); err != nil {
		summary.State, summary.Message = "Unknown", err.Error()
		return summary
	}
	summary.Succeeded, summary.Failed, summary.Created = job.Status.Succeeded, job.Status.Failed, job.CreationTimestamp.UTC()
	if owner := metav1.GetControllerOf(&job); owner != nil && owner.Kind == "CronJob" {
		summary.CronJob = owner.Name
	}
	for _, c := range job.Status.Conditions {
		switch {
		case c.Status != corev1.ConditionTrue:
		case c.Type == batchv1.JobComplete:
			summary.State, summary.Ended = string(c.Type), c.LastTransitionTime.UTC()
			return summary
		case c.Type == batchv1.JobFailed, c.Type == batchv1.JobFailureTarget:
			summary.State, summary.Message, summary.Ended = string(batchv1.JobFailed), c.Message, c.LastTransitionTime.UTC()
			return summary
		case c.Type == batchv1.JobSuspended:
			summary.State = string(c.Type)
		}
	}
	return summary
}

// CronJob is the schedule of a CronJob. Its Jobs say how its runs went.
type CronJob struct {
	Namespace     string    `json:"namespace"`
	Name          string    `json:"name"`
	Schedule      string    `json:"schedule"`
	Suspended     bool      `json:"suspended,omitempty"`
	LastScheduled time.Time `json:"lastScheduled,omitzero"`
	LastSucceeded time.Time `json:"lastSucceeded,omitzero"`
}

// CronJobOf summarizes a CronJob.
func CronJobOf(o cache.Object) CronJob {
	summary := CronJob{Namespace: o.Namespace, Name: o.Name}
	var c batchv1.CronJob
	if kinds.IntoGo(o.Value(), &c) != nil {
		return summary
	}
	summary.Schedule, summary.Suspended = c.Spec.Schedule, kinds.Deref(c.Spec.Suspend)
	summary.LastScheduled, summary.LastSucceeded = kinds.Deref(c.Status.LastScheduleTime).UTC(), kinds.Deref(c.Status.LastSuccessfulTime).UTC()
	return summary
}
