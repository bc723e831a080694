package valid

import (
	"fmt"
	"strings"
	"testing"

	networkingv1 "k8s.io/api/networking/v1"
	"sigs.k8s.io/yaml"
)

func TestNetworkPolicy(t *testing.T) {
	for spec, want := range map[string]string{
		``:           "[Ingress] <nil>",
		`egress: []`: "[Ingress] <nil>",
		`egress: [{ports: [{port: 1, endPort: 1}]}]`:                            "[Ingress Egress] <nil>",
		`policyTypes: [Egress], ingress: [{}]`:                                  "[Egress] <nil>",
		`policyTypes: [egress]`:                                                 "policyTypes[0]: Unsupported value",
		`policyTypes: [Egress, Egress, Egress]`:                                 "more than two",
		`podSelector: {matchLabels: {"a b": c}}`:                                "spec.podSelector.matchLabels",
		`ingress: [{ports: [{protocol: ICMP}]}]`:                                "protocol: Unsupported value",
		`ingress: [{ports: [{port: 0}]}]`:                                       "between 1 and 65535",
		`ingress: [{ports: [{port: "80"}]}]`:                                    "at least one letter",
		`ingress: [{ports: [{endPort: 80}]}]`:                                   "`port` is not specified",
		`ingress: [{ports: [{port: web, endPort: 80}]}]`:                        "non-numeric",
		`ingress: [{ports: [{port: 81, endPort: 80}]}]`:                         "greater than or equal",
		`egress: [{ports: [{port: 81, endPort: 65536}]}]`:                       "between 1 and 65535",
		`ingress: [{from: [{}]}]`:                                               "from[0]: Required",
		`egress: [{to: [{podSelector: {}, ipBlock: {cidr: 10.0.0.0/8}}]}]`:      "to[0]: Forbidden",
		`egress: [{to: [{namespaceSelector: {matchLabels: {a: "b c"}}}]}]`:      "namespaceSelector.matchLabels",
		`egress: [{to: [{ipBlock: {cidr: 10.0.0.1}}]}]`:                         "valid CIDR",
		`egress: [{to: [{ipBlock: {cidr: 10.0.0.0/8, except: [x]}}]}]`:          "valid CIDR",
		`egress: [{to: [{ipBlock: {cidr: 10.0.0.0/8, except: [10.0.0.0/8]}}]}]`: "strict subset",
		`egress: [{to: [{ipBlock: {cidr: 10.0.0.0/8, except: [11.0.0.0/9]}}]}]`: "strict subset",
	} {
		var p networkingv1.NetworkPolicy
		if err := yaml.UnmarshalStrict([]byte(`{metadata: {name: p, namespace: default}, spec: {`+spec+`}}`), &p); err != nil {
			t.Fatal(err)
		}
		DefaultNetworkPolicy(&p)
		if got := fmt.Sprint(p.Spec.PolicyTypes, NetworkPolicy(&p).ToAggregate()); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", spec, got, want)
		}
	}
}
