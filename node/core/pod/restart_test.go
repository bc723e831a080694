package pod

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/runtime"
)

func TestAnEndThatTheDaemonHasNotSeenIsNoCrash(t *testing.T) {
	template := &corev1.PodTemplateSpec{Spec: corev1.PodSpec{RestartPolicy: corev1.RestartPolicyAlways, Containers: []corev1.Container{{Name: "app"}}}}
	p := Pod{Template: template, Memory: new(Memory)}
	// The reboot has ended attempt 4. After that, as ever, the first crash has no back-off and the second has.
	for i, wantsWait := range []bool{false, false, true} {
		now := time.Duration(i+1) * time.Second
		p.Seen = []runtime.ContainerStatus{{Name: "app", State: runtime.Exited, ExitCode: 143, Attempt: 4 + i}}
		p.Watch(now, true, true)
		if _, waits := p.NextRestart(now); waits != wantsWait {
			t.Errorf("after attempt %d it waits: %v", 4+i, waits)
		}
		if s, _ := p.Report(now, true, new(Trouble)); s.Containers[0].Spared != 5 {
			t.Errorf("after attempt %d, %d are spared", 4+i, s.Containers[0].Spared)
		}
	}
}
