package api

import (
	"net/http"
	"reflect"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"holon/node/api/kinds"
	"holon/node/api/openapi"
	"holon/node/internal/kube/route"
)

// openAPIRoutes answer what the kinds look like and what can be asked, by which clients
// explain, check and merge objects, and others are generated.
func openAPIRoutes(mux *http.ServeMux, set *kinds.Registry) {
	index := map[string]any{}
	for _, name := range openapi.Documents(places(set)) { // the places are made again for each request: they are many, and few ask
		index[name] = map[string]any{"serverRelativeURL": "/openapi/v3/" + name}
		mux.HandleFunc("GET /openapi/v3/"+name, func(w http.ResponseWriter, r *http.Request) {
			document, err := openapi.V3(openAPIInfo, name, places(set))
			if err != nil {
				writeError(w, r, err)
				return
			}
			route.WriteJSON(w, r, http.StatusOK, document)
		})
	}
	mux.HandleFunc("GET /openapi/v3", func(w http.ResponseWriter, r *http.Request) {
		route.WriteJSON(w, r, http.StatusOK, map[string]any{"paths": index})
	})
	mux.HandleFunc("GET /openapi/v2", func(w http.ResponseWriter, r *http.Request) {
		document, err := openapi.V2(openAPIInfo, places(set))
		if err == nil && !openapi.Accepts2(r.Header.Get("Accept")) {
			route.WriteJSON(w, r, http.StatusOK, document)
			return
		}
		var proto []byte
		if err == nil {
			proto, err = document.Proto()
		}
		if err != nil {
			writeError(w, r, err)
			return
		}
		writeBytes(w, http.StatusOK, openapi.TypeProto2, proto)
	})
}

var openAPIInfo = openapi.Info{Title: "holon", Version: strings.TrimPrefix(kubernetesVersion, "v")}

func groupPath(gv schema.GroupVersion) string {
	if gv.Group == "" {
		return "/api/" + gv.Version
	}
	return "/apis/" + gv.String()
}

// Served has an object of each built-in kind that clients read or write, with its lists and the
// kinds of its subresources: what openapi has schemas of.
func Served() map[schema.GroupVersionKind]runtime.Object {
	all := map[schema.GroupVersionKind]runtime.Object{}
	for k := range kinds.Builtin().All() {
		all[k.GroupVersionKind] = k.Make()
		others := []schema.GroupVersionKind{k.GroupVersion().WithKind(k.Kind + "List")}
		for _, sub := range k.Subresources {
			others = append(others, sub.Gvk)
		}
		for _, gvk := range others {
			// Options travel in the query, and what is asked or holon's own has no list type.
			if obj, err := kinds.Scheme.New(gvk); err == nil && !strings.HasSuffix(gvk.Kind, "Options") {
				all[gvk] = obj
			}
		}
	}
	for _, obj := range []runtime.Object{&metav1.Status{}, &metav1.DeleteOptions{}, &metav1.APIVersions{}, &metav1.APIGroupList{}, &metav1.APIGroup{}, &metav1.APIResourceList{}} {
		all[coreV1.WithKind(reflect.TypeOf(obj).Elem().Name())] = obj
	}
	return all
}
