package backup

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state"
	"holon/node/api/holonv1"
)

func TestATimeStandsForItsLastInstant(t *testing.T) {
	now := time.Date(2026, 3, 10, 12, 0, 0, 0, time.FixedZone("", 3600))
	for text, want := range map[string]string{
		"2026-03-01":           "2026-03-01T22:59:59.999999999Z",
		"2026-03-01 14:30":     "2026-03-01T13:30:59.999999999Z",
		"2026-03-01T14:30:05Z": "2026-03-01T14:30:05.999999999Z",
		"36h":                  "2026-03-08T23:00:00Z",
		"7d":                   "2026-03-03T11:00:00Z",
		"-1h":                  "", "yesterday": "", "": "",
	} {
		if got, err := parseTime(text, now); (err != nil) != (want == "") || err == nil && got.UTC().Format(time.RFC3339Nano) != want {
			t.Errorf("%q: %v, %v; want %q", text, got, err, want)
		}
	}
}

// During a split, another change of the claim may win. Its volume must not be reported as the restored one.
func TestAnotherVolumeIsNotTakenForTheRestoredOne(t *testing.T) {
	f := filling{name: "db", from: &holonv1.RestorePoint{Ref: "ours"}, inPlace: true}
	for ref, restored := range map[string]bool{"ours": true, "theirs": false, "": false} {
		volume := (&state.Claim{Binding: state.Binding{Round: 1, Restore: ref}}).NextVolume()
		claims := []corev1.PersistentVolumeClaim{{ObjectMeta: metav1.ObjectMeta{Name: "db"}, Spec: corev1.PersistentVolumeClaimSpec{VolumeName: volume}}}
		if text, over, err := f.look(claims, nil, time.Time{}); !over || strings.Contains(text, "restored") != restored || (err == nil) != restored {
			t.Errorf("bound to %s: %q, %v, %v", volume, text, over, err)
		}
	}
}
