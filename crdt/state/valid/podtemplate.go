package valid

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metavalidation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

func defaultPodTemplate(t *corev1.PodTemplate) { defaultPodSpec(&t.Template.Spec) }

func podTemplate(t *corev1.PodTemplate) field.ErrorList {
	at := field.NewPath("template")
	return slices.Concat(
		validateMetadata(&t.ObjectMeta, true, apivalidation.NameIsDNSSubdomain),
		metavalidation.ValidateLabels(t.Template.Labels, at.Child("metadata", "labels")),
		validatePodSpec(&t.Template.Spec, at.Child("spec")),
	)
}
