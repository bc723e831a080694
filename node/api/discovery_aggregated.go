package api

import (
	"cmp"
	"crypto/sha512"
	"encoding/json"
	"fmt"
	"mime"
	"net/http"
	"strconv"
	"strings"

	apidiscoveryv2 "k8s.io/api/apidiscovery/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	"holon/node/internal/kube/route"
)

// typeDiscovery is the whole of /api or /apis in one document.
const typeDiscovery = typeJSON + ";g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"

// eitherDiscovery serves path in the aggregated form to who prefers it, else in the plain one.
func eitherDiscovery(mux *http.ServeMux, path string, plain any, groups []apidiscoveryv2.APIGroupDiscovery) {
	body, err := json.Marshal(apidiscoveryv2.APIGroupDiscoveryList{
		TypeMeta: metav1.TypeMeta{Kind: "APIGroupDiscoveryList", APIVersion: apidiscoveryv2.SchemeGroupVersion.String()}, Items: groups,
	})
	utilruntime.Must(err) // of our own making
	tag := strconv.Quote(fmt.Sprintf("%X", sha512.Sum512(body)))
	mux.HandleFunc("GET "+path, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Vary", "Accept") // whatever keeps answers must not mix the two
		if !wantsAggregated(r) {
			route.WriteJSON(w, r, http.StatusOK, plain)
			return
		}
		w.Header().Set("ETag", tag)
		w.Header().Set("Cache-Control", "public")
		if r.Header.Get("If-None-Match") == tag {
			w.WriteHeader(http.StatusNotModified)
			return
		}
		writeBytes(w, http.StatusOK, typeDiscovery, body)
	})
}

// wantsAggregated tells whether the first form in the Accept header that is served is the aggregated one.
func wantsAggregated(r *http.Request) bool {
	for _, clause := range strings.Split(strings.Join(r.Header.Values("Accept"), ","), ",") {
		media, params, err := mime.ParseMediaType(strings.TrimSpace(clause))
		switch {
		case err != nil || media != typeJSON && media != "*/*" && media != "application/*":
		case params["as"] == "":
			return false
		case params["as"] == "APIGroupDiscoveryList" && params["g"] == apidiscoveryv2.GroupName && params["v"] == "v2":
			return true
		}
	}
	return false
}

// aggregated is one version of one group, made of what its plain list says.
func aggregated(list metav1.APIResourceList, group, version string) apidiscoveryv2.APIGroupDiscovery {
	v := apidiscoveryv2.APIVersionDiscovery{Version: version, Freshness: apidiscoveryv2.DiscoveryFreshnessCurrent}
	for _, r := range list.APIResources { // by name: a resource before its subresources
		kind := &metav1.GroupVersionKind{Group: cmp.Or(r.Group, group), Version: cmp.Or(r.Version, version), Kind: r.Kind}
		if _, sub, ok := strings.Cut(r.Name, "/"); ok {
			of := &v.Resources[len(v.Resources)-1]
			of.Subresources = append(of.Subresources, apidiscoveryv2.APISubresourceDiscovery{Subresource: sub, ResponseKind: kind, Verbs: r.Verbs})
			continue
		}
		scope := apidiscoveryv2.ScopeCluster
		if r.Namespaced {
			scope = apidiscoveryv2.ScopeNamespace
		}
		v.Resources = append(v.Resources, apidiscoveryv2.APIResourceDiscovery{
			Resource: r.Name, ResponseKind: kind, Scope: scope, SingularResource: r.SingularName, Verbs: r.Verbs,
			ShortNames: r.ShortNames, Categories: r.Categories,
		})
	}
	return apidiscoveryv2.APIGroupDiscovery{ObjectMeta: metav1.ObjectMeta{Name: group}, Versions: []apidiscoveryv2.APIVersionDiscovery{v}}
}
