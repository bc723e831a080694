package convert

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"
)

func setCondition(o *unstructured.Unstructured, kind string) {
	o.Object["status"] = map[string]any{"conditions": []any{map[string]any{"type": kind, "status": "True"}}}
}

func TestProgress(t *testing.T) {
	const (
		running = "status: {containerStatuses: [{state: {running: {}}}]}"
		ready   = "status: {containerStatuses: [{ready: true, state: {running: {}}}]}"
		crashed = "status: {containerStatuses: [{state: {terminated: {exitCode: 3}}}]}"
		looping = "status: {containerStatuses: [{lastState: {terminated: {exitCode: 3}}}]}"
		ended   = "status: {phase: Succeeded, containerStatuses: [{state: {terminated: {}}}]}"
	)
	s := Project(load(t, "services: {db: {image: db, healthcheck: {test: ping, interval: 10s, timeout: 1s}}}"), options()).Services[0]
	for name, tc := range map[string]struct {
		condition, pod, workload string
		want                     Progress
	}{
		"started":                 {Started, running, "", Progress{Met: true}},
		"not yet healthy":         {Healthy, running, "", Progress{State: "not healthy", Patience: 41 * time.Second}},
		"healthy":                 {Healthy, ready, "", Progress{Met: true}},
		"an older pod":            {Healthy, ready + "\nmetadata: {annotations: {" + RevisionAnnotation + ": x}}", "", Progress{State: "starting"}},
		"a deleted pod":           {Healthy, ready + "\nmetadata: {deletionTimestamp: 2026-01-01T00:00:00Z}", "", Progress{State: "starting"}},
		"still working":           {Completed, ready, "", Progress{State: "healthy"}},
		"will be retried":         {Completed, crashed, "", Progress{State: "exited (3)"}},
		"failed":                  {Completed, crashed, "Failed", Progress{State: "exited (3)", Failed: true}},
		"completed":               {Completed, "", "Complete", Progress{Met: true}},
		"ended, never healthy":    {Healthy, ended, "", endedEarly},
		"and its Job is complete": {Healthy, "", "Complete", endedEarly},
		"nor ready":               {Ready, ended, "Complete", endedEarly},
		"but it has run":          {Running, ended, "Complete", Progress{Met: true}},
		"it may yet die":          {Running, running, "", Progress{Met: true, Lives: "/0 "}},
		"it has died":             {Running, crashed, "", Progress{State: "exited (3)", Patience: stuckAfter}},
		"it keeps dying":          {Running, looping, "", Progress{State: "restarting (3)", Patience: stuckAfter}},
		"but it has started":      {Started, looping, "", Progress{Met: true}},
		"its node is away": {
			Healthy, "status: {reason: NodeUnreachable, message: n2, containerStatuses: [{ready: true, state: {running: {}}}]}", "",
			Progress{State: "NodeUnreachable: n2", Patience: stuckAfter},
		},
		"a long pull": {
			Started, "status: {containerStatuses: [{state: {waiting: {reason: Pulling, message: 3 MB}}}]}", "", Progress{State: "pulling"},
		},
		"a replicated volume": {
			Started, "status: {containerStatuses: [{state: {waiting: {reason: VolumeNotMounted, message: soon}}}]}", "",
			Progress{State: "waiting for its volume: soon", Patience: stuckAfter},
		},
		"no image": {
			Started, "status: {containerStatuses: [{state: {waiting: {reason: ErrImagePull, message: denied}}}]}", "",
			Progress{State: "ErrImagePull: denied", Patience: stuckAfter},
		},
		"no node": {
			Started, `status: {conditions: [{type: PodScheduled, status: "False", message: full}]}`, "",
			Progress{State: "pending: full", Patience: stuckAfter},
		},
	} {
		pod := corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{ReadinessProbe: &corev1.Probe{}}}}}
		pod.Annotations = map[string]string{RevisionAnnotation: revision(s.Workload)}
		if err := yaml.Unmarshal([]byte(tc.pod), &pod); err != nil {
			t.Fatal(err)
		}
		workload := s.Workload.DeepCopy()
		setCondition(workload, tc.workload)
		if got := s.Progress(tc.condition, workload, []corev1.Pod{pod}); got != tc.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tc.want)
		}
	}
}
