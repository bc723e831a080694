package convert

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func TestAnAddressGoesOnFollowingTheServiceThatItFollows(t *testing.T) {
	const address, dns = "192.0.2.240", "services:\n  dns: {image: a, ports: ['53:53/udp']%s}\n"
	o := options()
	o.Address = address
	up := func(file, want, warning string) {
		t.Helper()
		plan := Project(load(t, file), o)
		var got []string
		for _, b := range Live(plan.Objects()).Balancers() {
			got = append(got, serviceAndPolicy(b))
		}
		if notes := fmt.Sprint(plan.Notes); strings.Join(got, " ") != want || !strings.Contains(notes, warning) || warning == "" && len(plan.Notes) > 0 {
			t.Errorf("got %v with %s, want %s with %q", got, notes, want, warning)
		}
		o.Cluster.Live = plan.Objects()
		for _, b := range o.Cluster.Live.OnlyBalancers() {
			_ = unstructured.SetNestedSlice(b.Object, []any{map[string]any{"ip": address}}, "status", "loadBalancer", "ingress")
		}
	}
	up(fmt.Sprintf(dns, ""), "dns=Local", "")
	up(fmt.Sprintf(dns, "")+"  app: {image: a, ports: ['80:80']}", "app=Cluster dns=Local", "")
	up(fmt.Sprintf(dns, "")+"  app: {image: a, ports: ['80:80'], x-holon: {client-address: true}}", "app=Local dns=Cluster", "")
	up(fmt.Sprintf(dns, ""), "dns=Local", "")
	up(fmt.Sprintf(dns, ", scale: 2"), "dns=Cluster", "no longer see")

	o.Cluster.Services = []corev1.Service{{
		ObjectMeta: metav1.ObjectMeta{Namespace: "mail", Name: "smtp"}, Spec: corev1.ServiceSpec{ExternalTrafficPolicy: "Local"},
		Status: corev1.ServiceStatus{LoadBalancer: corev1.LoadBalancerStatus{Ingress: []corev1.LoadBalancerIngress{{IP: address}}}},
	}}
	up(fmt.Sprintf(dns, ""), "dns=Cluster", "follows the Service mail/smtp")
	up("x-holon: {address: none}\n"+fmt.Sprintf(dns, ""), "", "not --address "+address)
}

func serviceAndPolicy(s *corev1.Service) string {
	return s.Labels[ServiceLabel] + "=" + string(s.Spec.ExternalTrafficPolicy)
}
