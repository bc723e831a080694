package valid

import (
	"path"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// VolumeNode is the annotation of a PersistentVolume that names the node with its data.
const VolumeNode = "holon.dev/node"

// VolumeMount is the annotation of a PersistentVolume that names the mount which has its data, as NODE:/PATH.
const VolumeMount = "holon.dev/mount"

// DefaultVolume fills in what a PersistentVolume does not say.
func DefaultVolume(v *corev1.PersistentVolume) {
	orDefault(&v.Spec.PersistentVolumeReclaimPolicy, corev1.PersistentVolumeReclaimRetain)
	setDefault(&v.Spec.VolumeMode, corev1.PersistentVolumeFilesystem)
	if v.Spec.HostPath != nil {
		setDefault(&v.Spec.HostPath.Type, corev1.HostPathUnset)
	}
}

// Volume says what is wrong with a PersistentVolume that a user writes.
func Volume(v *corev1.PersistentVolume) field.ErrorList {
	errs := validateMetadata(&v.ObjectMeta, false, apivalidation.NameIsDNSSubdomain)
	s, at := &v.Spec, field.NewPath("spec")
	if len(s.AccessModes) == 0 {
		errs = append(errs, field.Required(at.Child("accessModes"), ""))
	}
	for i, mode := range s.AccessModes {
		errs = append(errs, oneOf(mode, at.Child("accessModes").Index(i), corev1.ReadWriteOnce, corev1.ReadWriteMany, corev1.ReadOnlyMany, corev1.ReadWriteOncePod)...)
	}
	size, ok := s.Capacity[corev1.ResourceStorage]
	switch sizeAt := at.Child("capacity").Key(string(corev1.ResourceStorage)); {
	case !ok:
		errs = append(errs, field.Required(sizeAt, ""))
	case size.Sign() <= 0:
		errs = append(errs, field.Invalid(sizeAt, size.String(), "must be greater than zero"))
	}
	if s.StorageClassName != "" {
		errs = append(errs, invalids(at.Child("storageClassName"), s.StorageClassName, apivalidation.NameIsDNSSubdomain(s.StorageClassName, false))...)
	}
	if mode := s.VolumeMode; mode != nil && *mode != corev1.PersistentVolumeFilesystem {
		errs = append(errs, field.Forbidden(at.Child("volumeMode"), "only Filesystem is served"))
	}
	if policy := s.PersistentVolumeReclaimPolicy; policy == corev1.PersistentVolumeReclaimRecycle {
		errs = append(errs, field.Forbidden(at.Child("persistentVolumeReclaimPolicy"), "holon deletes no files that it has not made; use Retain"))
	} else {
		errs = append(errs, oneOf(policy, at.Child("persistentVolumeReclaimPolicy"), corev1.PersistentVolumeReclaimRetain, corev1.PersistentVolumeReclaimDelete)...)
	}
	errs = append(errs, validateMountOptions(s, at.Child("mountOptions"))...)
	return append(errs, validateVolumePlace(s, at)...)
}

// validateVolumePlace checks where the files of a volume are.
func validateVolumePlace(s *corev1.PersistentVolumeSpec, at *field.Path) (errs field.ErrorList) {
	switch local := at.Child("local"); {
	case s.NFS != nil && (s.HostPath != nil || s.Local != nil):
		errs = append(errs, field.Forbidden(at.Child("nfs"), "may not specify more than 1 volume type"))
	case s.NFS != nil:
		errs = append(errs, validateNFS(s.NFS, at.Child("nfs"))...)
	case s.HostPath == nil && s.Local == nil:
		errs = append(errs, field.Required(at, "must specify a volume type: hostPath, local or nfs"))
	case s.HostPath != nil && s.Local != nil:
		errs = append(errs, field.Forbidden(local, "may not specify more than 1 volume type"))
	case s.Local == nil:
		errs = append(errs, validateHostPath(s.HostPath, at.Child("hostPath"))...)
	case s.Local.Path == "":
		errs = append(errs, field.Required(local.Child("path"), ""))
	case !path.IsAbs(s.Local.Path):
		errs = append(errs, field.Invalid(local.Child("path"), s.Local.Path, "must be an absolute path"))
	case slices.Contains(strings.Split(s.Local.Path, "/"), ".."):
		errs = append(errs, field.Invalid(local.Child("path"), s.Local.Path, "must not contain '..'"))
	}
	required := at.Child("nodeAffinity", "required")
	switch affinity := s.NodeAffinity; {
	case affinity == nil:
		if s.Local != nil {
			errs = append(errs, field.Required(at.Child("nodeAffinity"), "Local volume requires node affinity"))
		}
	case affinity.Required == nil:
		errs = append(errs, field.Required(required, "must specify required node constraints"))
	case len(affinity.Required.NodeSelectorTerms) == 0:
		errs = append(errs, field.Required(required.Child("nodeSelectorTerms"), "must have at least one node selector term"))
	default:
		for i := range affinity.Required.NodeSelectorTerms {
			errs = append(errs, validateNodeTerm(&affinity.Required.NodeSelectorTerms[i], required.Child("nodeSelectorTerms").Index(i))...)
		}
	}
	return errs
}

// ownVolumeRE matches the names of the volumes that holon makes for its own claims.
var ownVolumeRE = regexp.MustCompile(`^pvc-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}(-|$)`)

// VolumeCreate refuses a name that would be taken for that of holon's own volumes.
func VolumeCreate(v *corev1.PersistentVolume) field.ErrorList {
	if !ownVolumeRE.MatchString(v.Name) {
		return nil
	}
	return field.ErrorList{field.Forbidden(field.NewPath("metadata", "name"), "pvc-<UID> is the name of a volume that holon makes for a claim; use another one")}
}

// VolumeUpdate says what may not change of a PersistentVolume: where its data is.
func VolumeUpdate(v, old *corev1.PersistentVolume) (errs field.ErrorList) {
	at := field.NewPath("spec")
	if !equality.Semantic.DeepEqual(v.Spec.PersistentVolumeSource, old.Spec.PersistentVolumeSource) {
		errs = append(errs, field.Forbidden(at.Child("persistentvolumesource"), "spec.persistentvolumesource is immutable after creation"))
	}
	if old.Spec.NodeAffinity != nil && !equality.Semantic.DeepEqual(v.Spec.NodeAffinity, old.Spec.NodeAffinity) {
		errs = append(errs, field.Forbidden(at.Child("nodeAffinity"), "field is immutable"))
	}
	return errs
}
