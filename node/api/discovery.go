package api

import (
	"fmt"
	"net/http"
	goruntime "runtime"
	"slices"
	"strings"

	apidiscoveryv2 "k8s.io/api/apidiscovery/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/version"

	"holon/node/api/kinds"
	"holon/node/internal/kube/route"
)

// kubernetesVersion is the version whose API this server follows.
const (
	kubernetesVersion = "v1.35.0"
	kubernetesMajor   = "1"
	kubernetesMinor   = "35"
)

// discoveryRoutes answer what there is, path by path and, of /api and /apis, all at once.
func discoveryRoutes(mux *http.ServeMux, set *kinds.Registry) {
	static := func(path string, body any) {
		mux.HandleFunc("GET "+path, func(w http.ResponseWriter, r *http.Request) { route.WriteJSON(w, r, http.StatusOK, body) })
	}
	static("/version", version.Info{
		Major: kubernetesMajor, Minor: kubernetesMinor, GitVersion: kubernetesVersion + "+holon",
		GoVersion: goruntime.Version(), Compiler: goruntime.Compiler, Platform: goruntime.GOOS + "/" + goruntime.GOARCH,
	})
	core := resourceList(set, "", "v1")
	eitherDiscovery(mux, "/api", metav1.APIVersions{
		TypeMeta: metav1.TypeMeta{Kind: "APIVersions", APIVersion: "v1"}, Versions: []string{"v1"},
		ServerAddressByClientCIDRs: []metav1.ServerAddressByClientCIDR{},
	}, []apidiscoveryv2.APIGroupDiscovery{aggregated(core, "", "v1")})
	static("/api/v1", core)
	var whole []apidiscoveryv2.APIGroupDiscovery
	list := metav1.APIGroupList{TypeMeta: metav1.TypeMeta{Kind: "APIGroupList", APIVersion: "v1"}}
	for _, versions := range groupsNamed(set) {
		group := metav1.APIGroup{Name: versions[0].Group}
		all := apidiscoveryv2.APIGroupDiscovery{ObjectMeta: metav1.ObjectMeta{Name: group.Name}}
		for _, gv := range versions {
			group.Versions = append(group.Versions, metav1.GroupVersionForDiscovery{GroupVersion: gv.String(), Version: gv.Version})
			resources := resourceList(set, gv.Group, gv.Version)
			static("/apis/"+gv.String(), resources)
			all.Versions = append(all.Versions, aggregated(resources, gv.Group, gv.Version).Versions...)
		}
		group.PreferredVersion = group.Versions[0]
		list.Groups, whole = append(list.Groups, group), append(whole, all)
		group.TypeMeta = metav1.TypeMeta{Kind: "APIGroup", APIVersion: "v1"}
		static("/apis/"+group.Name, group)
	}
	eitherDiscovery(mux, "/apis", list, whole)
	for _, path := range health {
		mux.HandleFunc("GET "+path, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "ok") })
	}
	static("/{$}", metav1.RootPaths{Paths: rootPaths(set)})
}

var health = []string{"/healthz", "/livez", "/readyz"}

// rootPaths are the places where a client that knows nothing begins.
func rootPaths(set *kinds.Registry) []string {
	paths := append([]string{"/api", "/api/v1", "/apis", "/openapi/v2", "/openapi/v3", "/version"}, health...)
	for _, versions := range groupsNamed(set) {
		paths = append(paths, "/apis/"+versions[0].Group)
		for _, gv := range versions {
			paths = append(paths, groupPath(gv))
		}
	}
	slices.Sort(paths)
	return paths
}

// groupsNamed are the versions of each group, of what is served and what is refused in
// words, the preferred version first.
func groupsNamed(set *kinds.Registry) (all [][]schema.GroupVersion) {
	list := groups(set)
	for _, f := range refusals {
		if f.Group != "" && !slices.Contains(list, f.GroupVersion) {
			list = append(list, f.GroupVersion)
		}
	}
	for _, gv := range list {
		i := slices.IndexFunc(all, func(of []schema.GroupVersion) bool { return of[0].Group == gv.Group })
		if i < 0 {
			all = append(all, []schema.GroupVersion{gv})
			continue
		}
		all[i] = append(all[i], gv)
	}
	return all
}

// groups are those of all kinds, holon's own among them.
func groups(set *kinds.Registry) (list []schema.GroupVersion) {
	for k := range set.All() {
		if gv := k.GroupVersion(); gv.Group != "" && !slices.Contains(list, gv) {
			list = append(list, gv)
		}
	}
	if own := (schema.GroupVersion{Group: kinds.HolonGroup, Version: kinds.HolonVersion}); !slices.Contains(list, own) {
		list = append(list, own)
	}
	return list
}

func resourceList(set *kinds.Registry, group, version string) metav1.APIResourceList {
	list := metav1.APIResourceList{
		TypeMeta:     metav1.TypeMeta{Kind: "APIResourceList", APIVersion: "v1"},
		GroupVersion: metav1.GroupVersion{Group: group, Version: version}.String(), APIResources: []metav1.APIResource{},
	}
	if group == kinds.HolonGroup {
		list.APIResources = append(list.APIResources, holonResources...)
	}
	for k := range set.All() {
		if k.Group != group || k.Version != version {
			continue
		}
		list.APIResources = append(list.APIResources, metav1.APIResource{
			Name: k.Plural, SingularName: k.Singular, Namespaced: k.Namespaced, Kind: k.Kind, Verbs: k.Verbs,
			ShortNames: k.Short, Categories: k.Categories,
		})
		for _, sub := range k.Subresources {
			r := metav1.APIResource{Name: k.Plural + "/" + sub.Name, Namespaced: k.Namespaced, Kind: sub.Gvk.Kind, Verbs: sub.Verbs}
			if sub.Gvk.Group != group {
				r.Group, r.Version = sub.Gvk.Group, sub.Gvk.Version
			}
			list.APIResources = append(list.APIResources, r)
		}
	}
	for _, f := range refusals {
		if f.Group == group && f.Version == version {
			list.APIResources = append(list.APIResources, f.resource())
		}
	}
	slices.SortFunc(list.APIResources, func(a, b metav1.APIResource) int { return strings.Compare(a.Name, b.Name) })
	return list
}

// holonResources are what discovery shows of the group: clients take a group
// without resources for a broken one.
var holonResources = []metav1.APIResource{
	{Name: "status", SingularName: "status", Kind: "ClusterStatus", Verbs: []string{"get"}},
	{Name: "datakeys", SingularName: "datakey", Kind: "DataKey", Verbs: []string{"create", "list"}},
	{Name: "images", SingularName: "image", Kind: "Image", Verbs: []string{"create", "delete", "get"}},
	{Name: "credentials", SingularName: "credential", Kind: "Credential", Verbs: []string{"create"}},
	{Name: "volumes", SingularName: "volume", Kind: "Volume", Verbs: []string{"create", "delete", "get"}},
	{Name: "tokens", SingularName: "token", Kind: "JoinToken", Verbs: []string{"create", "delete"}},
}
