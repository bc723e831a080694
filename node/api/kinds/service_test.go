package kinds

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

func TestAServiceShowsOnlyAddressesThatAnswer(t *testing.T) {
	const (
		external = "conditions: [{type: ExternalIPsAssigned, status: '%s', message: because}]"
		ingress  = "loadBalancer: {ingress: [{ip: 192.0.2.1}, {hostname: lb.example}]}"
	)
	for _, test := range []struct{ spec, status, column, said string }{
		{"type: LoadBalancer", "conditions: [{type: LoadBalancerAssigned, status: 'False', message: because}]", "<pending>", "is pending: because"},
		{"type: LoadBalancer, ipFamilyPolicy: PreferDualStack", ingress, "192.0.2.1,lb.example", ""},
		{"type: LoadBalancer, externalIPs: [192.0.2.1, 192.0.2.2]", ingress + ", " + fmt.Sprintf(external, "True"), "192.0.2.1,lb.example,192.0.2.2", ""},
		{"externalIPs: [192.0.2.1, 192.0.2.2]", fmt.Sprintf(external, "False"), "<pending>", "spec.externalIPs: because"},
		{"type: LoadBalancer, loadBalancerClass: other", "", "<pending>", "to the controller of that class"},
		{"loadBalancerIP: 192.0.2.1", ingress, "<none>", "spec.loadBalancerIP: has no effect"},
		{"loadBalancerSourceRanges: [192.0.2.0/24]", "", "<none>", "spec.loadBalancerSourceRanges: has no effect"},
		{"ipFamilies: [IPv6]", "", "<none>", "IPv4 only"},
	} {
		var s corev1.Service
		if err := yaml.UnmarshalStrict([]byte("{spec: {"+test.spec+"}, status: {"+test.status+"}}"), &s); err != nil {
			t.Fatal(err)
		}
		said := strings.Join(append(adviseService(&s), Pending(&s)...), "\n")
		if got := externalAddresses(&s); got != test.column || !strings.Contains(said, test.said) || test.said == "" && said != "" {
			t.Errorf("%s: the column has %q and users are told %q; want %q and %q", test.spec, got, said, test.column, test.said)
		}
	}
}
