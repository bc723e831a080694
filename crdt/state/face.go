package state

import (
	"fmt"
	"maps"
	"time"
)

// A face is the API's picture of something that is derived: a pod, a ReplicaSet,
// a workload's or a node's status. Faces are JSON objects (map[string]any) in
// Kubernetes' shape; building them needs no more than their arguments, with which
// they share nothing that can change, but for PodFace.Spec. Half of what they show was said by other
// nodes: whatever a node says, the object stays one that clients can decode.

// ownerRef points from a derived object to what it was derived from.
func ownerRef(apiVersion, kind, name, uid string) []any {
	return []any{map[string]any{
		"apiVersion": apiVersion, "kind": kind, "name": name, "uid": uid, "controller": true, "blockOwnerDeletion": true,
	}}
}

func merge(into map[string]any, from map[string]string) {
	for k, v := range from {
		into[k] = v
	}
}

func condition(kind string, ok bool, reason, message string) map[string]any {
	status := "False"
	if ok {
		status = "True"
	}
	c := map[string]any{"type": kind, "status": status}
	if reason != "" {
		c["reason"] = reason
	}
	if message != "" {
		c["message"] = message
	}
	return c
}

// mergeConditions say what a merge has left to be decided; none if nothing is.
func mergeConditions(conflicts []Conflict, invalid string) []any {
	var list []any
	if len(conflicts) > 0 {
		message := conflicts[0].Field
		if more := len(conflicts) - 1; more > 0 {
			message += fmt.Sprintf(" and %d more", more)
		}
		list = append(list, condition("FieldConflict", true, "ConcurrentWrites", message+
			": written on two sides of a partition; see holon conflicts"))
	}
	if invalid != "" {
		list = append(list, condition("MergedInvalid", true, "LastValidRuns", "edits of two sides of a partition do not fit together, the last valid form runs: "+invalid))
	}
	return list
}

// standing says why a workload is not, or not as a whole, what was written of it.
func (w *Workload) standing() []any {
	list := mergeConditions(w.Conflicts, w.Invalid)
	if w.Awaits > 0 {
		list = append(list, condition("AwaitsUpdate", true, "OlderMembers", "what was written runs once no member is too old for it; holon status names them"))
	}
	return list
}

// timestamp sets a time that a node has said, unless it is none (RFC 3339).
func timestamp(into map[string]any, key, text string) {
	if _, err := time.Parse(time.RFC3339, text); err == nil {
		into[key] = text
	}
}

// words sets a field unless there is nothing to say.
func words(into map[string]any, key, text string) {
	if text != "" {
		into[key] = text
	}
}

// deepCopy copies JSON data.
func deepCopy(value any) any {
	switch v := value.(type) {
	case map[string]any:
		return copyObject(v)
	case []any:
		list := make([]any, len(v))
		for i := range v {
			list[i] = deepCopy(v[i])
		}
		return list
	}
	return value
}

// copyObject is deepCopy of an object; never nil.
func copyObject(from map[string]any) map[string]any {
	into := make(map[string]any, len(from))
	for k, v := range from {
		into[k] = deepCopy(v)
	}
	return into
}

// object is the object below a key, or a new one.
func object(parent map[string]any, key string) map[string]any {
	child, ok := parent[key].(map[string]any)
	if !ok {
		child = map[string]any{}
		parent[key] = child
	}
	return child
}

// withMeta is Kind.WithMeta for the kinds that have faces, which are all built in.
func withMeta(key Key, uid string, stored map[string]any) map[string]any {
	return builtin.Of(key).WithMeta(key, uid, stored)
}

// WithMeta completes a stored object: its kind, name and UID are in its key and
// record, not in its registers. The stored value is not changed, but shared from
// the second level on: who changes more than the result's metadata copies before.
func (k *Kind) WithMeta(key Key, uid string, stored map[string]any) map[string]any {
	v := maps.Clone(stored)
	if v == nil {
		v = map[string]any{}
	}
	if meta, ok := stored["metadata"].(map[string]any); ok {
		v["metadata"] = maps.Clone(meta)
	}
	return k.AddMeta(key, uid, v)
}

// AddMeta is WithMeta of an object that nobody else has: it is changed itself.
func (k *Kind) AddMeta(key Key, uid string, v map[string]any) map[string]any {
	_, namespace, name := key.Split()
	meta, ok := v["metadata"].(map[string]any)
	if !ok || meta == nil {
		meta = map[string]any{}
	}
	meta["name"], meta["uid"] = name, uid
	if namespace != "" {
		meta["namespace"] = namespace
	}
	v["metadata"] = meta
	v["apiVersion"], v["kind"] = k.APIVersion, k.Kind
	return v
}
