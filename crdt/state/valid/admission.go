package valid

import (
	"net/url"
	"slices"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	metavalidation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// The rules of webhook configurations and admission policies. Their expressions are compiled by the API, which has CEL.

const (
	webhookSecondsMax = 30
	conditionsMax     = 64
)

// ReviewVersion is the first of a webhook's versions of AdmissionReview or ConversionReview that holon can send; empty if there is none.
func ReviewVersion(understood []string) string {
	if at := slices.IndexFunc(understood, func(v string) bool { return v == "v1" || v == "v1beta1" }); at >= 0 {
		return understood[at]
	}
	return ""
}

// AsValidating is a mutating webhook without its reinvocationPolicy, which is all that tells the two types apart.
func AsValidating(w *admissionregistrationv1.MutatingWebhook) admissionregistrationv1.ValidatingWebhook {
	return admissionregistrationv1.ValidatingWebhook{
		Name: w.Name, ClientConfig: w.ClientConfig, Rules: w.Rules, FailurePolicy: w.FailurePolicy, MatchPolicy: w.MatchPolicy,
		NamespaceSelector: w.NamespaceSelector, ObjectSelector: w.ObjectSelector, SideEffects: w.SideEffects, TimeoutSeconds: w.TimeoutSeconds,
		AdmissionReviewVersions: w.AdmissionReviewVersions, MatchConditions: w.MatchConditions,
	}
}

func fill[T any](p **T, value T) {
	if *p == nil {
		*p = &value
	}
}

func defaultWebhook(w *admissionregistrationv1.ValidatingWebhook) {
	fill(&w.FailurePolicy, admissionregistrationv1.Fail)
	fill(&w.MatchPolicy, admissionregistrationv1.Equivalent)
	fill(&w.NamespaceSelector, metav1.LabelSelector{})
	fill(&w.ObjectSelector, metav1.LabelSelector{})
	fill(&w.TimeoutSeconds, 10)
	if service := w.ClientConfig.Service; service != nil {
		fill(&service.Port, 443)
	}
	for i := range w.Rules {
		fill(&w.Rules[i].Scope, admissionregistrationv1.AllScopes)
	}
}

func defaultValidatingWebhooks(c *admissionregistrationv1.ValidatingWebhookConfiguration) {
	for i := range c.Webhooks {
		defaultWebhook(&c.Webhooks[i])
	}
}

func defaultMutatingWebhooks(c *admissionregistrationv1.MutatingWebhookConfiguration) {
	for i := range c.Webhooks {
		w, v := &c.Webhooks[i], AsValidating(&c.Webhooks[i])
		defaultWebhook(&v)
		w.FailurePolicy, w.MatchPolicy, w.TimeoutSeconds = v.FailurePolicy, v.MatchPolicy, v.TimeoutSeconds
		w.NamespaceSelector, w.ObjectSelector = v.NamespaceSelector, v.ObjectSelector
		fill(&w.ReinvocationPolicy, admissionregistrationv1.NeverReinvocationPolicy)
	}
}

func validatingWebhooks(c *admissionregistrationv1.ValidatingWebhookConfiguration) field.ErrorList {
	errs := validateMetadata(&c.ObjectMeta, false, apivalidation.NameIsDNSSubdomain)
	for i := range c.Webhooks {
		w, at := &c.Webhooks[i], field.NewPath("webhooks").Index(i)
		if slices.ContainsFunc(c.Webhooks[:i], func(other admissionregistrationv1.ValidatingWebhook) bool { return other.Name == w.Name }) {
			errs = append(errs, field.Duplicate(at.Child("name"), w.Name))
		}
		errs = append(errs, validateWebhook(w, at)...)
	}
	return errs
}

func mutatingWebhooks(c *admissionregistrationv1.MutatingWebhookConfiguration) (errs field.ErrorList) {
	same := &admissionregistrationv1.ValidatingWebhookConfiguration{ObjectMeta: c.ObjectMeta}
	for i := range c.Webhooks {
		same.Webhooks = append(same.Webhooks, AsValidating(&c.Webhooks[i]))
		errs = append(errs, among(field.NewPath("webhooks").Index(i).Child("reinvocationPolicy"), c.Webhooks[i].ReinvocationPolicy,
			admissionregistrationv1.IfNeededReinvocationPolicy, admissionregistrationv1.NeverReinvocationPolicy)...)
	}
	return append(validatingWebhooks(same), errs...)
}

// among requires a field, and one of some values in it.
func among[T ~string](at *field.Path, value *T, known ...T) field.ErrorList {
	switch {
	case value == nil:
		return field.ErrorList{field.Required(at, "")}
	case !slices.Contains(known, *value):
		return field.ErrorList{field.NotSupported(at, *value, known)}
	}
	return nil
}

func validateWebhook(w *admissionregistrationv1.ValidatingWebhook, at *field.Path) field.ErrorList {
	errs := slices.Concat(
		validation.IsFullyQualifiedName(at.Child("name"), w.Name),
		validateWebhookClient(&w.ClientConfig, at.Child("clientConfig")),
		among(at.Child("failurePolicy"), w.FailurePolicy, admissionregistrationv1.Fail, admissionregistrationv1.Ignore),
		among(at.Child("matchPolicy"), w.MatchPolicy, admissionregistrationv1.Equivalent, admissionregistrationv1.Exact),
		among(at.Child("sideEffects"), w.SideEffects, admissionregistrationv1.SideEffectClassNone, admissionregistrationv1.SideEffectClassNoneOnDryRun),
		validateMatchSelectors(w.NamespaceSelector, w.ObjectSelector, at),
		validateMatchConditions(w.MatchConditions, at.Child("matchConditions")),
	)
	if seconds := Deref(w.TimeoutSeconds); seconds < 1 || seconds > webhookSecondsMax {
		errs = append(errs, field.Invalid(at.Child("timeoutSeconds"), seconds, "the timeout value must be between 1 and 30 seconds"))
	}
	if ReviewVersion(w.AdmissionReviewVersions) == "" {
		errs = append(errs, field.Invalid(at.Child("admissionReviewVersions"), w.AdmissionReviewVersions, "must include v1 or v1beta1"))
	}
	for i := range w.Rules {
		errs = append(errs, validateAdmissionRule(&w.Rules[i], at.Child("rules").Index(i))...)
	}
	return errs
}

func validateWebhookClient(c *admissionregistrationv1.WebhookClientConfig, at *field.Path) (errs field.ErrorList) {
	if (c.URL == nil) == (c.Service == nil) {
		return field.ErrorList{field.Required(at, "exactly one of url or service is required")}
	}
	if c.URL != nil {
		if u, err := url.Parse(*c.URL); err != nil || u.Scheme != "https" || u.Host == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
			errs = append(errs, field.Invalid(at.Child("url"), *c.URL, "must have the form https://host[:port][/path]"))
		}
		return errs
	}
	s, at := c.Service, at.Child("service")
	if path := Deref(s.Path); path != "" && path[0] != '/' {
		errs = append(errs, field.Invalid(at.Child("path"), path, "must start with a '/'"))
	}
	return slices.Concat(errs,
		invalids(at.Child("name"), s.Name, validation.IsDNS1123Label(s.Name)),
		invalids(at.Child("namespace"), s.Namespace, validation.IsDNS1123Label(s.Namespace)),
		invalids(at.Child("port"), Deref(s.Port), validation.IsValidPortNum(int(Deref(s.Port)))))
}

func validateAdmissionRule(r *admissionregistrationv1.RuleWithOperations, at *field.Path) field.ErrorList {
	errs := among(at.Child("scope"), r.Scope, admissionregistrationv1.AllScopes, admissionregistrationv1.ClusterScope, admissionregistrationv1.NamespacedScope)
	for i := range r.Operations {
		errs = append(errs, among(at.Child("operations").Index(i), &r.Operations[i],
			admissionregistrationv1.OperationAll, admissionregistrationv1.Connect, admissionregistrationv1.Create, admissionregistrationv1.Delete, admissionregistrationv1.Update)...)
	}
	need := func(name string, entries int) {
		if entries == 0 {
			errs = append(errs, field.Required(at.Child(name), ""))
		}
	}
	need("operations", len(r.Operations))
	need("apiGroups", len(r.APIGroups))
	need("apiVersions", len(r.APIVersions))
	need("resources", len(r.Resources))
	return errs
}

func validateMatchSelectors(namespaces, objects *metav1.LabelSelector, at *field.Path) field.ErrorList {
	var strict metavalidation.LabelSelectorValidationOptions
	return append(metavalidation.ValidateLabelSelector(namespaces, strict, at.Child("namespaceSelector")),
		metavalidation.ValidateLabelSelector(objects, strict, at.Child("objectSelector"))...)
}

func validateMatchConditions(all []admissionregistrationv1.MatchCondition, at *field.Path) (errs field.ErrorList) {
	if len(all) > conditionsMax {
		return field.ErrorList{field.TooMany(at, len(all), conditionsMax)}
	}
	for i, c := range all {
		errs = append(errs, invalids(at.Index(i).Child("name"), c.Name, validation.IsQualifiedName(c.Name))...)
		if slices.ContainsFunc(all[:i], func(other admissionregistrationv1.MatchCondition) bool { return other.Name == c.Name }) {
			errs = append(errs, field.Duplicate(at.Index(i).Child("name"), c.Name))
		}
	}
	return errs
}
