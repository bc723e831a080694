package ingress

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/node/network"
)

func said(problems []Problem) string {
	var lines []string
	for _, p := range problems {
		lines = append(lines, fmt.Sprintf("%s/%s %s: %s", p.Namespace, p.Name, p.Reason, p.Text))
	}
	return strings.Join(lines, "\n")
}

// with makes annotations of lines such as "proxy-body-size: 8m".
func with(lines string) map[string]string {
	all := map[string]string{}
	for line := range strings.Lines(lines) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
		all[key] = value
	}
	return all
}

// TestAnnotations compares what annotations change of the options, as JSON, and the only problem that there may be.
func TestAnnotations(t *testing.T) {
	for _, c := range []struct{ annotations, want, problem string }{
		{"", `{}`, ""},
		{"proxy-body-size: 8m", `{"BodyMax": 8388608}`, ""},
		{"proxy-body-size: 0", `{"BodyMax": 0}`, ""},
		{"proxy-body-size: much", `{}`, `IngressInvalid: nginx.ingress.kubernetes.io/proxy-body-size: "much" is no size`},
		{"proxy-body-size: 99999999999g", `{}`, "is no size"},
		{"proxy-read-timeout: 3600", `{"Read": 3600000000000}`, ""},
		{"proxy-send-timeout: 2m\nproxy-connect-timeout: 7s", `{"Send": 120000000000, "Connect": 7000000000}`, ""},
		{"proxy-read-timeout: -1", `{}`, "is no number of seconds"},
		{"backend-protocol: grpc", `{"Protocol": "GRPC"}`, ""},
		{"backend-protocol: FCGI", `{}`, "is none of HTTP"},
		{"rewrite-target: /$1", `{"Rewrite": "/$1"}`, ""},
		{"rewrite-target: /app$uri?from=${host}", `{"Rewrite": "/app$uri?from=${host}"}`, ""},
		{"rewrite-target: /$geoip_city", `{}`, "the variable $geoip_city is not supported"},
		{"backend-protocol: auto_http", `{"Protocol": "AUTO_HTTP"}`, ""},
		{"proxy-read-timeout: 99999999999", `{"Read": 315360000000000000}`, ""},
		{"proxy-body-size: 2G", `{"BodyMax": 2147483648}`, ""},
		{"temporal-redirect: /b\ntemporal-redirect-code: 307", `{"Redirect": "/b", "RedirectCode": 307}`, ""},
		{"whitelist-source-range: 0.0.0.0/0\nallowlist-source-range: ::ffff:10.0.0.0/104", `{"Allow": ["10.0.0.0/8"]}`, ""},
		{"limit-rps: 0\nlimit-whitelist: 10.0.0.1", `{"Unlimited": ["10.0.0.1/32"]}`, ""},
		{"upstream-vhost: in.example", `{"Host": "in.example"}`, ""},
		{"app-root: /app", `{"AppRoot": "/app"}`, ""},
		{"permanent-redirect: https://a.example", `{"Redirect": "https://a.example", "RedirectCode": 301}`, ""},
		{"permanent-redirect: /a\npermanent-redirect-code: 308", `{"Redirect": "/a", "RedirectCode": 308}`, ""},
		{"permanent-redirect: /a\ntemporal-redirect: /b", `{"Redirect": "/b", "RedirectCode": 302}`, ""},
		{"permanent-redirect: javascript:x", `{}`, "is neither a path nor an address"},
		{"whitelist-source-range: 10.0.0.0/8, 192.0.2.7", `{"Allow": ["10.0.0.0/8", "192.0.2.7/32"]}`, ""},
		{"denylist-source-range: 2001:db8::1/32", `{"Deny": ["2001:db8::/32"]}`, ""},
		{"limit-rps: 10", `{"Rate": {"PerSecond": 10, "Burst": 50}}`, ""},
		{"limit-rps: 10\nlimit-rpm: 30\nlimit-burst-multiplier: 2", `{"Rate": {"PerSecond": 10, "Burst": 20}, "MinuteRate": {"PerSecond": 0.5, "Burst": 60}}`, ""},
		{
			"enable-cors: true\ncors-allow-origin: https://a.example, https://*.b.example\ncors-allow-credentials: false\n" +
				"cors-max-age: 60\ncors-allow-methods: GET\ncors-allow-headers: X-A\ncors-expose-headers: *",
			`{"CORS": {"Origins": ["https://a.example", "https://*.b.example"], "MaxAge": 60,
				"Methods": "GET", "Headers": "X-A", "Expose": "*"}}`, "",
		},
		{"cors-allow-origin: *", `{}`, ""},
		{"proxy-buffering: off\nservice-upstream: true\nenable-modsecurity: false", `{}`, ""},
		{
			"proxy-buffering: on\naffinity: cookie", `{}`,
			"IngressNoEffect: without effect here: nginx.ingress.kubernetes.io/affinity, nginx.ingress.kubernetes.io/proxy-buffering",
		},
		{"cert-manager.io/cluster-issuer: le", `{}`, "cert-manager.io/cluster-issuer: only kubernetes.io/tls-acme"},
		{"external-dns.alpha.kubernetes.io/hostname: a", `{}`, ""},
		{"ingress.kubernetes.io/whitelist-source-range: ::/0\nwhitelist-source-range: ::/0", `{"Allow": ["::/0"]}`, ""},
		{"haproxy.org/allow-list: ::/0\nkubernetes.io/ingress.class: nginx", `{}`, ""},
		{"haproxy.org/load-balance: leastconn", `{}`, "without effect here: haproxy.org/load-balance"},
	} {
		want := network.HTTPOptions{Protocol: "HTTP", BodyMax: 1 << 20, Connect: 5 * time.Second, Send: time.Minute, Read: time.Minute}
		if err := json.Unmarshal([]byte(c.want), &want); err != nil {
			t.Fatal(c.want, err)
		}
		all, problems := compiled(t, object("x", 0, with(c.annotations), "shop.example Prefix / web:80"))
		if !reflect.DeepEqual(all[0].Options, want) {
			t.Errorf("%s\n%+v\nwant %+v", c.annotations, all[0].Options, want)
		}
		if len(problems) > 1 || (c.problem == "") != (len(problems) == 0) || !strings.Contains(said(problems), c.problem) {
			t.Errorf("%s\nsays: %s\nwant: %s", c.annotations, said(problems), c.problem)
		}
	}
}

// TestGuards: what protects something and cannot be had closes the Ingress, and no wider rule opens it again.
func TestGuards(t *testing.T) {
	for key, value := range map[string]string{
		"auth-url": "http://auth", "auth-type": "basic", "auth-secret": "users", "auth-tls-secret": "shop/ca", "auth-something-new": "x",
		"configuration-snippet": "deny all;", "server-snippet": "x",
		"enable-modsecurity": "true", "modsecurity-snippet": "x",
		"proxy-ssl-verify": "on", "whitelist-source-range": "10.0.0.0/8, home", "denylist-source-range": "",
		"traefik.ingress.kubernetes.io/router.middlewares": "auth", "nginx.org/basic-auth-secret": "x", "haproxy.org/allow-list": "10.0.0.0/8",
		"alb.ingress.kubernetes.io/auth-type": "oidc", "konghq.com/plugins": "x",
	} {
		all, problems := compiled(t,
			object("open", 0, nil, "shop.example Prefix / web:80"),
			object("closed", 0, map[string]string{key: value}, "shop.example Prefix /admin web:80"))
		if r := NewTable(all).Match("shop.example", "/admin/x"); r == nil || r.Ingress.Options.Refused == "" {
			t.Errorf("%s: open: %+v", key, r)
		}
		if text := said(problems); !strings.HasPrefix(text, "shop/closed IngressRefused: ") || !strings.Contains(text, key) {
			t.Errorf("%s: says: %s", key, text)
		}
	}
}

func TestConflicts(t *testing.T) {
	all, problems := compiled(t,
		object("young", 1, nil,
			"shop.example Prefix /a/ young:80", "shop.example Prefix /b young:80", "shop.example Exact /a young:80", "- - - young:80"),
		object("old", 2, nil,
			"shop.example Prefix /a old:80", "SHOP.example ImplementationSpecific /a old2:80", "- Exact /x old:80", "- - - old:80"),
		object("b", 1, nil, "tie.example Prefix / b:80"),
		object("a", 1, nil, "tie.example Prefix / a:80"),
		object("canary", 3, map[string]string{"canary": "true", "canary-weight": "9"}, "shop.example Prefix /a canary:80"),
		object("unreadable", 1, map[string]string{"use-regex": "true"}, "shop.example Prefix /admin(?1)x x:80"),
	)
	want := strings.TrimSpace(`
shop/canary IngressIgnored: nginx.ingress.kubernetes.io/canary: all requests go to the other Ingress
shop/old IngressInvalid: shop.example/a is there twice: the first counts
shop/b IngressTaken: tie.example/ belongs to the Ingress shop/a, which is older
shop/unreadable IngressInvalid: shop.example/admin(?1)x has "(?1", which nothing here reads: what begins with /admin is not served
shop/young IngressTaken: shop.example/a belongs to the Ingress shop/old, which is older
shop/young IngressTaken: the default backend of shop.example belongs to the Ingress shop/old, which is older`)
	if got := said(problems); got != want {
		t.Errorf("says:\n%s\nwant:\n%s", got, want)
	}
	table := NewTable(all)
	for url, want := range map[string]string{
		"shop.example/a/x": "old", "shop.example/a": "young", "tie.example/": "a", "shop.example/admin": "", "x.example/x": "old",
	} {
		host, path, _ := strings.Cut(url, "/")
		if got := table.Match(host, "/"+path); got == nil || got.Rule.Service != want {
			t.Errorf("%s: %+v", url, got)
		}
	}
}

func TestClasses(t *testing.T) {
	class := func(name, controller string, annotations map[string]string) *networkingv1.IngressClass {
		return &networkingv1.IngressClass{
			ObjectMeta: metav1.ObjectMeta{Name: name, Annotations: annotations}, Spec: networkingv1.IngressClassSpec{Controller: controller},
		}
	}
	theirs, ours := class("traefik", "traefik.io/ingress-controller", nil), class("mine", Controller, nil)
	byDefault := class("theirs", "traefik.io/x", map[string]string{networkingv1.AnnotationIsDefaultIngressClass: "true"})
	for _, c := range []struct {
		classes []*networkingv1.IngressClass
		name    string
		served  bool
		problem string
	}{
		{nil, "", true, ""},
		{nil, "nginx", true, ""},
		{nil, "holon", true, ""},
		{nil, "public", false, "there is no IngressClass public"},
		{[]*networkingv1.IngressClass{theirs, ours}, "traefik", false, ""},
		{[]*networkingv1.IngressClass{theirs, ours}, "mine", true, ""},
		{[]*networkingv1.IngressClass{theirs, ours}, "", true, ""},
		{[]*networkingv1.IngressClass{byDefault}, "", false, ""},
		{[]*networkingv1.IngressClass{byDefault}, "nginx", true, ""},
		{[]*networkingv1.IngressClass{class("nginx", "k8s.io/ingress-nginx", nil)}, "nginx", false, ""},
	} {
		byField, byAnnotation := object("x", 0, nil, "- Prefix / web:80"), object("x", 0, nil, "- Prefix / web:80")
		if c.name != "" {
			byField.Spec.IngressClassName, byAnnotation.Annotations[classAnnotation] = &c.name, c.name
		}
		for _, o := range []*networkingv1.Ingress{byField, byAnnotation} {
			all, problems := Compile(c.classes, []*networkingv1.Ingress{o})
			if (len(all) == 1) != c.served || (c.problem == "") != (len(problems) == 0) || !strings.Contains(said(problems), c.problem) {
				t.Errorf("%+v: %+v, %s", c, all, said(problems))
			}
		}
	}
}

func TestHTTPS(t *testing.T) {
	rules := []string{"a.example Prefix / web:80", "b.example Prefix / web:80", "x.c.example Prefix / web:80"}
	withTLS := func(annotations string, hosts ...string) *networkingv1.Ingress {
		o := object("x", 0, with(annotations), rules...)
		o.Spec.TLS = []networkingv1.IngressTLS{{Hosts: hosts, SecretName: "s"}}
		return o
	}
	for name, c := range map[string]struct {
		o    *networkingv1.Ingress
		want string
	}{
		"plain":           {object("x", 0, nil, rules...), "no no no"},
		"forced":          {object("x", 0, with("force-ssl-redirect: true"), rules...), "yes yes yes"},
		"of one host":     {withTLS("", "A.example"), "yes no no"},
		"of a star":       {withTLS("", "*.c.example"), "no no yes"},
		"of all":          {withTLS(""), "yes yes yes"},
		"both are served": {withTLS("ssl-redirect: false"), "no no no"},
	} {
		all, _ := compiled(t, c.o)
		var got []string
		for _, r := range all[0].Rules {
			got = append(got, map[bool]string{true: "yes", false: "no"}[r.HTTPS])
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}
