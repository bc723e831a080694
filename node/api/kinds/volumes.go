package kinds

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/cache"
	"holon/node/api/fields"
)

// claimKind and its kin: claims are stored, and volumes that users write; that of any other claim
// is derived of it. holon's own classes are given.
var claimKind = served(state.Claims, Kind{
	Verbs:  allVerbs,
	Fields: fields.Claim,
	Advise: adviceOn(func(c *corev1.PersistentVolumeClaim) []string { return adviseClaim(&c.Spec, field.NewPath("spec")) }),
	Carry:  carryVolume,
	columns: []metav1.TableColumnDefinition{
		nameColumn, column("Status"), column("Volume"), column("Capacity"), column("Access Modes"), column("StorageClass"),
		column("VolumeAttributesClass"), column("Age"), wide("VolumeMode"),
	},
	row: row(claimRow),
})

// adviseClaim says what another cluster would make of a claim, and this one does not.
func adviseClaim(s *corev1.PersistentVolumeClaimSpec, at *field.Path) (advice []string) {
	for i, mode := range s.AccessModes {
		if mode != corev1.ReadWriteOnce {
			advice = append(advice, fmt.Sprintf("%s: %s is honoured on one node: all pods of the claim run there, unless its volume is on NFS", at.Child("accessModes").Index(i), mode))
		}
	}
	return advice
}

// carryVolume leaves a claim what its binding has given it, if a client does not send it
// back. A converted claim keeps its class when its old manifest is applied again.
func carryVolume(obj, old runtime.Object) {
	now, was := obj.(*corev1.PersistentVolumeClaim), old.(*corev1.PersistentVolumeClaim)
	if now.Spec.VolumeName == "" {
		now.Spec.VolumeName = was.Spec.VolumeName
	}
	if first, converted := was.Annotations[valid.ConvertedFrom]; converted && first == Deref(now.Spec.StorageClassName) {
		now.Spec.StorageClassName = was.Spec.StorageClassName
	}
	for _, name := range []string{
		"pv.kubernetes.io/bind-completed", state.SelectedNode, "volume.kubernetes.io/storage-provisioner", valid.ConvertedFrom,
	} {
		if text, ok := was.Annotations[name]; ok {
			metav1.SetMetaDataAnnotation(&now.ObjectMeta, name, text)
		}
	}
}

// modes abbreviates access modes as kubectl's printer does.
func modes(list []corev1.PersistentVolumeAccessMode) string {
	short := make([]string, len(list))
	for i, mode := range list {
		short[i] = map[corev1.PersistentVolumeAccessMode]string{
			corev1.ReadWriteOnce: "RWO", corev1.ReadWriteMany: "RWX", corev1.ReadOnlyMany: "ROX",
		}[mode]
	}
	return strings.Join(short, ",")
}

func storageOf(list corev1.ResourceList) string {
	size, ok := list[corev1.ResourceStorage]
	if !ok {
		return ""
	}
	return size.String()
}

func claimRow(c *corev1.PersistentVolumeClaim) []any {
	return []any{
		c.Name, string(c.Status.Phase), c.Spec.VolumeName, storageOf(c.Status.Capacity), modes(c.Status.AccessModes), Deref(c.Spec.StorageClassName),
		"<unset>", age(c.CreationTimestamp), string(Deref(c.Spec.VolumeMode)),
	}
}

// VolumeIsOwn answers who would change or delete a volume that holon has made for a claim.
const VolumeIsOwn = "holon made this volume for a claim, and it goes with that; see also holon volume"

// OfClaim reports whether o is a PersistentVolume that follows from a claim, and that nobody stores.
func OfClaim(o cache.Object) bool { return o.Resource == state.Volumes && !state.WrittenVolume(o.Name) }

// adviseVolume says what another cluster would make of a volume, and this one does not.
func adviseVolume(v *corev1.PersistentVolume) (advice []string) {
	if v.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimDelete {
		advice = append(advice, "spec.persistentVolumeReclaimPolicy: Delete is honoured as Retain: holon deletes no files that it has not made")
	}
	return advice
}

var volumeKind = served(state.Volumes, Kind{
	Verbs:  allVerbs,
	Fields: fields.Volume,
	Advise: adviceOn(adviseVolume),
	columns: []metav1.TableColumnDefinition{
		nameColumn, column("Capacity"), column("Access Modes"), column("Reclaim Policy"), column("Status"), column("Claim"), column("StorageClass"),
		column("VolumeAttributesClass"), column("Reason"), column("Age"), wide("VolumeMode"),
	},
	row: row(func(v *corev1.PersistentVolume) []any {
		claim := ""
		if r := v.Spec.ClaimRef; r != nil {
			claim = r.Namespace + "/" + r.Name
		}
		return []any{
			v.Name, storageOf(v.Spec.Capacity), modes(v.Spec.AccessModes), string(v.Spec.PersistentVolumeReclaimPolicy), string(v.Status.Phase), claim,
			v.Spec.StorageClassName, "<unset>", v.Status.Reason, age(v.CreationTimestamp), string(Deref(v.Spec.VolumeMode)),
		}
	}),
})

// These answer who would change or delete one of holon's classes.
const (
	LocalClassIsOwn      = "the class " + valid.LocalClass + " is holon's own; make another one"
	ReplicatedClassIsOwn = "the class " + valid.ReplicatedClass + " is holon's own; make another one with the provisioner " + valid.ReplicatedProvisioner
)

var storageClassKind = served(state.StorageClasses, Kind{
	Verbs:  allVerbs,
	Fields: fields.StorageClass,
	columns: []metav1.TableColumnDefinition{
		nameColumn, column("Provisioner"), column("ReclaimPolicy"), column("VolumeBindingMode"), column("AllowVolumeExpansion"), column("Age"),
	},
	row: row(func(s *storagev1.StorageClass) []any {
		name := s.Name
		if s.Annotations["storageclass.kubernetes.io/is-default-class"] == "true" {
			name += " (default)"
		}
		return []any{name, s.Provisioner, string(Deref(s.ReclaimPolicy)), string(Deref(s.VolumeBindingMode)), Deref(s.AllowVolumeExpansion), age(s.CreationTimestamp)}
	}),
})
