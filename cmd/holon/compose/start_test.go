package compose

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/compose-spec/compose-go/v2/types"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/cmd/holon/compose/convert"
)

func TestAContainerMustStayUpToCountAsStarted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		web := types.ServiceConfig{Name: "web"}
		web.Image = "web"
		plan := convert.Project(&types.Project{Name: "shop", Services: types.Services{"web": web}}, convert.Options{Namespace: "shop"})
		service := &plan.Services[0]
		live := convert.Live{service.Workload}
		var pod corev1.Pod
		pod.Annotations, _, _ = unstructured.NestedStringMap(service.Workload.Object, "spec", "template", "metadata", "annotations")
		pod.Status.ContainerStatuses = []corev1.ContainerStatus{{State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}}
		begin := func(before ...corev1.Pod) *starter {
			s := &starter{plan: plan, before: live, begun: live, workloads: live, since: map[trouble]time.Time{}, alive: map[string]life{}}
			s.trust(before)
			s.pods = []corev1.Pod{pod}
			return s
		}
		expect := func(s *starter, why string, want bool) {
			t.Helper()
			if met, err := s.meets(service, convert.Running); met != want || err != nil {
				t.Errorf("%s: %v, %v", why, met, err)
			}
		}
		expect(begin(pod), "it ran before up", true)
		s := begin()
		expect(s, "it is new", false)
		time.Sleep(settleTime)
		pod.Status.ContainerStatuses[0].RestartCount++
		expect(s, "it has been restarted meanwhile", false)
		time.Sleep(settleTime)
		expect(s, "it has stayed up", true)
		expect(begin(pod), "it ran before up, between two crashes", false)
	})
}
