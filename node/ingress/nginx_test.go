package ingress

import (
	"io"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	networkingv1 "k8s.io/api/networking/v1"
)

var asNginx = Cluster{AsNginx: true}

// TestPathsAsNginx: where a request goes before and after a cluster has adopted the routing of ingress-nginx.
func TestPathsAsNginx(t *testing.T) {
	objects := []*networkingv1.Ingress{
		object("plain", 2, nil, "re.example ImplementationSpecific /(img|css)/.* img:80", "re.example Exact /one one:80",
			"re.example Prefix /one below:80", "re.example Prefix / root:80", "rw.example Prefix /other other:80",
			"text.example ImplementationSpecific /app app:80", "text.example Prefix /doc doc:80", "text.example Prefix / root:80"),
		object("regex", 1, with("use-regex: true"), "re.example ImplementationSpecific /api/v. api:80", "re.example Prefix /app app:80",
			"re.example ImplementationSpecific /x/(?!admin) open:80"),
		object("rewrite", 1, with("rewrite-target: /"), "rw.example Prefix /app app:80", "same.example Prefix / root:80"),
		object("beside", 1, nil, "same.example Prefix /app app:80"),
	}
	var tables [2]*Table
	for i, in := range []Cluster{{}, asNginx} {
		all, problems := compiledIn(t, in, objects...)
		if tables[i] = NewTable(all); len(problems) > 0 {
			t.Error(said(problems))
		}
	}
	for url, want := range map[string]string{
		"re.example/api/v1/users": "root api", "re.example/App/": "root app", "re.example/app.js": "root app", "re.example/x/app": "open open",
		"re.example/img/a.png": "root img", "re.example/one": "one one", "re.example/ONEs": "root one", "re.example/one/two": "below below",
		"re.example/x/Admin": "root root", "rw.example/apple": "- app", "rw.example/OTHER": "- other", "same.example/apple": "root root",
		"text.example/app.js": "root app", "text.example/App": "root root", "text.example/docs": "root root",
	} {
		host, path, _ := strings.Cut(url, "/")
		got := []string{"-", "-"}
		for i, table := range tables {
			if r := table.Match(host, "/"+path); r != nil {
				got[i] = r.Rule.Service
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %s, want %s", url, got, want)
		}
	}
}

func TestAnExpressionThatTakesTooLongOpensNothing(t *testing.T) {
	all, _ := compiledIn(t, asNginx, object("x", 0, with("use-regex: true"), "shop.example Prefix /(?!b)(a+)+$ guarded:80", "shop.example Prefix / open:80"))
	if r := NewTable(all).Match("shop.example", "/"+strings.Repeat("a", 99)+"!"); r == nil || r.Rule.Service != "" {
		t.Errorf("it goes to %+v", r)
	}
}

func TestRewritesAndRedirects(t *testing.T) {
	w := worldIn(t, asNginx)
	w.pod("web:80", echo)
	for _, c := range []struct{ annotation, path, ask, want string }{
		{"rewrite-target: /$2", "/x(/|$)(.*)", "/x/a%20b%2Fc(1)%3F?q=%2F", "shop.example /a%20b/c(1)%3F?q=%2F"},
		{"rewrite-target: /index.php?page=$1", "/p/(.*)", "/p/a%26b?c=d", "shop.example /index.php?page=a%26b&c=d"},
		{"rewrite-target: /$1?", "/p/(.*)", "/p/a?c=d", "shop.example /a"},
		{"rewrite-target: /base$uri", "/", "/a//b", "shop.example /base/a/b"},
		{"rewrite-target: /$1", "/((?!api).*)", "/Shop", "shop.example /Shop"},
		{"rewrite-target: https://new.example/$1", "/old/(.*)", "/old/a%20b?c", "302 https://new.example/a%20b?c"},
		{"upstream-vhost: $service_name.$namespace.svc:$service_port", "/", "/", "web.shop.svc:80 /"},
		{"permanent-redirect: https://new.example$request_uri", "/", "/a%2Fb?c", "301 https://new.example/a%2Fb?c"},
		{"permanent-redirect: $scheme://www.$host$uri$is_args$args", "/", "/%0D%0Aa?c", "301 http://www.shop.example/%0D%0Aa?c"},
		{"temporal-redirect: /$1\nuse-regex: true", "/go(.*)", "/go/other.example", "302 /other.example"},
		{"temporal-redirect: /find?q=$arg_word", "/", "/?a=b&word=c", "302 /find?q=c"},
		{"app-root: /app/", "/app", "/", "302 http://shop.example/app/"},
		{"app-root: /app", "/", "/", "302 http://shop.example/app"},
		{"force-ssl-redirect: true", "/", "/a%2Fb/?c", "308 https://shop.example/a%2Fb/?c"},
		{"force-ssl-redirect: true", "/.well-known/acme-challenge/x", "/.well-known/acme-challenge/x", "shop.example /.well-known/acme-challenge/x"},
	} {
		w.know(object("x", 0, with(c.annotation), "shop.example ImplementationSpecific "+c.path+" web:80"))
		for _, method := range []string{"GET", "POST"} {
			status, text, h := w.ask(method+" http://shop.example"+c.ask, nil)
			got, _, _ := strings.Cut(strings.TrimPrefix(text, method+" "), "\n")
			if status != 200 {
				got = map[int]string{301: "301 ", 302: "302 ", 308: "308 "}[status] + h.Get("Location")
			}
			if got != c.want {
				t.Errorf("%s, %s %s: %d %q, want %q", c.annotation, method, c.ask, status, got, c.want)
			}
		}
	}
}

func TestOriginsAsNginx(t *testing.T) {
	w := worldIn(t, asNginx)
	w.pod("web:80", func(w http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) })
	for _, c := range []struct {
		origins, ask string
		status       int
		want         string
	}{
		{"https://a.example,", "GET\nOrigin: https://b.example", 200, ""},
		{"https://a.example,", "GET\nOrigin: https://a.example", 200, "https://a.example"},
		{"https://a.example/, https://b.example", "GET\nOrigin: https://b.example", 200, "https://b.example"},
		{"https://a.example/", "GET\nOrigin: https://b.example", 200, ""},
		{",", "GET\nOrigin: https://b.example", 200, ""},
		{"null, app://x", "GET\nOrigin: null", 200, "null"},
		{"https://*.a.example", "GET\nOrigin: https://x@y.a.example", 200, ""},
		{"*", "GET", 200, "*"},
		{"*", "POST\nExpect: 100-continue", 200, "*"},
		{"*", "OPTIONS", 204, "*"},
		{"https://a.example", "OPTIONS\nOrigin: https://a.example", 204, "https://a.example"},
		{"https://a.example", "OPTIONS\nOrigin: https://b.example\nAccess-Control-Request-Method: PUT", 200, ""},
	} {
		w.know(object("x", 0, with("enable-cors: true\ncors-allow-origin: "+c.origins), "shop.example Prefix / web:80"))
		method, header, _ := strings.Cut(c.ask, "\n")
		status, _, h := w.ask(method+" http://shop.example/\n"+header, strings.NewReader("x"))
		if got := h.Get("Access-Control-Allow-Origin"); status != c.status || got != c.want || (h.Get("Vary") == "Origin") == (got == "*") {
			t.Errorf("%s, %q: %d %v", c.origins, c.ask, status, h)
		}
	}
}

// TestBursts: nginx lets one request through, and a burst of the limit times the multiplier.
func TestBursts(t *testing.T) {
	for annotations, want := range map[string][2]int{ // at once, and a second later
		"limit-rpm: 60": {301, 1}, "limit-rps: 2": {11, 2}, "limit-rps: 2\nlimit-rpm: 2\nlimit-burst-multiplier: 3": {7, 0},
		"limit-rps: 1\nlimit-rpm: 30": {6, 1}, "limit-rps: 1\nlimit-allowlist: 192.0.2.0/24": {1000, 1000},
	} {
		all, _ := compiled(t, object("x", 0, with(annotations), "shop.example Prefix / web:80"))
		var l limits
		var got [2]int
		for i := range 2000 {
			if l.admit(&all[0], netip.MustParseAddr("192.0.2.1"), time.Unix(int64(1e9+i/1000), 0)) {
				got[i/1000]++
			}
		}
		if got != want {
			t.Errorf("%q: %v, want %v", annotations, got, want)
		}
	}
}

func TestEmptyAnnotationsAreNotSet(t *testing.T) {
	all, problems := compiled(t, object("x", 0, map[string]string{"ssl-redirect": "", "app-root": " ", "enable-cors": "true", "cors-allow-methods": "",
		"cors-allow-headers": "A,\n  B\n"}, "shop.example Prefix / web:80"))
	if c := all[0].Options.CORS; len(problems) > 0 || c.Methods != defaultCORS.Methods || c.Headers != "A, B" {
		t.Errorf("%+v, %s", c, said(problems))
	}
}
