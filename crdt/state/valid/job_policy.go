package valid

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Kubernetes' bounds of a Job's policies.
const policyRulesMax, exitCodesMax = 20, 255

// Indexes reads a list such as 0,2-4, which has to rise and stay below a bound.
func Indexes(text string, below int) (indexes []int, err error) {
	for part := range strings.SplitSeq(text, ",") {
		from, to, isRange := strings.Cut(part, "-")
		if !isRange {
			to = from
		}
		first, badFirst := strconv.Atoi(from)
		last, badLast := strconv.Atoi(to)
		if badFirst != nil || badLast != nil || last < first || last >= below || len(indexes) > 0 && first <= indexes[len(indexes)-1] {
			return nil, fmt.Errorf("must list indexes below %d in rising order, such as 0,2-4", below)
		}
		for i := first; i <= last; i++ {
			indexes = append(indexes, i)
		}
	}
	return indexes, nil
}

func validateJobPolicies(spec *batchv1.JobSpec, at *field.Path) (errs field.ErrorList) {
	indexed, never := Deref(spec.CompletionMode) == batchv1.IndexedCompletion, spec.Template.Spec.RestartPolicy == corev1.RestartPolicyNever
	needs := func(name string, set, has bool, what string) {
		if set && !has {
			errs = append(errs, field.Forbidden(at.Child(name), "requires "+what))
		}
	}
	needs("backoffLimitPerIndex", spec.BackoffLimitPerIndex != nil, indexed && never, `completionMode: Indexed, and restartPolicy: Never in the template`)
	needs("maxFailedIndexes", spec.MaxFailedIndexes != nil, spec.BackoffLimitPerIndex != nil, "backoffLimitPerIndex")
	needs("podFailurePolicy", spec.PodFailurePolicy != nil, never, "restartPolicy: Never in the template")
	needs("successPolicy", spec.SuccessPolicy != nil, indexed, "completionMode: Indexed")
	errs = append(errs, nonNegative(int64(Deref(spec.BackoffLimitPerIndex)), at.Child("backoffLimitPerIndex"))...)
	errs = append(errs, within(Deref(spec.MaxFailedIndexes), 0, Deref(spec.Completions), at.Child("maxFailedIndexes"))...)
	if p := spec.PodFailurePolicy; p != nil {
		rules := at.Child("podFailurePolicy", "rules")
		errs = append(errs, within(int32(len(p.Rules)), 0, policyRulesMax, rules)...)
		for i := range p.Rules {
			errs = append(errs, validateFailureRule(&p.Rules[i], spec, rules.Index(i))...)
		}
	}
	if p := spec.SuccessPolicy; p != nil {
		rules := at.Child("successPolicy", "rules")
		errs = append(errs, within(int32(len(p.Rules)), 1, policyRulesMax, rules)...)
		for i, rule := range p.Rules {
			errs = append(errs, validateSuccessRule(rule, Deref(spec.Completions), rules.Index(i))...)
		}
	}
	return errs
}

func within(n, least, most int32, at *field.Path) field.ErrorList {
	if n < least || n > most {
		return field.ErrorList{field.Invalid(at, n, fmt.Sprintf("must be from %d to %d", least, most))}
	}
	return nil
}

func validateFailureRule(rule *batchv1.PodFailurePolicyRule, spec *batchv1.JobSpec, at *field.Path) field.ErrorList {
	errs := oneOf(rule.Action, at.Child("action"),
		batchv1.PodFailurePolicyActionCount, batchv1.PodFailurePolicyActionFailIndex, batchv1.PodFailurePolicyActionFailJob, batchv1.PodFailurePolicyActionIgnore)
	if rule.Action == batchv1.PodFailurePolicyActionFailIndex && spec.BackoffLimitPerIndex == nil {
		errs = append(errs, field.Invalid(at.Child("action"), rule.Action, "requires backoffLimitPerIndex"))
	}
	if (rule.OnExitCodes == nil) == (len(rule.OnPodConditions) == 0) {
		errs = append(errs, field.Invalid(at, rule.Action, "must have either onExitCodes or onPodConditions"))
	}
	for i, c := range rule.OnPodConditions {
		if c.Type != corev1.DisruptionTarget || c.Status != "" && c.Status != corev1.ConditionTrue {
			errs = append(errs, field.Invalid(at.Child("onPodConditions").Index(i), c.Type, "holon judges failed pods only by DisruptionTarget being True"))
		}
	}
	on := rule.OnExitCodes
	if on == nil {
		return errs
	}
	at = at.Child("onExitCodes")
	errs = append(errs, oneOf(on.Operator, at.Child("operator"), batchv1.PodFailurePolicyOnExitCodesOpIn, batchv1.PodFailurePolicyOnExitCodesOpNotIn)...)
	if len(on.Values) == 0 || len(on.Values) > exitCodesMax || on.Operator == batchv1.PodFailurePolicyOnExitCodesOpIn && slices.Contains(on.Values, 0) {
		errs = append(errs, field.Invalid(at.Child("values"), on.Values, fmt.Sprintf("must have 1 to %d exit codes, and not 0 with the operator In", exitCodesMax)))
	}
	if name := on.ContainerName; name != nil && !slices.ContainsFunc(allContainers(&spec.Template.Spec), func(c *corev1.Container) bool { return c.Name == *name }) {
		errs = append(errs, field.NotFound(at.Child("containerName"), *name))
	}
	return errs
}

func validateSuccessRule(rule batchv1.SuccessPolicyRule, most int32, at *field.Path) field.ErrorList {
	if text := rule.SucceededIndexes; text != nil {
		indexes, err := Indexes(*text, int(min(most, JobSlotsMax)))
		if err != nil {
			return field.ErrorList{field.Invalid(at.Child("succeededIndexes"), *text, err.Error())}
		}
		most = int32(len(indexes))
	} else if rule.SucceededCount == nil {
		return field.ErrorList{field.Required(at, "succeededIndexes, succeededCount or both")}
	}
	if count := rule.SucceededCount; count != nil {
		return within(*count, 1, most, at.Child("succeededCount"))
	}
	return nil
}
