package valid

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"
)

func balancerOf(t *testing.T, text string) *corev1.Service {
	s := &corev1.Service{Spec: corev1.ServiceSpec{Type: corev1.ServiceTypeLoadBalancer}}
	if err := yaml.UnmarshalStrict([]byte("{"+text+"}"), s); err != nil {
		t.Fatal(err)
	}
	return s
}

func TestAWishThatCannotBeReadIsRefusedOnce(t *testing.T) {
	for text, want := range map[string]string{
		"spec: {loadBalancerIP: 192.0.2}":                                                             "spec.loadBalancerIP",
		"spec: {type: ClusterIP, externalIPs: ['fe80::1%eth0']}":                                      "spec.externalIPs",
		"spec: {loadBalancerSourceRanges: [192.0.2.1]}":                                               "must be a network",
		"spec: {ipFamilies: [IPv4, IPv4]}":                                                            "each at most once",
		"spec: {ipFamilyPolicy: Both}":                                                                "spec.ipFamilyPolicy",
		"metadata: {annotations: {metallb.io/loadBalancerIPs: '192.0.2.1,192.0.2.2'}}":                "at most one IPv4",
		"metadata: {annotations: {metallb.io/loadBalancerIPs: '::1'}}, spec: {loadBalancerIP: '::2'}": "differs from",
		"metadata: {annotations: {service.beta.kubernetes.io/load-balancer-source-ranges: lan}}":      "must be a network",
	} {
		s := balancerOf(t, text)
		if got := fmt.Sprint(ServiceUpdate(s, balancerOf(t, ""))); !strings.Contains(got, want) || len(ServiceCreate(s)) != 1 {
			t.Errorf("%s: got %s, want %q", text, got, want)
		}
		if errs := append(ServiceUpdate(s, s), ServiceUpdate(balancerOf(t, ""), s)...); len(errs) > 0 {
			t.Errorf("%s, stored by an earlier version, cannot be edited: %v", text, errs)
		}
	}
	if errs := ServiceCreate(balancerOf(t, "spec: {loadBalancerClass: other, loadBalancerIP: theirs}")); len(errs) > 0 {
		t.Errorf("the fields of another class are judged: %v", errs)
	}
}

func TestTheFieldOfSourceRangesCountsBeforeTheAnnotation(t *testing.T) {
	const noted = "metadata: {annotations: {service.beta.kubernetes.io/load-balancer-source-ranges: '10.1.2.3/8, 2001:db8::/32'}}"
	for text, want := range map[string]string{
		noted: "[10.0.0.0/8 2001:db8::/32]", noted + ", spec: {loadBalancerSourceRanges: [' 192.0.2.7/32']}": "[192.0.2.7/32]",
	} {
		if w, errs := WishOf(balancerOf(t, text)); fmt.Sprint(w.Sources) != want || len(errs) > 0 {
			t.Errorf("%s: got %v, %v; want %s", text, w.Sources, errs, want)
		}
	}
}

func TestTheAllowedPortsAreSetOnKubeSystem(t *testing.T) {
	check := func(name, text string) string {
		return fmt.Sprint(Namespace(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Annotations: map[string]string{BalancerPorts: text}}}))
	}
	for text, ok := range map[string]bool{
		"none": true, "53, 80,1024 - 65535": true, "": false, "0": false, "90-80": false, "65536": false, "53/udp": false,
		strings.Repeat("1,", portRangesMax) + "1": false,
	} {
		if got := check("kube-system", text); (got == "[]") != ok {
			t.Errorf("%q: %s", text, got)
		}
	}
	if got := check("shop", "22"); !strings.Contains(got, "set it on the Namespace kube-system") {
		t.Errorf("on another Namespace: %s", got)
	}
}
