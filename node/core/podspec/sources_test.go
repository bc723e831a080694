package podspec

import (
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/network"
)

// stored are Sources that know records and nothing else.
type stored map[state.Key]*crdt.Record

func (s stored) Record(key state.Key) *crdt.Record { return s[key] }

func (stored) Volume(*state.ClaimUse) (string, error) { return "", errors.New("no claims") }

func (stored) Marks() (labels, annotations map[string]any) { return nil, nil }

func (stored) Timed() bool { return false }

func (stored) API() network.Service { return network.Service{} }

func (stored) Services(string) []network.Service { return nil }

func (s stored) put(t *testing.T, key state.Key, value map[string]any) {
	registers, err := state.Builtin().Of(key).Flatten(value)
	if err != nil {
		t.Fatal(err)
	}
	at := crdt.Write{Dot: crdt.Dot{Replica: crdt.ReplicaID{1}, Counter: 1}, Stamp: crdt.Stamp{Time: 1, Replica: crdt.ReplicaID{1}}}
	if s[key], err = s[key].Set(crdt.UID{1}, at, registers); err != nil {
		t.Fatal(err)
	}
}

// TestAVolumeThatCannotBeHad keeps a pod from starting, and the files of one that runs follow
// their objects all the same.
func TestAVolumeThatCannotBeHad(t *testing.T) {
	here := stored{}
	here.put(t, state.MakeKey(state.ConfigMaps, "ns", "here"), map[string]any{"data": map[string]any{"a": "b"}})
	of := func(name string) corev1.Volume {
		source := &corev1.ConfigMapVolumeSource{LocalObjectReference: corev1.LocalObjectReference{Name: name}}
		return corev1.Volume{Name: name, VolumeSource: corev1.VolumeSource{ConfigMap: source}}
	}
	pod := Pod{
		Workload: &state.Workload{Namespace: "ns"}, Name: "web-1", Begun: []bool{true}, Sources: here,
		Template: &corev1.PodTemplateSpec{
			ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"app": "web"}},
			Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "app"}}, Volumes: []corev1.Volume{of("gone"), of("here")}},
		},
	}
	const gone = `volume gone: configmap "gone" not found`
	if spec, _, err := pod.Spec(); spec != nil || err == nil || err.Error() != gone {
		t.Errorf("to start it is %v, %v", spec, err)
	}
	spec, _, err := pod.Files()
	if err == nil || err.Error() != gone || len(spec.Volumes) != 1 || string(spec.Volumes[0].Files[0].Data) != "b" {
		t.Errorf("to go on it is %+v, %v", spec, err)
	}
	pod.Template.Spec.Volumes = pod.Template.Spec.Volumes[1:]
	if spec, _, err := pod.Spec(); err != nil || spec.Hostname != "web-1" || len(spec.Containers) != 1 {
		t.Errorf("without it, it is %+v, %v", spec, err)
	}
}
