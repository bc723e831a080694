package valid

import (
	"slices"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	metavalidation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

func defaultMatchResources(m *admissionregistrationv1.MatchResources) {
	if m == nil {
		return
	}
	fill(&m.MatchPolicy, admissionregistrationv1.Equivalent)
	fill(&m.NamespaceSelector, metav1.LabelSelector{})
	fill(&m.ObjectSelector, metav1.LabelSelector{})
	for _, rules := range [][]admissionregistrationv1.NamedRuleWithOperations{m.ResourceRules, m.ExcludeResourceRules} {
		for i := range rules {
			fill(&rules[i].Scope, admissionregistrationv1.AllScopes)
		}
	}
}

func defaultAdmissionPolicy(p *admissionregistrationv1.ValidatingAdmissionPolicy) {
	fill(&p.Spec.FailurePolicy, admissionregistrationv1.Fail)
	defaultMatchResources(p.Spec.MatchConstraints)
}

func defaultAdmissionBinding(b *admissionregistrationv1.ValidatingAdmissionPolicyBinding) {
	defaultMatchResources(b.Spec.MatchResources)
}

func validateMatchResources(m *admissionregistrationv1.MatchResources, at *field.Path) field.ErrorList {
	if m == nil {
		return nil
	}
	errs := append(validateMatchSelectors(m.NamespaceSelector, m.ObjectSelector, at),
		among(at.Child("matchPolicy"), m.MatchPolicy, admissionregistrationv1.Equivalent, admissionregistrationv1.Exact)...)
	for i := range m.ResourceRules {
		errs = append(errs, validateAdmissionRule(&m.ResourceRules[i].RuleWithOperations, at.Child("resourceRules").Index(i))...)
	}
	for i := range m.ExcludeResourceRules {
		errs = append(errs, validateAdmissionRule(&m.ExcludeResourceRules[i].RuleWithOperations, at.Child("excludeResourceRules").Index(i))...)
	}
	return errs
}

func admissionPolicy(p *admissionregistrationv1.ValidatingAdmissionPolicy) field.ErrorList {
	spec, at := &p.Spec, field.NewPath("spec")
	errs := slices.Concat(
		validateMetadata(&p.ObjectMeta, false, apivalidation.NameIsDNSSubdomain),
		among(at.Child("failurePolicy"), spec.FailurePolicy, admissionregistrationv1.Fail, admissionregistrationv1.Ignore),
		validateMatchResources(spec.MatchConstraints, at.Child("matchConstraints")),
		validateMatchConditions(spec.MatchConditions, at.Child("matchConditions")),
	)
	if len(Deref(spec.MatchConstraints).ResourceRules) == 0 {
		errs = append(errs, field.Required(at.Child("matchConstraints", "resourceRules"), ""))
	}
	if len(spec.Validations)+len(spec.AuditAnnotations) == 0 {
		errs = append(errs, field.Required(at.Child("validations"), "validations or auditAnnotations must contain at least one item"))
	}
	if k := spec.ParamKind; k != nil && (k.APIVersion == "" || k.Kind == "") {
		errs = append(errs, field.Required(at.Child("paramKind"), "needs apiVersion and kind"))
	}
	for i, v := range spec.Validations {
		if v.Reason != nil {
			errs = append(errs, among(at.Child("validations").Index(i).Child("reason"), v.Reason, metav1.StatusReasonForbidden,
				metav1.StatusReasonInvalid, metav1.StatusReasonRequestEntityTooLarge, metav1.StatusReasonUnauthorized)...)
		}
	}
	for i, v := range spec.Variables {
		errs = append(errs, invalids(at.Child("variables").Index(i).Child("name"), v.Name, validation.IsCIdentifier(v.Name))...)
	}
	return errs
}

func admissionBinding(b *admissionregistrationv1.ValidatingAdmissionPolicyBinding) field.ErrorList {
	spec, at := &b.Spec, field.NewPath("spec")
	errs := slices.Concat(
		validateMetadata(&b.ObjectMeta, false, apivalidation.NameIsDNSSubdomain),
		invalids(at.Child("policyName"), spec.PolicyName, validation.IsDNS1123Subdomain(spec.PolicyName)),
		validateMatchResources(spec.MatchResources, at.Child("matchResources")),
	)
	actions := at.Child("validationActions")
	if len(spec.ValidationActions) == 0 {
		errs = append(errs, field.Required(actions, "at least one validation action is required"))
	}
	for i := range spec.ValidationActions {
		errs = append(errs, among(actions.Index(i), &spec.ValidationActions[i], admissionregistrationv1.Audit, admissionregistrationv1.Deny, admissionregistrationv1.Warn)...)
	}
	if slices.Contains(spec.ValidationActions, admissionregistrationv1.Deny) && slices.Contains(spec.ValidationActions, admissionregistrationv1.Warn) {
		errs = append(errs, field.Invalid(actions, spec.ValidationActions, "must not contain both Deny and Warn"))
	}
	ref, at := spec.ParamRef, at.Child("paramRef")
	if ref == nil {
		return errs
	}
	if (ref.Name == "") == (ref.Selector == nil) {
		errs = append(errs, field.Required(at, "exactly one of name or selector is required"))
	}
	return slices.Concat(errs,
		metavalidation.ValidateLabelSelector(ref.Selector, metavalidation.LabelSelectorValidationOptions{}, at.Child("selector")),
		among(at.Child("parameterNotFoundAction"), ref.ParameterNotFoundAction, admissionregistrationv1.AllowAction, admissionregistrationv1.DenyAction))
}
