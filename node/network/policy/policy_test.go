package policy

import (
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/labels"
	"pgregory.net/rapid"
	"sigs.k8s.io/yaml"

	"holon/node/network"
)

// shop is a cluster as n1 sees it. The policies are in the namespace shop, and called p0, p1 and so on.
func shop(t *testing.T, specs ...string) *Cluster {
	t.Helper()
	pod := func(node, namespace, name, app, address string, http int32) Pod {
		return Pod{
			Party:  network.Party{Node: node, Namespace: namespace, Pod: name, Address: netip.MustParseAddr(address)},
			Routed: node != "n3", Labels: labels.Set{"app": app}, Unknown: app == "",
			Ports: []corev1.ContainerPort{{Name: "http", ContainerPort: http}},
		}
	}
	c := &Cluster{
		Node: "n1", Addresses: []netip.Addr{netip.MustParseAddr("192.0.2.1")}, Namespaces: map[string]labels.Set{"ops": {"team": "ops"}},
		Pods: []Pod{
			pod("n1", "shop", "db", "db", "10.0.1.2", 80), pod("n1", "shop", "api", "api", "10.0.1.3", 81),
			pod("n1", "shop", "orphan", "", "10.0.1.4", 80), pod("n2", "shop", "front", "front", "10.0.2.2", 82),
			pod("n2", "ops", "probe", "probe", "10.0.2.3", 80), pod("n2", "ops", "opsapi", "api", "10.0.2.4", 80),
			pod("n3", "shop", "twin", "twin", "10.0.1.3", 80), // n3 has no subnet
		},
	}
	for i, spec := range specs {
		var p networkingv1.NetworkPolicy
		if err := yaml.UnmarshalStrict(fmt.Appendf(nil, `{metadata: {name: p%d, namespace: shop}, spec: {%s}}`, i, spec), &p); err != nil {
			t.Fatal(err)
		}
		c.Policies = append(c.Policies, &p)
	}
	return c
}

const (
	db, api, ops = `{matchLabels: {app: db}}`, `{matchLabels: {app: api}}`, `{matchLabels: {team: ops}}`

	toDB    = `policyTypes: [Ingress], podSelector: ` + db + `, ingress: `
	fromAPI = `policyTypes: [Egress], podSelector: ` + api + `, egress: `
)

// A connection is "client server [port [protocol]]", by default to 80/TCP; policies are separated by semicolons.
var semantics = map[string]struct{ policies, allowed, denied string }{
	"no rules": {toDB + `[]`,
		"db db, db api, api front, 192.0.2.1 db, 10.96.0.7 db", "api db, probe db, 192.0.2.2 db, ingress db"},
	"an empty rule": {toDB + `[{}]`,
		"api db, 192.0.2.2 db 9 UDP, ingress db", "api orphan"},
	"a whole namespace": {`policyTypes: [Ingress], ingress: [{from: [{podSelector: {}}]}]`,
		"api db, api probe, api orphan, orphan db", "probe db, 192.0.2.1 front"},
	"pods of the same namespace": {toDB + `[{from: [{podSelector: ` + api + `}]}]`,
		"api db, 10.0.1.3 db", "opsapi db, front db, twin db"},
	"namespace and pod": {toDB + `[{from: [{podSelector: ` + api + `, namespaceSelector: ` + ops + `}]}]`,
		"opsapi db", "api db, probe db"},
	"namespace or pod": {toDB + `[{from: [{podSelector: ` + api + `}, {namespaceSelector: ` + ops + `}]}]`,
		"api db, probe db", "front db"},
	"all namespaces": {toDB + `[{from: [{namespaceSelector: {}}]}]`,
		"twin db, probe db, ingress db", "192.0.2.2 db"},
	"Ingresses": {toDB + `[{from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: ingress-nginx}}}]}]`,
		"ingress db", "api db"},
	"expressions": {toDB + `[{from: [{podSelector: {matchExpressions: [{key: app, operator: NotIn, values: [api]}]}}]}]`,
		"front db", "api db, orphan db"},
	"selectors that match nothing": {toDB + `[{from: [{podSelector: {matchLabels: {a: b}}}]}]`,
		"db api", "api db, 192.0.2.2 db"},
	"blocks": {toDB + `[{from: [{ipBlock: {cidr: 0.0.0.0/0, except: [10.0.2.0/24]}}, {ipBlock: {cidr: 10.0.2.3/32}}]}]`,
		"api db, probe db, 10.0.3.0 db, ingress db", "front db, 10.0.2.255 db, 2001:db8::1 db"},
	"ports": {toDB + `[{ports: [{port: 5, endPort: 7}, {port: 9}, {protocol: SCTP}]}]`,
		"api db 5, api db 7, api db 9, api db 1 SCTP", "api db 4, api db 8, api db 10, api db 5 UDP"},
	"named ports of the selected": {`policyTypes: [Ingress], ingress: [{ports: [{port: http}]}]`,
		"api db, db api 81", "api db 81, db api"},
	"names that no port has": {toDB + `[{ports: [{port: sql}, {port: http, protocol: UDP}]}]`,
		"db api", "api db, api db 80 UDP"},
	"named ports of peers": {fromAPI + `[{ports: [{port: http}]}]`,
		"api db, api front 82", "api front, api db 81, api 192.0.2.2"},
	"egress": {fromAPI + `[{to: [{podSelector: ` + db + `}]}]`,
		"api db, front api, twin front", "api front, api 192.0.2.1"},
	"rules of a type that is not listed": {fromAPI + `[], ingress: [{ports: [{port: 1}]}]`,
		"db api", "api db"},
	"policies add up": {toDB + `[{ports: [{port: 1}]}];` + toDB + `[];` + toDB + `[{ports: [{port: 2}]}]`,
		"api db 1, api db 2", "api db"},
	"both ends decide": {toDB + `[{ports: [{port: 1}, {port: 2}]}];` + fromAPI + `[{ports: [{port: 2}, {port: 3}]}]`,
		"api db 2", "api db 1, api db 3"},
}

func TestSemantics(t *testing.T) {
	for name, c := range semantics {
		cluster := shop(t, strings.Split(c.policies, ";")...)
		compiled := Compile(cluster)
		if !reflect.DeepEqual(compiled, Compile(cluster)) {
			t.Errorf("%s: two results for one input", name)
		}
		judge := network.NewJudge(compiled, network.Place{Local: netip.MustParsePrefix("10.96.0.0/12")})
		party := func(name string) network.Party {
			if name == "ingress" {
				return judge.Ingress()
			}
			if a, err := netip.ParseAddr(name); err == nil {
				return judge.Identify(a)
			}
			return cluster.Pods[slices.IndexFunc(cluster.Pods, func(p Pod) bool { return p.Pod == name })].Party
		}
		for want, connections := range map[bool]string{true: c.allowed, false: c.denied} {
			for connection := range strings.SplitSeq(connections, ", ") {
				from, to, port, protocol := "", "", uint16(80), "TCP"
				_, _ = fmt.Sscan(connection, &from, &to, &port, &protocol) // the last two may be missing
				if err := judge.Between(party(from), party(to), protocol, port); (err == nil) != want {
					t.Errorf("%s: %s: %v, want allowed = %v", name, connection, err, want)
				}
			}
		}
	}
}

func TestNoPoliciesCompileToNothing(t *testing.T) {
	if p := Compile(shop(t)); !reflect.DeepEqual(p, &network.Policy{}) || network.NewJudge(p, network.Place{}) != nil {
		t.Errorf("compiled: %+v", p)
	}
}

// The block lies at the end of all addresses, where the next one does not exist.
func TestExceptionsMayOverlap(t *testing.T) {
	at := func(last byte) netip.Addr { return netip.AddrFrom4([4]byte{255, 255, 255, last}) }
	hole := rapid.Custom(func(t *rapid.T) string {
		return netip.PrefixFrom(at(rapid.Byte().Draw(t, "at")), rapid.IntRange(25, 32).Draw(t, "bits")).String()
	})
	rapid.Check(t, func(t *rapid.T) {
		except := rapid.SliceOfN(hole, 0, 6).Draw(t, "except")
		g := network.Group{Ranges: rangesOf(&networkingv1.IPBlock{CIDR: "255.255.255.0/24", Except: except})}
		for i := range 256 {
			a := at(byte(i))
			if g.Has(-1, a) == slices.ContainsFunc(except, func(e string) bool { return netip.MustParsePrefix(e).Contains(a) }) {
				t.Fatalf("%v is wrong about %s", g.Ranges, a)
			}
		}
	})
}

func TestExplain(t *testing.T) {
	c := shop(t, toDB+`[{from: [{podSelector: `+api+`}, {ipBlock: {cidr: 192.0.2.0/24}}], ports: [{port: 80}]}]`, fromAPI+`[]`)
	s := &network.Service{
		Namespace: "shop", Ports: []network.Port{{Protocol: "TCP", Port: 1}, {Protocol: "UDP", Port: 2}},
		Endpoints: []network.Endpoint{{Node: "n1", Pod: "db", Address: c.Pods[0].Address, Ports: []int32{80, 53}}},
	}
	want := []string{
		"port 1 of db: NetworkPolicy p0 allows ingress to 80/TCP from 192.0.2.0-192.0.2.255, shop/api only",
		"port 1: NetworkPolicy p1 denies egress to it from shop/api",
		"port 2 of db: NetworkPolicy p0 allows ingress to 53/UDP from nobody",
	}
	if got := Explain(Compile(c), s); !slices.Equal(got, want) {
		t.Errorf("it says %q", got)
	}
	if got := Explain(Compile(shop(t, toDB+`[{}]`)), s); got != nil {
		t.Errorf("nothing is in the way, and it says %q", got)
	}
}
