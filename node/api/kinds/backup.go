package kinds

import (
	"cmp"
	"fmt"
	"path"
	"strings"

	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/fields"
)

var backupTargetKind = served(state.BackupTargets, Kind{
	Verbs:    allVerbs,
	Make:     func() runtime.Object { return &state.BackupTarget{} },
	Fields:   fields.BackupTarget,
	Validate: on(validBackupTarget), ValidateUpdate: onUpdate(validBackupTargetUpdate),
	columns: []metav1.TableColumnDefinition{nameColumn, column("URL"), column("Schedule"), column("Claims"), column("Objects"), column("Age")},
	row:     row(backupTargetRow),
})

var volumeSnapshotKind = served(state.VolumeSnapshots, Kind{
	Verbs:    allVerbs,
	Make:     func() runtime.Object { return &state.VolumeSnapshot{} },
	Fields:   fields.VolumeSnapshot,
	Validate: on(validVolumeSnapshot), ValidateUpdate: onUpdate(validVolumeSnapshotUpdate),
	columns: []metav1.TableColumnDefinition{
		nameColumn, column("ReadyToUse"), column("SourcePVC"), column("RestoreSize"), column("SnapshotClass"), column("Age"),
	},
	row: row(volumeSnapshotRow),
})

func backupTargetRow(t *state.BackupTarget) []any {
	current, wanted := 0, 0
	for _, c := range t.Status.Claims {
		if c.Phase != state.BackupExcluded {
			wanted++
		}
		if c.Phase == state.BackupCurrent {
			current++
		}
	}
	schedule := cmp.Or(t.Spec.Schedule, state.DefaultBackupSchedule)
	if t.Spec.Suspend {
		schedule = "suspended"
	}
	return []any{t.Name, t.Spec.URL, schedule, fmt.Sprintf("%d/%d", current, wanted), t.Status.Objects.Phase, age(t.CreationTimestamp)}
}

func volumeSnapshotRow(s *state.VolumeSnapshot) []any {
	size, class := "", s.Spec.Class
	if s.Status.RestoreSize != nil {
		size = s.Status.RestoreSize.String()
	}
	if s.Status.Backup != nil {
		class = s.Status.Backup.Target
	}
	return []any{s.Name, s.Status.ReadyToUse, s.Spec.Source.Claim, size, class, age(s.CreationTimestamp)}
}

func validBackupTarget(t *state.BackupTarget) field.ErrorList {
	errs := apivalidation.ValidateObjectMeta(&t.ObjectMeta, false, apivalidation.NameIsDNSLabel, field.NewPath("metadata"))
	at, spec := field.NewPath("spec"), &t.Spec
	if why := urlProblem(spec.URL); why != "" {
		errs = append(errs, field.Invalid(at.Child("url"), field.OmitValueType{}, why))
	}
	switch sftp := strings.HasPrefix(spec.URL, "sftp:"); {
	case sftp && spec.HostKey == "":
		errs = append(errs, field.Required(at.Child("hostKey"), "the server's public key, as `ssh-keyscan` prints it after the host; 'holon backup to' fills it in"))
	case !sftp && spec.HostKey != "":
		errs = append(errs, field.Forbidden(at.Child("hostKey"), "only an sftp: URL has one"))
	}
	if spec.SecretRef.Namespace == "" || spec.SecretRef.Name == "" {
		errs = append(errs, field.Required(at.Child("secretRef"), "the namespace and name of a Secret with "+state.BackupPassword))
	}
	if _, err := valid.Zone(spec.TimeZone); err != nil {
		errs = append(errs, field.Invalid(at.Child("timeZone"), spec.TimeZone, err.Error()))
	} else if _, err := spec.Times(); err != nil {
		errs = append(errs, field.Invalid(at.Child("schedule"), spec.Schedule, err.Error()))
	}
	if k := spec.Keep; min(k.Last, k.Hourly, k.Daily, k.Weekly, k.Monthly, k.Yearly) < 0 {
		errs = append(errs, field.Invalid(at.Child("keep"), k, "must not be negative"))
	}
	return errs
}

// urlProblem finds what can be seen without connecting. The node that opens the URL reports the rest.
func urlProblem(url string) string {
	scheme, rest, _ := strings.Cut(url, ":")
	switch user, _, login := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(strings.TrimPrefix(rest, "https:"), "http:"), "//"), "@"); {
	case scheme == "dir":
		if node, dir, _ := strings.Cut(rest, ":"); node == "" || !path.IsAbs(dir) {
			return "must be dir:NODE:/PATH"
		}
	case scheme != "s3" && scheme != "sftp" || rest == "":
		return "must be dir:NODE:/PATH, s3:https://HOST/BUCKET or sftp:USER@HOST:PATH"
	case login && strings.Contains(user, ":"):
		return "must not contain a password: put it into the Secret"
	}
	return ""
}

func validBackupTargetUpdate(t, old *state.BackupTarget) field.ErrorList {
	if t.Spec.URL == old.Spec.URL {
		return nil
	}
	return field.ErrorList{field.Forbidden(field.NewPath("spec", "url"), "cannot be changed, since the backups are there; create another BackupTarget")}
}

func validVolumeSnapshot(s *state.VolumeSnapshot) field.ErrorList {
	errs := apivalidation.ValidateObjectMeta(&s.ObjectMeta, true, apivalidation.NameIsDNSSubdomain, field.NewPath("metadata"))
	if s.Spec.Source.Claim == "" {
		errs = append(errs, field.Required(field.NewPath("spec", "source", "persistentVolumeClaimName"), ""))
	}
	return errs
}

func validVolumeSnapshotUpdate(s, old *state.VolumeSnapshot) field.ErrorList {
	if s.Spec == old.Spec {
		return nil
	}
	return field.ErrorList{field.Forbidden(field.NewPath("spec"), "the spec of a VolumeSnapshot cannot be changed; create another one")}
}
