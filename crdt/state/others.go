package state

import (
	"fmt"
	"maps"
	"slices"
)

// What controllers that holon does not know keep in the status of an object: a condition of a type
// of their own, one register each, and the kind's StatusFields, such as where a load balancer of theirs
// serves a Service. All else of a status is derived.

// mergedConditions may be of any object; see mergeConditions and standing.
var mergedConditions = []string{"FieldConflict", "MergedInvalid", "AwaitsUpdate"}

// DerivesCondition reports whether holon itself sets the conditions of a type on objects of the kind.
func (k *Kind) DerivesCondition(conditionType string) bool {
	return slices.Contains(k.Conditions, conditionType) || slices.Contains(mergedConditions, conditionType)
}

// KeepsStatus reports whether a field of the status is stored when a client writes it.
func (k *Kind) KeepsStatus(field string) bool {
	return k.WholeStatus || field == "conditions" || slices.Contains(k.StatusFields, field) || field != "" && field == k.StatusMap
}

// KeptStatus gives the registers of what is kept of the status of an object, as somebody wrote it.
func (k *Kind) KeptStatus(object map[string]any) (map[string][]byte, error) {
	status, _ := object["status"].(map[string]any)
	kept := map[string][]byte{}
	if whole, has := object["status"]; k.WholeStatus && (len(status) > 0 || has && k.Custom) {
		return kept, leaf(kept, "/status", whole, 0)
	}
	list, _ := status["conditions"].([]any)
	for _, item := range list {
		if k.DerivesCondition(fmt.Sprint(typeOf(item))) {
			continue
		}
		segment, err := segmentBy([]string{"type"}, item)
		if err == nil {
			c := maps.Clone(item.(map[string]any))
			maps.DeleteFunc(c, func(_ string, v any) bool { return v == nil })
			err = leaf(kept, "/status/conditions/"+escaper.Replace(segment), c, 0)
		}
		if err != nil {
			return nil, err
		}
	}
	for _, field := range k.StatusFields {
		value, _ := status[field].(map[string]any)
		text, _ := status[field].(string)
		if list, _ := status[field].([]any); len(value)+len(list)+len(text) > 0 {
			if err := leaf(kept, "/status/"+field, status[field], 0); err != nil {
				return nil, err
			}
		}
	}
	if entries, _ := status[k.StatusMap].(map[string]any); k.StatusMap != "" {
		for name, value := range entries {
			if err := leaf(kept, "/status/"+k.StatusMap+"/"+escape(name), value, 0); err != nil {
				return nil, err
			}
		}
	}
	return kept, nil
}

// setStatus gives an object the status that is derived, beside what others keep there.
func setStatus(v, status map[string]any) {
	kept, _ := v["status"].(map[string]any)
	withKept(status, kept)
	v["status"] = status
}

func withKept(status, kept map[string]any) {
	if balancer, there := kept["loadBalancer"]; there {
		status["loadBalancer"] = balancer
	}
	for _, field := range []string{"reason", "message", "disruptedPods"} { // unless holon has something to say there
		if value, there := kept[field]; there && status[field] == nil {
			status[field] = value
		}
	}
	list, _ := status["conditions"].([]any)
	theirs, _ := kept["conditions"].([]any)
	for _, c := range theirs {
		if !slices.ContainsFunc(list, func(own any) bool { return typeOf(own) == typeOf(c) }) {
			list = append(list, c)
		}
	}
	if len(list) > 0 {
		status["conditions"] = list
	}
}

func typeOf(condition any) any {
	c, _ := condition.(map[string]any)
	return c["type"]
}

// The reasons for which a pod is a DisruptionTarget, in Kubernetes' words.
const (
	Preempted     = "PreemptionByScheduler"
	TaintedAway   = "DeletionByTaintManager"
	EvictedByUser = "EvictionByEvictionAPI"
)

// Disrupted gives the registers of a stored Pod that say why it is deleted.
func Disrupted(reason, message, now string) (map[string][]byte, error) {
	c := condition("DisruptionTarget", true, reason, message)
	timestamp(c, "lastTransitionTime", now)
	return builtin.Look(Pods).KeptStatus(map[string]any{"status": map[string]any{"conditions": []any{c}}})
}

// WithReplicaFailure adds to the face of a workload why it cannot have all of its pods.
func WithReplicaFailure(face map[string]any, why string) map[string]any {
	if status := object(face, "status"); why != "" {
		list, _ := status["conditions"].([]any)
		status["conditions"] = append(list, condition("ReplicaFailure", true, "FailedCreate", why))
	}
	return face
}
