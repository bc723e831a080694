package upstream

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apiserver/pkg/authentication/serviceaccount"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/component-helpers/auth/rbac/validation"
	resolving "k8s.io/kubernetes/pkg/registry/rbac/validation"
	theirs "k8s.io/kubernetes/plugin/pkg/auth/authorizer/rbac"
	"k8s.io/kubernetes/plugin/pkg/auth/authorizer/rbac/bootstrappolicy"
	"pgregory.net/rapid"

	"holon/node/api/rbac"
)

func TestRequestsNeedTheSamePermission(t *testing.T) {
	reader := request.RequestInfoFactory{APIPrefixes: sets.NewString("api", "apis"), GrouplessAPIPrefixes: sets.NewString("api")}
	segment := rapid.SampledFrom([]string{"namespaces", "pods", "status", "finalize", "log", "proxy", "watch", "a", ""})
	check(t, func(t *rapid.T) {
		segments := rapid.SliceOfN(segment, 0, 6).Draw(t, "segments")
		path := one(t, "/api/v1/", "/api/v1/namespaces/n/", "/apis/apps/v1/", "/apis/apps/", "/api/", "/healthz/", "/") + strings.Join(segments, "/")
		selector := one(t, "", "metadata.name=a", "metadata.name==a,x=y", "metadata.name!=a", "metadata.name=a/b", "metadata.name=..", "metadata.name=a,metadata.name=b")
		method, watch := one(t, "GET", "GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"), one(t, "true", "false")
		info, err := reader.NewRequestInfo(httptest.NewRequest(method, path+"?"+url.Values{"watch": {watch}, "fieldSelector": {selector}}.Encode(), http.NoBody))
		if err != nil || info.IsResourceRequest && strings.Contains(path, "/"+info.APIVersion+"/"+info.Verb+"/") {
			return // the deprecated /api/v1/watch/... and /api/v1/proxy/..., which holon does not serve
		}
		want := rbac.Request{Verb: info.Verb, Path: info.Path}
		if info.IsResourceRequest {
			want = rbac.Request{Verb: info.Verb, Group: info.APIGroup, Resource: info.Resource, Subresource: info.Subresource, Namespace: info.Namespace, Name: info.Name}
		}
		if got := rbac.RequestOf(method, path, watch == "true", selector); got != want {
			t.Fatalf("%s %s?watch=%s&fieldSelector=%s needs %+v, in Kubernetes %+v", method, path, watch, selector, got, want)
		}
	})
}

func someRules(t *rapid.T) (rules []rbacv1.PolicyRule) {
	for range rapid.IntRange(1, 3).Draw(t, "rules") {
		rule := rbacv1.PolicyRule{Verbs: some(t, 1, "*", "get", "list")}
		if one(t, "objects", "objects", "paths") == "paths" {
			rule.NonResourceURLs = some(t, 1, "/a", "/a/*", "/a**", "/a*b", "*")
		} else {
			rule.APIGroups, rule.ResourceNames = some(t, 1, "*", "", "apps"), some(t, 0, "a", "", "*")
			rule.Resources = some(t, 1, "*", "pods", "pods/log", "*/log", "pods/*", "*/*", "pods/", "*/")
		}
		rules = append(rules, rule)
	}
	return rules
}

var users = []string{"eve", "system:serviceaccount:a:eve", "system:serviceaccount:b:eve"}

// somePolicy is the same roles and bindings for holon and for Kubernetes.
func somePolicy(t *rapid.T) (*rbac.Policy, *resolving.StaticRoles) {
	ours := &rbac.Policy{Roles: map[rbac.Name]rbac.Role{}, Bindings: map[rbac.Name][]rbac.Binding{}}
	var (
		roles           []*rbacv1.Role
		bindings        []*rbacv1.RoleBinding
		clusterRoles    []*rbacv1.ClusterRole
		clusterBindings []*rbacv1.ClusterRoleBinding
	)
	for _, namespace := range []string{"", "a", "b"} {
		name, meta, rules := rbac.Name{Namespace: namespace, Name: "r"}, metav1.ObjectMeta{Namespace: namespace, Name: "r"}, someRules(t)
		ref := rbacv1.RoleRef{Kind: one(t, "ClusterRole", "Role"), Name: one(t, "r", "r", "r", "absent")}
		subjects := []rbacv1.Subject{{Kind: one(t, "User", "Group", "ServiceAccount"), Name: one(t, "eve", "eve", "*"), Namespace: one(t, "", "a")}}
		ours.Roles[name], ours.Bindings[name] = rbac.Role{rules}, []rbac.Binding{{Ref: ref, Subjects: subjects}}
		if namespace == "" {
			clusterRoles = append(clusterRoles, &rbacv1.ClusterRole{ObjectMeta: meta, Rules: rules})
			clusterBindings = append(clusterBindings, &rbacv1.ClusterRoleBinding{ObjectMeta: meta, RoleRef: ref, Subjects: subjects})
		} else {
			roles = append(roles, &rbacv1.Role{ObjectMeta: meta, Rules: rules})
			bindings = append(bindings, &rbacv1.RoleBinding{ObjectMeta: meta, RoleRef: ref, Subjects: subjects})
		}
	}
	_, static := resolving.NewTestRuleResolver(roles, bindings, clusterRoles, clusterBindings)
	return ours, static
}

func TestTheSameRequestsAreAllowed(t *testing.T) {
	decided := map[bool]int{}
	check(t, func(rt *rapid.T) {
		ours, static := somePolicy(rt)
		u := rbac.User{Name: one(rt, users...), Groups: some(rt, 0, "eve", "other")}
		for range 10 {
			r := rbac.Request{Verb: one(rt, "get", "list"), Path: one(rt, "", "", "", "/a", "/a/b", "/ab", "/b")}
			if r.Path == "" {
				r.Group, r.Resource, r.Subresource = one(rt, "", "apps"), one(rt, "pods", "jobs"), one(rt, "", "log", "exec")
				r.Namespace, r.Name = one(rt, "a", "b", ""), one(rt, "", "a", "b")
			}
			decision, _, _ := theirs.New(static, static, static, static).Authorize(t.Context(), authorizer.AttributesRecord{
				User: &user.DefaultInfo{Name: u.Name, Groups: u.Groups}, Verb: r.Verb, Path: r.Path, ResourceRequest: r.Path == "",
				APIGroup: r.Group, Resource: r.Resource, Subresource: r.Subresource, Namespace: r.Namespace, Name: r.Name,
			})
			want := decision == authorizer.DecisionAllow
			if decided[want]++; ours.Allows(u, r) != want {
				rt.Fatalf("Kubernetes says %v to %+v of %+v under %+v", want, r, u, ours)
			}
		}
	})
	if decided[true] == 0 || decided[false] == 0 {
		t.Errorf("the cases are one-sided: %v", decided)
	}
}

func TestTheSameRulesMayBeGranted(t *testing.T) {
	check(t, func(t *rapid.T) {
		own, wanted := someRules(t), someRules(t)[:1]
		ours := &rbac.Policy{
			Roles:    map[rbac.Name]rbac.Role{{Name: "r"}: {own}},
			Bindings: map[rbac.Name][]rbac.Binding{{Name: "b"}: {{Ref: rbacv1.RoleRef{Kind: "ClusterRole", Name: "r"}, Subjects: []rbacv1.Subject{{Kind: "User", Name: "eve"}}}}},
		}
		if want, _ := validation.Covers(own, wanted); want != (len(ours.Missing(rbac.User{Name: "eve"}, "", wanted)) == 0) {
			t.Fatalf("Kubernetes says %v to whether %+v covers %+v", want, own, wanted)
		}
	})
}

func TestTheSameNamesAreServiceAccounts(t *testing.T) {
	check(t, func(t *rapid.T) {
		name := one(t, rbac.AccountPrefix, "system:") + rapid.StringMatching(`[aA.-]{0,3}:[a.:-]{0,3}`).Draw(t, "name")
		wantNamespace, wantName, err := serviceaccount.SplitUsername(name)
		if namespace, account, is := rbac.AccountOf(name); is != (err == nil) || is && (namespace != wantNamespace || account != wantName) {
			t.Fatalf("%q is %q in %q: %v; Kubernetes says %v", name, account, namespace, is, err)
		}
	})
}

func TestBuiltInRolesGrantTheSame(t *testing.T) {
	want := map[string][]rbacv1.PolicyRule{}
	for _, role := range bootstrappolicy.ClusterRoles() {
		want[role.Name] = role.Rules
	}
	want["view"] = want["system:aggregate-to-view"] // a controller does this in Kubernetes
	want["edit"] = slices.Concat(want["view"], want["system:aggregate-to-edit"])
	want["admin"] = slices.Concat(want["edit"], want["system:aggregate-to-admin"])
	addOns := []string{"holon.dev", "metrics.k8s.io", "snapshot.storage.k8s.io"} // which Kubernetes itself does not serve
	ours := maps.Clone(rbac.BuiltIn)
	maps.Copy(ours, rbac.System)
	for name, rules := range ours {
		if same, missing := validation.Covers(rules, want[name]); !same {
			t.Errorf("%s lacks %v", name, missing)
		}
		_, more := validation.Covers(want[name], rules)
		for _, rule := range more {
			if len(rule.APIGroups) != 1 || !slices.Contains(addOns, rule.APIGroups[0]) {
				t.Errorf("%s also grants %v", name, rule)
			}
		}
	}
}
