package valid

import (
	"errors"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// KeepDeleted is the annotation that says how long the volume of a deleted claim stays: on a claim for
// that claim, and on the Namespace kube-system for all others.
const KeepDeleted = "holon.dev/keep-deleted"

const keepMax = 365 * 24 * time.Hour

var errKeep = errors.New("must be a duration such as 72h or 30m, at most 8760h; 0 removes the data at once")

// ParseKeep reads the value of KeepDeleted.
func ParseKeep(text string) (time.Duration, error) {
	keep, err := time.ParseDuration(text)
	if err != nil || keep < 0 || keep > keepMax {
		return 0, errKeep
	}
	return keep, nil
}

// FormatKeep shows a wait as 24h, 23h59m or 40s. It rounds down, so that it never promises too much.
func FormatKeep(d time.Duration) string {
	if d < time.Minute {
		return d.Truncate(time.Second).String()
	}
	return strings.Replace(strings.TrimSuffix(d.Truncate(time.Minute).String(), "0s"), "h0m", "h", 1)
}

// validateKeep checks KeepDeleted among the annotations of the metadata at a path.
func validateKeep(annotations map[string]string, at *field.Path) field.ErrorList {
	text, set := annotations[KeepDeleted]
	if _, err := ParseKeep(text); set && err != nil {
		return field.ErrorList{field.Invalid(at.Child("annotations").Key(KeepDeleted), text, err.Error())}
	}
	return nil
}

// validateClusterKeep also refuses it on a Namespace where it would have no effect.
func validateClusterKeep(m *metav1.ObjectMeta) field.ErrorList {
	at := field.NewPath("metadata")
	if _, set := m.Annotations[KeepDeleted]; set && m.Name != metav1.NamespaceSystem {
		return field.ErrorList{field.Forbidden(at.Child("annotations").Key(KeepDeleted), "set it on a claim, or on the Namespace kube-system for the whole cluster")}
	}
	return validateKeep(m.Annotations, at)
}
