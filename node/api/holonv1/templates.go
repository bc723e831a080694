package holonv1

import (
	corev1 "k8s.io/api/core/v1"

	"holon/node/api/cache"
)

// Unadmitted is the template of a workload or a CronJob that waits for the webhooks for Pods.
type Unadmitted struct {
	cache.Key
	UID      string
	Of       string // the hash of Template
	Template *corev1.PodTemplateSpec
}

// TemplateVerdict is what admission has said about it.
type TemplateVerdict struct {
	Unadmitted
	Refusal string // empty: it is admitted
	// Admitted is the template that pods get. If it is nil, no webhook is about them any more.
	Admitted *corev1.PodTemplateSpec
	Skipped  []string // the webhooks that failed, and may be ignored
}

// CausePodRules is the type of the cause with which Pod Security, or a policy for Pods, refuses a pod or a template.
const CausePodRules = "PodRules"
