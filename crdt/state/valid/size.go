package valid

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Bounds of the size of a replicated volume. It is a multiple of sizeUnit.
const (
	sizeUnit        = 1 << 20
	ReplicatedLeast = 16 << 20 // below that, ext4 has no room for a journal and files
	ReplicatedMost  = 16 << 40
)

// LocalProvisioner makes the volumes of LocalClass.
const LocalProvisioner = "holon.dev/local"

// ImageSize is the size of a replicated volume for a request of some bytes.
func ImageSize(request int64) int64 {
	return (min(max(request, ReplicatedLeast), ReplicatedMost) + sizeUnit - 1) / sizeUnit * sizeUnit
}

// keepsSize lets a request be lowered as far as the volume has not grown, so that a slip can be taken back. A claim without a volume
// has not, and a local volume has no size.
func keepsSize(c, old *corev1.PersistentVolumeClaim, at *field.Path) field.ErrorList {
	now, has := c.Spec.Resources.Requests.Storage(), old.Status.Capacity.Storage()
	imageGrown := slices.ContainsFunc(old.Status.Conditions, func(c corev1.PersistentVolumeClaimCondition) bool {
		return c.Type == corev1.PersistentVolumeClaimFileSystemResizePending
	})
	switch provisioner := old.Annotations["volume.kubernetes.io/storage-provisioner"]; {
	case now.Cmp(*old.Spec.Resources.Requests.Storage()) >= 0:
	case imageGrown:
		return field.ErrorList{field.Forbidden(at, "the volume's image has grown to the request already, and cannot shrink; its file system follows at its next mount")}
	case now.Cmp(*has) >= 0, provisioner == LocalProvisioner:
	case provisioner == ReplicatedProvisioner && has.CmpInt64(ImageSize(now.Value())) <= 0:
	default:
		return field.ErrorList{field.Forbidden(at, fmt.Sprintf("field can not be less than status.capacity: the volume has %s, and cannot shrink", has))}
	}
	return nil
}
