package valid

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// RestoreFrom is the annotation with which a new claim names the backup that it is filled from.
const RestoreFrom = "holon.dev/restore-from"

// RestoredFrom stays on a restored claim, and names the backup that it began with. Until the claim has backups
// of its own, that is the best there is.
const RestoredFrom = "holon.dev/restored-from"

const snapshotGroup = "snapshot.storage.k8s.io"

// BackupRef locates one backup of a claim: the BackupTarget, the repository there, and restic's ID of the snapshot.
type BackupRef struct{ Target, Cluster, Namespace, Claim, UID, ID string }

func (r BackupRef) String() string {
	return strings.Join([]string{r.Target, r.Cluster, r.Namespace, r.Claim, r.UID, r.ID}, "/")
}

// Every part is the name of a folder at the target, so none may be "..". A pattern that counted up to the limit would take a lot of memory.
const backupFolderMax = 253

var (
	backupFolderRE = regexp.MustCompile(`^[A-Za-z0-9][-.A-Za-z0-9]*$`)
	backupIDRE     = regexp.MustCompile(`^[0-9a-f]{64}$`)
)

// IsBackupFolder reports whether a name can be a part of a BackupRef.
func IsBackupFolder(name string) bool {
	return len(name) <= backupFolderMax && backupFolderRE.MatchString(name)
}

// ParseBackupRef reads what BackupRef.String writes.
func ParseBackupRef(text string) (BackupRef, error) {
	p := strings.Split(text, "/")
	if len(p) != 6 || slices.ContainsFunc(p, func(part string) bool { return !IsBackupFolder(part) }) || !backupIDRE.MatchString(p[5]) {
		return BackupRef{}, fmt.Errorf("%q does not name a backup as TARGET/CLUSTER/NAMESPACE/CLAIM/UID/ID", text)
	}
	return BackupRef{p[0], p[1], p[2], p[3], p[4], p[5]}, nil
}

var restoreFromAt = field.NewPath("metadata", "annotations").Key(RestoreFrom)

// validateSource checks what a new claim is to be filled from.
func validateSource(c *corev1.PersistentVolumeClaim) (errs field.ErrorList) {
	at, s := field.NewPath("spec"), &c.Spec
	var names []string
	snapshot := func(at *field.Path, group *string, kind, name string) {
		if group == nil || *group != snapshotGroup || kind != "VolumeSnapshot" {
			errs = append(errs, field.Forbidden(at, "only a VolumeSnapshot (apiGroup "+snapshotGroup+") can fill a volume; "+
				"to copy a claim, back it up first"))
		}
		errs = append(errs, invalids(at.Child("name"), name, apivalidation.NameIsDNSSubdomain(name, false))...)
		names = append(names, name)
	}
	if from := s.DataSource; from != nil {
		snapshot(at.Child("dataSource"), from.APIGroup, from.Kind, from.Name)
	}
	if from := s.DataSourceRef; from != nil {
		snapshot(at.Child("dataSourceRef"), from.APIGroup, from.Kind, from.Name)
	}
	if len(names) == 2 && names[0] != names[1] {
		errs = append(errs, field.Invalid(at.Child("dataSourceRef", "name"), names[1], "must match dataSource"))
	}
	ref, annotated := c.Annotations[RestoreFrom]
	if _, err := ParseBackupRef(ref); annotated && err != nil {
		errs = append(errs, field.Invalid(restoreFromAt, ref, "must be TARGET/CLUSTER/NAMESPACE/CLAIM/UID/ID"))
	}
	ownVolume := s.VolumeName != "" || s.Selector != nil || s.StorageClassName != nil && *s.StorageClassName == ""
	if ownVolume && (annotated || len(names) > 0) {
		errs = append(errs, field.Forbidden(at, "a backup is restored into a new volume, not into a PersistentVolume that you defined; "+
			"leave out volumeName, selector and the empty storageClassName"))
	}
	return errs
}

// keepsSource refuses to name a backup for a claim that exists.
func keepsSource(c, old *corev1.PersistentVolumeClaim) field.ErrorList {
	if ref := c.Annotations[RestoreFrom]; ref != "" && ref != old.Annotations[RestoreFrom] {
		return field.ErrorList{field.Forbidden(restoreFromAt, "only a new claim can have it; use 'holon restore'")}
	}
	return nil
}

// templateWithoutSource refuses a claim template that names a backup: nobody checks rights and versions when its claims are made.
func templateWithoutSource(t *corev1.PersistentVolumeClaim, at *field.Path) field.ErrorList {
	if _, annotated := t.Annotations[RestoreFrom]; annotated || t.Spec.DataSource != nil || t.Spec.DataSourceRef != nil {
		return field.ErrorList{field.Forbidden(at, "a template cannot name a backup; create the claims with a dataSource first, "+
			"named TEMPLATE-SET-ORDINAL")}
	}
	return nil
}
