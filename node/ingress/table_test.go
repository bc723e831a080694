package ingress

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"pgregory.net/rapid"

	"holon/node/network"
)

// object makes an Ingress in the namespace shop whose rules are lines such as "shop.example Prefix /cart cart:80".
// A host "-" is any, and a path "-" is the default backend.
func object(name string, age time.Duration, annotations map[string]string, rules ...string) *networkingv1.Ingress {
	o := &networkingv1.Ingress{ObjectMeta: metav1.ObjectMeta{
		Namespace: "shop", Name: name, CreationTimestamp: metav1.NewTime(time.Unix(1e9, 0).Add(-age)), Annotations: map[string]string{},
	}}
	for key, value := range annotations {
		if !strings.Contains(key, "/") {
			key = nginx + key
		}
		o.Annotations[key] = value
	}
	for _, line := range rules {
		part := strings.Fields(line)
		service, port, _ := strings.Cut(part[3], ":")
		to := networkingv1.IngressBackend{Service: &networkingv1.IngressServiceBackend{Name: service}}
		if _, err := fmt.Sscan(port, &to.Service.Port.Number); err != nil {
			to.Service.Port.Name = port
		}
		if part[2] == "-" {
			o.Spec.DefaultBackend = &to
			if part[0] != "-" {
				o.Spec.Rules = append(o.Spec.Rules, networkingv1.IngressRule{Host: part[0]})
			}
			continue
		}
		kind := networkingv1.PathType(part[1])
		o.Spec.Rules = append(o.Spec.Rules, networkingv1.IngressRule{
			Host: strings.TrimPrefix(part[0], "-"),
			IngressRuleValue: networkingv1.IngressRuleValue{HTTP: &networkingv1.HTTPIngressRuleValue{
				Paths: []networkingv1.HTTPIngressPath{{Path: part[2], PathType: &kind, Backend: to}},
			}},
		})
	}
	return o
}

// compiled goes the way that data goes in use: through JSON.
func compiled(t interface{ Fatal(...any) }, objects ...*networkingv1.Ingress) ([]network.Ingress, []Problem) {
	return compiledIn(t, Cluster{}, objects...)
}

func compiledIn(t interface{ Fatal(...any) }, in Cluster, objects ...*networkingv1.Ingress) ([]network.Ingress, []Problem) {
	all, problems := in.Compile(objects)
	text, err := json.Marshal(all)
	if err != nil {
		t.Fatal(err)
	}
	var again []network.Ingress
	if err := json.Unmarshal(text, &again); err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(all, again) {
		t.Fatal("JSON changes what was compiled: ", string(text))
	}
	return again, problems
}

func TestMatch(t *testing.T) {
	all, problems := compiled(t,
		object("shop", 9, nil, "shop.example Prefix / front:80", "shop.example Prefix /cart/ cart:80", "Shop.Example Exact /cart/pay pay:80",
			"shop.example ImplementationSpecific /img img:http"),
		object("star", 8, nil, "*.example Prefix / star:80"),
		object("any", 7, nil, "- Prefix /any any:80"),
		object("own", 6, nil, "own.example - - own:80", "own.example Prefix /x x:80"),
		object("last", 5, nil, "- - - last:80"),
		object("api", 4, map[string]string{"use-regex": "true"}, "api.example Prefix /v[0-9]+/users users:80", "api.example Prefix /v1 v1:80",
			"api.example Exact /(a|b) ab:80", "api.example Prefix /v[0-9]+/users/[0-9]+ user:80"),
	)
	if len(problems) > 0 {
		t.Error(problems)
	}
	table := NewTable(all)
	for _, c := range []struct{ url, want string }{
		{"shop.example/", "front"},
		{"shop.example", "front"},
		{"SHOP.example.:8080/x", "front"},
		{"shop.example/cart", "cart"},
		{"shop.example/cart/", "cart"},
		{"shop.example/cart/1", "cart"},
		{"shop.example/carts", "front"},
		{"shop.example/cart/pay", "pay"},
		{"shop.example/cart/pay/", "cart"},
		{"shop.example/CART", "front"},
		{"shop.example/img/x.png", "img"},
		{"shop.example/img/../cart/1", "cart"},
		{"shop.example//cart//1", "cart"},
		{"shop.example/x/./../cart/pay", "pay"},
		{"a.example/x", "star"},
		{"a.b.example/x", "last"},
		{"a.b.example/any/x", "any"},
		{"example/x", "last"},
		{"own.example/x", "x"},
		{"own.example/y", "own"},
		{"[::1]:80/any", "any"},
		{"127.0.0.1/y", "last"},
		{"api.example/v12/USERS/x", "users"},
		{"api.example/v12/users/7", "user"},
		{"api.example/v1/users", "users"},
		{"api.example/v1/other", "v1"},
		{"api.example/x/v1/users", "last"},
		{"api.example/a", "ab"},
		{"api.example/ab", "last"},
	} {
		host, path := c.url, ""
		if i := strings.IndexByte(c.url, '/'); i >= 0 {
			host, path = c.url[:i], c.url[i:]
		}
		if got := table.Match(host, path); got == nil || got.Rule.Service != c.want {
			t.Errorf("%s: %+v, want %s", c.url, got, c.want)
		}
	}
	if got := strings.Join(table.Hosts(), " "); got != "*.example api.example own.example shop.example" {
		t.Errorf("hosts: %s", got)
	}
	if (*Table)(nil).Match("shop.example", "/") != nil || NewTable(nil).Match("shop.example", "/") != nil {
		t.Error("a table without rules has one")
	}
}

func TestRewrite(t *testing.T) {
	for _, c := range []struct{ path, target, ask, want string }{
		{"/", "/", "/x", ""},
		{"/shop", "/", "/shop/x", "/"},
		{"/shop", "/app", "/shop", "/app"},
		{"/shop(/|$)(.*)", "/$2", "/shop/a/b", "/a/b"},
		{"/shop(/|$)(.*)", "/$2", "/shop", "/"},
		{"/shop/?(.*)", "$1", "/Shop/x", "/x"},
		{"/(a)/(b)", "/$2x/$1/$3", "/a/b", "/bx/a/"},
		{"/shop(/|$)(.*)", "/$2", "/shop//../shop/x", "/x"},
	} {
		all, problems := compiled(t, object("x", 0, map[string]string{"rewrite-target": c.target}, "shop.example Prefix "+c.path+" web:80"))
		r := NewTable(all).Match("shop.example", c.ask)
		if r == nil || len(problems) > 0 {
			t.Errorf("%+v: no route, %v", c, problems)
		} else if got := r.Rewrite(c.ask); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

// naive decides as Kubernetes' documentation reads, by looking at every rule of every object.
func naive(objects []*networkingv1.Ingress, host, path string) (service string) {
	objects = slices.Clone(objects)
	slices.SortFunc(objects, func(a, b *networkingv1.Ingress) int {
		if c := a.CreationTimestamp.Compare(b.CreationTimestamp.Time); c != 0 {
			return c
		}
		return strings.Compare(a.Name, b.Name)
	})
	fits := func(pattern string) int {
		labels, want := strings.Split(host, "."), strings.Split(pattern, ".")
		switch {
		case pattern == host:
			return 3
		case want[0] == "*" && len(want) == len(labels) && slices.Equal(want[1:], labels[1:]):
			return 2
		case pattern == "":
			return 1
		}
		return 0
	}
	elements := func(path string) []string { return strings.FieldsFunc(path, func(r rune) bool { return r == '/' }) }
	best := 0
	for _, o := range objects {
		for _, r := range o.Spec.Rules {
			if r.HTTP != nil || o.Spec.DefaultBackend != nil {
				best = max(best, fits(r.Host))
			}
		}
	}
	longest := -1
	for _, o := range objects {
		for _, r := range o.Spec.Rules {
			if fits(r.Host) != best || best == 0 || r.HTTP == nil {
				continue
			}
			for _, p := range r.HTTP.Paths {
				of, asked := elements(p.Path), elements(path)
				score := -1
				switch {
				case *p.PathType == networkingv1.PathTypeExact && p.Path == path:
					score = 1000
				case *p.PathType != networkingv1.PathTypeExact && len(of) <= len(asked) && slices.Equal(of, asked[:len(of)]):
					score = len(of)
				}
				if score > longest {
					longest, service = score, p.Backend.Service.Name
				}
			}
		}
	}
	if longest >= 0 {
		return service
	}
	for _, of := range []int{best, 1} {
		for _, o := range objects {
			if o.Spec.DefaultBackend == nil {
				continue
			}
			own := of > 0 && slices.ContainsFunc(o.Spec.Rules, func(r networkingv1.IngressRule) bool { return fits(r.Host) == of })
			if own || len(o.Spec.Rules) == 0 && of == 1 {
				return o.Spec.DefaultBackend.Service.Name
			}
		}
	}
	return ""
}

func TestMatchesAsDocumented(t *testing.T) {
	hosts := rapid.SampledFrom([]string{"a.x", "b.x", "*.x", "a.b.x", "*.b.x", "-"})
	kinds := rapid.SampledFrom([]string{"Exact", "Prefix", "ImplementationSpecific"})
	path := rapid.Custom(func(t *rapid.T) string {
		return "/" + strings.Join(rapid.SliceOfN(rapid.SampledFrom([]string{"a", "b", "ab"}), 0, 3).Draw(t, "elements"), "/") +
			rapid.SampledFrom([]string{"", "/"}).Draw(t, "end")
	})
	rapid.Check(t, func(t *rapid.T) {
		var objects []*networkingv1.Ingress
		for i := range rapid.IntRange(1, 5).Draw(t, "objects") {
			var rules []string
			for j := range rapid.IntRange(0, 4).Draw(t, "rules") {
				rules = append(rules, fmt.Sprintf("%s %s %s s%d-%d:80",
					hosts.Draw(t, "host"), kinds.Draw(t, "kind"), strings.ReplaceAll(path.Draw(t, "path"), "//", "/"), i, j))
			}
			if rapid.Bool().Draw(t, "default") {
				rules = append(rules, fmt.Sprintf("- - - s%d:80", i))
			}
			objects = append(objects, object(fmt.Sprint("o", i), time.Duration(rapid.IntRange(0, 2).Draw(t, "age"))*time.Second, nil, rules...))
		}
		all, _ := compiled(t, objects...)
		table := NewTable(all)
		for range 10 {
			host := rapid.SampledFrom([]string{"a.x", "b.x", "c.x", "a.b.x", "c.b.x", "x", "a.b.c.x"}).Draw(t, "asked host")
			path := strings.ReplaceAll(path.Draw(t, "asked path"), "//", "/")
			got := ""
			if r := table.Match(host, path); r != nil {
				got = r.Rule.Service
			}
			if want := naive(objects, host, path); got != want {
				t.Fatalf("%s%s: %q, want %q", host, path, got, want)
			}
		}
	})
}
