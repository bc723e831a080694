package state

import (
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state/valid"
)

// JobPolicy holds a Job's failure and success policies, and its limits per index.
type JobPolicy struct {
	PerIndex, MaxFailedIndexes *int32
	Failure                    *batchv1.PodFailurePolicy
	Success                    *batchv1.SuccessPolicy
}

// ignoredMax bounds the failures that a policy may excuse, since each one is a register of the Job. Later ones count.
const ignoredMax = valid.JobRetriesMax

// Action is what the first matching rule says of a failed pod, given its containers' exit codes. Empty: the failure counts.
func (p *JobPolicy) Action(codes map[string]int32, disrupted bool) batchv1.PodFailurePolicyAction {
	for _, rule := range valid.Deref(p.Failure).Rules {
		exits := rule.OnExitCodes != nil && exitsMatch(rule.OnExitCodes, codes)
		if exits || disrupted && slices.ContainsFunc(rule.OnPodConditions, func(c batchv1.PodFailurePolicyOnPodConditionsPattern) bool {
			return c.Type == corev1.DisruptionTarget && (c.Status == "" || c.Status == corev1.ConditionTrue)
		}) {
			return rule.Action
		}
	}
	return ""
}

func exitsMatch(on *batchv1.PodFailurePolicyOnExitCodesRequirement, codes map[string]int32) bool {
	for name, code := range codes {
		if code != 0 && or(on.ContainerName, name) == name && slices.Contains(on.Values, code) == (on.Operator == batchv1.PodFailurePolicyOnExitCodesOpIn) {
			return true
		}
	}
	return false
}

// met reports whether the indexes that have succeeded satisfy a rule of the success policy.
func (p *JobPolicy) met(done map[SlotIndex]bool) bool {
	return slices.ContainsFunc(valid.Deref(p.Success).Rules, func(rule batchv1.SuccessPolicyRule) bool {
		if rule.SucceededIndexes == nil {
			return rule.SucceededCount != nil && len(done) >= int(*rule.SucceededCount)
		}
		named, err := valid.Indexes(*rule.SucceededIndexes, valid.JobSlotsMax)
		succeeded := slices.DeleteFunc(slices.Clone(named), func(i int) bool { return !done[SlotIndex(i)] })
		return err == nil && len(succeeded) >= int(or(rule.SucceededCount, int32(len(named))))
	})
}

// outcome is the sum of a Job's attempts.
type outcome struct {
	done, ended map[SlotIndex]bool
	over        bool // the restarts of one pod alone exceeded the limit
	fatal       bool // a rule says FailJob
}

// sum goes through the attempts, and sets Failed and FailedIndexes.
func (j *Job) sum() outcome {
	o := outcome{done: map[SlotIndex]bool{}, ended: map[SlotIndex]bool{}}
	failures, lost, ignored := map[SlotIndex]int32{}, map[SlotIndex]bool{}, 0
	for i := range j.Attempts {
		switch a := &j.Attempts[i]; {
		case a.OK:
			o.done[a.Index], o.ended[a.Index] = true, true
		case a.Action == batchv1.PodFailurePolicyActionIgnore && ignored < ignoredMax:
			ignored++
		default:
			j.Failed++
			failures[a.Index]++
			o.ended[a.Index], o.over, o.fatal = true, o.over || a.Over, o.fatal || a.Action == batchv1.PodFailurePolicyActionFailJob
			if limit := j.Policy.PerIndex; limit != nil && (failures[a.Index] > *limit || a.Action == batchv1.PodFailurePolicyActionFailIndex) {
				lost[a.Index] = true
			}
		}
	}
	for index := range lost {
		if !o.done[index] { // or it has succeeded on the other side of a partition
			j.FailedIndexes = append(j.FailedIndexes, index)
		}
	}
	slices.Sort(j.FailedIndexes)
	return o
}

// failure is why a Job with so many open slots has failed, in Kubernetes' words; empty if it has not.
func (j *Job) failure(o *outcome, left int) string {
	switch lost := len(j.FailedIndexes); {
	case o.fatal:
		return batchv1.JobReasonPodFailurePolicy
	case o.over || j.Failed > j.Limit:
		return batchv1.JobReasonBackoffLimitExceeded
	case j.Expired:
		return batchv1.JobReasonDeadlineExceeded
	case j.Policy.MaxFailedIndexes != nil && lost > int(*j.Policy.MaxFailedIndexes):
		return batchv1.JobReasonMaxFailedIndexesExceeded
	case lost > 0 && lost == left:
		return batchv1.JobReasonFailedIndexes
	}
	return ""
}

// jobMessages explain the reasons for which a Job ends.
var jobMessages = map[string]string{
	batchv1.JobReasonCompletionsReached:       "Reached expected number of succeeded pods",
	batchv1.JobReasonSuccessPolicy:            "Matched a rule of the success policy",
	batchv1.JobReasonPodFailurePolicy:         "A pod has matched a FailJob rule of the pod failure policy",
	batchv1.JobReasonBackoffLimitExceeded:     "Job has reached the specified backoff limit",
	batchv1.JobReasonDeadlineExceeded:         "Job was active longer than specified deadline",
	batchv1.JobReasonMaxFailedIndexesExceeded: "Job has exceeded the specified maximal number of failed indexes",
	batchv1.JobReasonFailedIndexes:            "Job has failed indexes",
}
