package valid

import (
	"slices"

	nodev1 "k8s.io/api/node/v1"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metavalidation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

func runtimeClass(c *nodev1.RuntimeClass) field.ErrorList {
	scheduling, at := Deref(c.Scheduling), field.NewPath("scheduling")
	errs := slices.Concat(
		validateMetadata(&c.ObjectMeta, false, apivalidation.NameIsDNSSubdomain),
		invalids(field.NewPath("handler"), c.Handler, validation.IsDNS1123Label(c.Handler)),
		amounts(Deref(c.Overhead).PodFixed, field.NewPath("overhead", "podFixed")),
		metavalidation.ValidateLabels(scheduling.NodeSelector, at.Child("nodeSelector")),
	)
	for i := range scheduling.Tolerations {
		errs = append(errs, validateToleration(&scheduling.Tolerations[i], at.Child("tolerations").Index(i))...)
	}
	return errs
}

func runtimeClassUpdate(c, old *nodev1.RuntimeClass) field.ErrorList {
	return apivalidation.ValidateImmutableField(c.Handler, old.Handler, field.NewPath("handler"))
}
