package state

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt"
)

// DecodeQuota reads the spec of a ResourceQuota from its record; nil if it is gone.
func DecodeQuota(key Key, rec *crdt.Record) (*corev1.ResourceQuotaSpec, error) {
	obj, ok, err := DecodeObject(rec)
	if err != nil || !ok {
		return nil, err
	}
	var typed corev1.ResourceQuota
	if err := Convert(obj.Value, &typed); err != nil {
		return nil, fmt.Errorf("%s: %w", key, err)
	}
	return &typed.Spec, nil
}
