package kinds

import (
	"encoding/json"
	"maps"

	autoscalingv1 "k8s.io/api/autoscaling/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"holon/crdt/state/valid"
	"holon/node/api/fields"
)

// Where autoscaling/v1 keeps what it has no fields for, as in Kubernetes.
const (
	metricsAnnotation  = "autoscaling.alpha.kubernetes.io/metrics"
	behaviorAnnotation = "autoscaling.alpha.kubernetes.io/behavior"
)

// oldAutoscalerKind shows HorizontalPodAutoscalers as autoscaling/v1 has them.
var oldAutoscalerKind = &Kind{
	GroupVersionKind: schema.GroupVersionKind{Group: autoscalingv1.GroupName, Version: "v1", Kind: "HorizontalPodAutoscaler"},
	Plural:           autoscalerKind.Plural, Singular: autoscalerKind.Singular, Short: autoscalerKind.Short, Categories: autoscalerKind.Categories,
	Namespaced: true, Verbs: allVerbs,
	Stored: autoscalerKind.Stored,
	Face:   &face{show: asOldAutoscaler, Store: asNewAutoscaler},
	Make:   func() runtime.Object { return &autoscalingv1.HorizontalPodAutoscaler{} },
	Fields: fields.OldAutoscaler,
	Defaults: func(o runtime.Object) {
		h := o.(*autoscalingv1.HorizontalPodAutoscaler)
		if out, err := newAutoscaler(h); err == nil { // or else validate says so
			*h = *oldAutoscaler(out)
		}
	},
	Validate: on(func(h *autoscalingv1.HorizontalPodAutoscaler) field.ErrorList {
		out, err := newAutoscaler(h)
		if err != nil {
			return field.ErrorList{field.Invalid(field.NewPath("metadata", "annotations"), h.Annotations, err.Error())}
		}
		return valid.Autoscaler(out)
	}),
	columns: autoscalerColumns, row: row(func(h *autoscalingv1.HorizontalPodAutoscaler) []any {
		out, err := newAutoscaler(h)
		if err != nil {
			return []any{h.Name}
		}
		return autoscalerRow(out)
	}),
}

func asOldAutoscaler(value map[string]any) map[string]any {
	h := &autoscalingv2.HorizontalPodAutoscaler{}
	if err := IntoGo(value, h); err != nil {
		return value // it was made of such a one
	}
	out, err := ToMap(oldAutoscaler(h))
	if err != nil {
		return value
	}
	return out
}

func asNewAutoscaler(value map[string]any) (map[string]any, error) {
	h := &autoscalingv1.HorizontalPodAutoscaler{}
	if err := IntoGo(value, h); err != nil {
		return nil, err
	}
	out, err := newAutoscaler(h)
	if err != nil {
		return nil, err
	}
	return ToMap(out)
}

func isCPU(m *autoscalingv2.MetricSpec) bool {
	return m.Resource != nil && m.Resource.Name == corev1.ResourceCPU && m.Resource.Target.AverageUtilization != nil
}

func oldAutoscaler(h *autoscalingv2.HorizontalPodAutoscaler) *autoscalingv1.HorizontalPodAutoscaler {
	out := &autoscalingv1.HorizontalPodAutoscaler{TypeMeta: h.TypeMeta, ObjectMeta: h.ObjectMeta}
	out.APIVersion = autoscalingv1.SchemeGroupVersion.String()
	out.Spec = autoscalingv1.HorizontalPodAutoscalerSpec{
		ScaleTargetRef: autoscalingv1.CrossVersionObjectReference(h.Spec.ScaleTargetRef), MinReplicas: h.Spec.MinReplicas, MaxReplicas: h.Spec.MaxReplicas,
	}
	s := &h.Status
	out.Status = autoscalingv1.HorizontalPodAutoscalerStatus{LastScaleTime: s.LastScaleTime, CurrentReplicas: s.CurrentReplicas, DesiredReplicas: s.DesiredReplicas}
	var more []autoscalingv1.MetricSpec
	for i := range h.Spec.Metrics {
		m := &h.Spec.Metrics[i]
		if !isCPU(m) || out.Spec.TargetCPUUtilizationPercentage != nil {
			more = append(more, oldMetric(m))
			continue
		}
		out.Spec.TargetCPUUtilizationPercentage = m.Resource.Target.AverageUtilization
		if i < len(s.CurrentMetrics) && s.CurrentMetrics[i].Resource != nil {
			out.Status.CurrentCPUUtilizationPercentage = s.CurrentMetrics[i].Resource.Current.AverageUtilization
		}
	}
	out.Annotations = maps.Clone(h.Annotations)
	note := func(key string, v any) {
		text, err := json.Marshal(v)
		if err != nil {
			return // plain data
		}
		if out.Annotations == nil {
			out.Annotations = map[string]string{}
		}
		out.Annotations[key] = string(text)
	}
	if len(more) > 0 {
		note(metricsAnnotation, more)
	}
	if h.Spec.Behavior != nil {
		note(behaviorAnnotation, h.Spec.Behavior)
	}
	return out
}

func oldMetric(m *autoscalingv2.MetricSpec) autoscalingv1.MetricSpec {
	out := autoscalingv1.MetricSpec{Type: autoscalingv1.MetricSourceType(m.Type)}
	if r := m.Resource; r != nil {
		out.Resource = &autoscalingv1.ResourceMetricSource{Name: r.Name, TargetAverageUtilization: r.Target.AverageUtilization, TargetAverageValue: r.Target.AverageValue}
	}
	if r := m.ContainerResource; r != nil {
		out.ContainerResource = &autoscalingv1.ContainerResourceMetricSource{
			Name: r.Name, Container: r.Container, TargetAverageUtilization: r.Target.AverageUtilization, TargetAverageValue: r.Target.AverageValue,
		}
	}
	return out
}

// newAutoscaler is an autoscaler as it is stored.
func newAutoscaler(h *autoscalingv1.HorizontalPodAutoscaler) (*autoscalingv2.HorizontalPodAutoscaler, error) {
	out := &autoscalingv2.HorizontalPodAutoscaler{TypeMeta: h.TypeMeta, ObjectMeta: h.ObjectMeta}
	out.APIVersion = autoscalingv2.SchemeGroupVersion.String()
	out.Spec = autoscalingv2.HorizontalPodAutoscalerSpec{
		ScaleTargetRef: autoscalingv2.CrossVersionObjectReference(h.Spec.ScaleTargetRef), MinReplicas: h.Spec.MinReplicas, MaxReplicas: h.Spec.MaxReplicas,
	}
	if percent := h.Spec.TargetCPUUtilizationPercentage; percent != nil {
		out.Spec.Metrics = []autoscalingv2.MetricSpec{{
			Type: autoscalingv2.ResourceMetricSourceType, Resource: &autoscalingv2.ResourceMetricSource{Name: corev1.ResourceCPU, Target: newTarget(percent, nil)},
		}}
	}
	out.Annotations = maps.Clone(h.Annotations)
	if text, there := h.Annotations[metricsAnnotation]; there {
		var more []autoscalingv1.MetricSpec
		if err := json.Unmarshal([]byte(text), &more); err != nil {
			return nil, err
		}
		for i := range more {
			out.Spec.Metrics = append(out.Spec.Metrics, newMetric(&more[i]))
		}
		delete(out.Annotations, metricsAnnotation)
	}
	if text, there := h.Annotations[behaviorAnnotation]; there {
		if err := json.Unmarshal([]byte(text), &out.Spec.Behavior); err != nil {
			return nil, err
		}
		delete(out.Annotations, behaviorAnnotation)
	}
	valid.DefaultAutoscaler(out)
	return out, nil
}

func newMetric(m *autoscalingv1.MetricSpec) autoscalingv2.MetricSpec {
	out := autoscalingv2.MetricSpec{Type: autoscalingv2.MetricSourceType(m.Type)}
	if r := m.Resource; r != nil {
		out.Resource = &autoscalingv2.ResourceMetricSource{Name: r.Name, Target: newTarget(r.TargetAverageUtilization, r.TargetAverageValue)}
	}
	if r := m.ContainerResource; r != nil {
		out.ContainerResource = &autoscalingv2.ContainerResourceMetricSource{
			Name: r.Name, Container: r.Container, Target: newTarget(r.TargetAverageUtilization, r.TargetAverageValue),
		}
	}
	return out
}

func newTarget(percent *int32, value *resource.Quantity) autoscalingv2.MetricTarget {
	if percent != nil {
		return autoscalingv2.MetricTarget{Type: autoscalingv2.UtilizationMetricType, AverageUtilization: percent}
	}
	return autoscalingv2.MetricTarget{Type: autoscalingv2.AverageValueMetricType, AverageValue: value}
}
