package valid

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

var quotaScopes = []corev1.ResourceQuotaScope{
	corev1.ResourceQuotaScopeBestEffort, corev1.ResourceQuotaScopeNotBestEffort, corev1.ResourceQuotaScopeTerminating,
	corev1.ResourceQuotaScopeNotTerminating, corev1.ResourceQuotaScopePriorityClass,
}

func resourceQuota(q *corev1.ResourceQuota) field.ErrorList {
	at := field.NewPath("spec")
	errs := append(validateMetadata(&q.ObjectMeta, true, apivalidation.NameIsDNSSubdomain), amounts(q.Spec.Hard, at.Child("hard"))...)
	for i, scope := range q.Spec.Scopes {
		errs = append(errs, oneOf(scope, at.Child("scopes").Index(i), quotaScopes...)...)
	}
	for i, e := range Deref(q.Spec.ScopeSelector).MatchExpressions {
		at, operators := at.Child("scopeSelector", "matchExpressions").Index(i), []corev1.ScopeSelectorOperator{corev1.ScopeSelectorOpExists}
		if e.ScopeName == corev1.ResourceQuotaScopePriorityClass {
			operators = append(operators, corev1.ScopeSelectorOpDoesNotExist, corev1.ScopeSelectorOpIn, corev1.ScopeSelectorOpNotIn)
		}
		errs = slices.Concat(errs, oneOf(e.ScopeName, at.Child("scopeName"), quotaScopes...), oneOf(e.Operator, at.Child("operator"), operators...))
	}
	return errs
}

func resourceQuotaUpdate(q, old *corev1.ResourceQuota) field.ErrorList {
	return apivalidation.ValidateImmutableField(q.Spec.Scopes, old.Spec.Scopes, field.NewPath("spec", "scopes"))
}

func amounts(list corev1.ResourceList, at *field.Path) (errs field.ErrorList) {
	for _, name := range slices.Sorted(maps.Keys(list)) {
		errs = append(errs, invalids(at.Key(string(name)), name, validation.IsQualifiedName(string(name)))...)
		if q := list[name]; q.Sign() < 0 {
			errs = append(errs, field.Invalid(at.Key(string(name)), q.String(), "must be greater than or equal to 0"))
		}
	}
	return errs
}

// defaultLimitRange takes a container's default limit from its maximum, and its default request from that or its minimum.
func defaultLimitRange(r *corev1.LimitRange) {
	for i := range r.Spec.Limits {
		if item := &r.Spec.Limits[i]; item.Type == corev1.LimitTypeContainer {
			FillIn(&item.Default, item.Max)
			FillIn(&item.DefaultRequest, item.Default)
			FillIn(&item.DefaultRequest, item.Min)
		}
	}
}

// FillIn adds to a list the amounts that it does not have, and reports whether there were any.
func FillIn(list *corev1.ResourceList, from corev1.ResourceList) (added bool) {
	for name, q := range from {
		if _, has := (*list)[name]; has {
			continue
		}
		if *list == nil {
			*list = corev1.ResourceList{}
		}
		(*list)[name], added = q.DeepCopy(), true
	}
	return added
}

func limitRange(r *corev1.LimitRange) field.ErrorList {
	errs := validateMetadata(&r.ObjectMeta, true, apivalidation.NameIsDNSSubdomain)
	for i, item := range r.Spec.Limits {
		at := field.NewPath("spec", "limits").Index(i)
		errs = append(errs, oneOf(item.Type, at.Child("type"), corev1.LimitTypeContainer, corev1.LimitTypePersistentVolumeClaim, corev1.LimitTypePod)...)
		errs = append(errs, amounts(item.MaxLimitRequestRatio, at.Child("maxLimitRequestRatio"))...)
		if item.Type != corev1.LimitTypeContainer && len(item.Default)+len(item.DefaultRequest) > 0 {
			errs = append(errs, field.Forbidden(at, "only the type Container has defaults"))
		}
		names, rising := []string{"min", "defaultRequest", "default", "max"}, []corev1.ResourceList{item.Min, item.DefaultRequest, item.Default, item.Max}
		for low, list := range rising {
			errs = append(errs, amounts(list, at.Child(names[low]))...)
			for _, name := range slices.Sorted(maps.Keys(list)) {
				q := list[name]
				if high := slices.IndexFunc(rising[low+1:], func(l corev1.ResourceList) bool { o, has := l[name]; return has && q.Cmp(o) > 0 }); high >= 0 {
					errs = append(errs, field.Invalid(at.Child(names[low]).Key(string(name)), q.String(), "is greater than "+names[low+1+high]))
				}
			}
		}
	}
	return errs
}
