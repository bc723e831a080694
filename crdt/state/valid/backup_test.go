package valid

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
)

func TestBackupPolicy(t *testing.T) {
	for _, c := range []struct {
		mode, limit string
		want        BackupPolicy
		errors      int
	}{
		{"stop", "90s", BackupPolicy{BackupStop, 90 * time.Second}, 0},
		{"none", "1ms", BackupPolicy{BackupNone, time.Millisecond}, 0},
		{"off", "30", BackupPolicy{"", DefaultFreezeLimit}, 2},
		{"", "0s", BackupPolicy{"", DefaultFreezeLimit}, 2},
		{"live", "11m", BackupPolicy{BackupLive, DefaultFreezeLimit}, 1},
	} {
		got, errs := parseBackupPolicy(map[string]string{BackupModeAnnotation: c.mode, FreezeLimitAnnotation: c.limit}, nil)
		if got != c.want || len(errs) != c.errors {
			t.Errorf("%q, %q: %+v and %v, want %+v and %d errors", c.mode, c.limit, got, errs, c.want, c.errors)
		}
	}
}

func TestBackupHooks(t *testing.T) {
	pod := &corev1.PodSpec{Containers: []corev1.Container{{Name: "db"}, {Name: "side"}, {Name: "idle"}}}
	notes := Extras{BackupBeforeAnnotation: `[ "$A" ] && dump`, BackupBeforeAnnotation + ".side": `[ "/app", "dump"]`}
	for container, want := range map[string][]string{"db": {"sh", "-c", `[ "$A" ] && dump`}, "side": {"/app", "dump"}, "idle": nil} {
		if got := notes.BackupHook(BackupBeforeAnnotation, pod, container); !slices.Equal(got, want) {
			t.Errorf("%s runs %q, want %q", container, got, want)
		}
	}
	bad := map[string]string{BackupBeforeAnnotation: " ", BackupAfterAnnotation: `["a", 1]`, BackupAfterAnnotation + ".nobody": "true"}
	if errs := validateExtras(bad, pod, nil); len(errs) != len(bad) || len(validateExtras(notes, pod, nil)) != 0 {
		t.Errorf("refused: %v", errs)
	}
}
