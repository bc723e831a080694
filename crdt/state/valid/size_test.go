package valid

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

func TestASizeThatWasNeverReachedCanBeLowered(t *testing.T) {
	storage := func(size string) corev1.ResourceList { return corev1.ResourceList{"storage": resource.MustParse(size)} }
	for _, c := range []struct {
		provisioner, has, to string
		allowed              bool
	}{
		{ReplicatedProvisioner, "1Gi", "2Gi", true},
		{ReplicatedProvisioner, "1Gi", "1Gi", true},
		{ReplicatedProvisioner, "954Mi", "1G", true}, // what it was made for
		{ReplicatedProvisioner, "1Gi", "1G", false},
		{ReplicatedProvisioner, "32Gi", "1Gi", false},
		{LocalProvisioner, "32Gi", "1Gi", true},
		{"", "0", "1Gi", true},
		{"", "500Gi", "1Gi", false},
		{"", "500Gi", "33Gi", true},
	} {
		old := &corev1.PersistentVolumeClaim{}
		old.Annotations = map[string]string{"volume.kubernetes.io/storage-provisioner": c.provisioner}
		old.Spec.Resources.Requests, old.Status.Capacity = storage("32Gi"), storage(c.has)
		now := old.DeepCopy()
		now.Spec.Resources.Requests = storage(c.to)
		if errs := ClaimUpdate(now, old); (len(errs) == 0) != c.allowed {
			t.Errorf("%+v: %v", c, errs)
		}
		old.Status.Conditions = []corev1.PersistentVolumeClaimCondition{{Type: corev1.PersistentVolumeClaimFileSystemResizePending}}
		if c.provisioner == ReplicatedProvisioner && ClaimUpdate(now, old) == nil {
			t.Errorf("%+v: lowered although its image has grown", c)
		}
	}
}
