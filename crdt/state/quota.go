package state

import (
	corev1 "k8s.io/api/core/v1"

	"holon/crdt"
)

// DecodeQuota reads the spec of a ResourceQuota from its record; nil if it is gone.
func DecodeQuota(key Key, rec *crdt.Record) (*corev1.ResourceQuotaSpec, error) {
	var typed corev1.ResourceQuota
	_, ok, err := DecodeInto(key, rec, &typed)
	if err != nil || !ok {
		return nil, err
	}
	return &typed.Spec, nil
}
