package state

import (
	"slices"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	"k8s.io/apimachinery/pkg/api/resource"

	"holon/crdt"
)

// The conditions of a HorizontalPodAutoscaler.
const (
	AbleToScale    = string(autoscalingv2.AbleToScale)
	ScalingActive  = string(autoscalingv2.ScalingActive)
	ScalingLimited = string(autoscalingv2.ScalingLimited)
)

// Autoscaler is a HorizontalPodAutoscaler.
type Autoscaler struct {
	Key       Key
	UID       crdt.UID
	Target    Key // whose replicas it decides
	Spec      *autoscalingv2.HorizontalPodAutoscalerSpec
	Object    map[string]any // as stored, to show it
	Conflicts []Conflict     // that nobody has settled
	Deleting  bool           // it is marked: it decides nothing any more
}

// Scaled is what a node has made of an autoscaler that it acts for, at its last look.
type Scaled struct {
	UID        crdt.UID    `cbor:"1,keyasint"`
	Current    int         `cbor:"2,keyasint,omitempty"` // replicas
	Desired    int         `cbor:"3,keyasint,omitempty"`
	Readings   []Reading   `cbor:"4,keyasint,omitempty"` // one for each metric of the spec
	Conditions []Condition `cbor:"5,keyasint,omitempty"`
	At         string      `cbor:"6,keyasint,omitempty"` // RFC 3339, display only: when it changed the replicas last
}

// Reading is what pods use of a resource, on average.
type Reading struct {
	Known   bool  `cbor:"1,keyasint,omitempty"`
	Average int64 `cbor:"2,keyasint,omitempty"` // in thousandths
	Percent int32 `cbor:"3,keyasint,omitempty"` // of what they request, if the metric is about that
}

// Equal reports whether two nodes would say the same.
func (s Scaled) Equal(o Scaled) bool {
	return s.UID == o.UID && s.Current == o.Current && s.Desired == o.Desired && s.At == o.At &&
		slices.Equal(s.Readings, o.Readings) && slices.Equal(s.Conditions, o.Conditions)
}

// scaledKinds are those that have a number of replicas.
var scaledKinds = map[string]string{
	"Deployment": Deployments, "StatefulSet": StatefulSets, "ReplicaSet": ReplicaSets, "ReplicationController": ReplicationControllers,
}

// DecodeAutoscaler reads a HorizontalPodAutoscaler from its record; nil if it is gone.
func DecodeAutoscaler(key Key, rec *crdt.Record) (*Autoscaler, error) {
	var typed autoscalingv2.HorizontalPodAutoscaler
	obj, ok, err := DecodeInto(key, rec, &typed)
	if err != nil || !ok {
		return nil, err
	}
	_, namespace, _ := key.Split()
	ref := typed.Spec.ScaleTargetRef
	return &Autoscaler{
		Key: key, UID: obj.UID, Target: MakeKey(scaledKinds[ref.Kind], namespace, ref.Name), Spec: &typed.Spec, Object: obj.Value,
		Conflicts: builtin.Of(key).Conflicts(rec), Deleting: LifeOf(rec.Live()).Deleting,
	}, nil
}

// AutoscalerFace adds the derived status to a stored HorizontalPodAutoscaler; s is what the node
// that acts for it says, nil if nobody does.
func AutoscalerFace(a *Autoscaler, s *Scaled) map[string]any {
	v := withMeta(a.Key, a.UID.String(), copyObject(a.Object))
	if s == nil {
		s = &Scaled{}
	}
	status := map[string]any{"currentReplicas": int64(s.Current), "desiredReplicas": int64(s.Desired)}
	var conditions []any
	for _, c := range s.Conditions {
		shown := condition(c.Type, c.True, c.Reason, c.Message)
		timestamp(shown, "lastTransitionTime", c.Since)
		conditions = append(conditions, shown)
	}
	if conditions = append(conditions, mergeConditions(a.Conflicts, "")...); len(conditions) > 0 {
		status["conditions"] = conditions
	}
	metrics := []any{}
	for i, r := range s.Readings {
		if i < len(a.Spec.Metrics) {
			metrics = append(metrics, r.face(&a.Spec.Metrics[i]))
		}
	}
	status["currentMetrics"] = metrics
	timestamp(status, "lastScaleTime", s.At)
	setStatus(v, status)
	return v
}

// face shows a reading of the metric that is asked for by m.
func (r Reading) face(m *autoscalingv2.MetricSpec) map[string]any {
	if !r.Known {
		return map[string]any{"type": ""}
	}
	current := map[string]any{"averageValue": resource.NewMilliQuantity(r.Average, resource.DecimalSI).String()}
	about := map[string]any{"current": current}
	target := &autoscalingv2.MetricTarget{}
	field := ""
	switch {
	case m.Resource != nil:
		field, target, about["name"] = "resource", &m.Resource.Target, string(m.Resource.Name)
	case m.ContainerResource != nil:
		field, target, about["name"] = "containerResource", &m.ContainerResource.Target, string(m.ContainerResource.Name)
		about["container"] = m.ContainerResource.Container
	}
	if target.AverageUtilization != nil {
		current["averageUtilization"] = int64(r.Percent)
	}
	return map[string]any{"type": string(m.Type), field: about}
}
