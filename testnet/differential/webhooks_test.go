package differential

import (
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
)

// webhooks is the server behind $HOOK. What it does is up to the path and to the labels of the object.
type webhooks struct {
	*httptest.Server
	bundle string
}

type object = map[string]any

type review struct {
	UID, Operation, SubResource, Name string
	DryRun                            bool
	Kind, RequestKind                 struct{ Version, Kind string }
	Options                           struct{ Kind string }
	Object, OldObject                 *struct {
		Metadata struct{ Labels map[string]string }
	}
	DesiredAPIVersion string
	Objects           []object
}

func startWebhooks(t *testing.T) *webhooks {
	t.Helper()
	mux := http.NewServeMux()
	mux.Handle("/mutate", answering(mutate))
	mux.Handle("/validate", answering(validate))
	mux.Handle("/convert", answering(convert))
	mux.HandleFunc("/rubbish", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "<html>") })
	mux.HandleFunc("/hang", func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // or the server does not notice that the caller has gone
		<-r.Context().Done()
	})
	s := httptest.NewTLSServer(mux)
	t.Cleanup(s.Close)
	return &webhooks{s, base64.StdEncoding.EncodeToString(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}))}
}

func answering(respond func(*review) object) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var ask struct {
			APIVersion, Kind string
			Request          review
		}
		if err := json.NewDecoder(r.Body).Decode(&ask); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		response := respond(&ask.Request)
		response["uid"] = ask.Request.UID
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(object{"apiVersion": ask.APIVersion, "kind": ask.Kind, "response": response}) // the caller notices
	}
}

// summary is what a webhook was told, so that the answers show it.
func (r *review) summary() string {
	return fmt.Sprintf("%s %s/%s of %s/%s, asked as %s, with %s; dry run %t, object %t, old %t", r.Operation, r.Name, r.SubResource,
		r.Kind.Version, r.Kind.Kind, r.RequestKind.Version, r.Options.Kind, r.DryRun, r.Object != nil, r.OldObject != nil)
}

func mutate(r *review) object {
	patch := []object{{"op": "add", "path": "/metadata/annotations", "value": object{"seen": r.summary()}}}
	switch r.Object.Metadata.Labels["mutate"] {
	case "badly":
		patch = []object{{"op": "remove", "path": "/nothing/here"}}
	case "spec":
		patch = []object{{"op": "add", "path": "/spec", "value": object{"unknown": true}}}
	}
	text, _ := json.Marshal(patch) // plain values
	return object{"allowed": true, "patchType": "JSONPatch", "patch": text}
}

func validate(r *review) object {
	judged := r.Object
	if judged == nil {
		judged = r.OldObject
	}
	if judged.Metadata.Labels["deny"] == r.Operation {
		return object{"allowed": false, "status": object{"code": http.StatusForbidden, "message": "not today"}}
	}
	return object{"allowed": true, "warnings": []string{r.summary()}}
}

// convert renames spec.colour of v1 to spec.color of v2.
func convert(r *review) object {
	for _, o := range r.Objects {
		spec, _ := o["spec"].(object)
		if o["apiVersion"] = r.DesiredAPIVersion; spec["colour"] == "unspeakable" {
			return object{"result": object{"status": "Failure", "message": "no word for it"}}
		}
		if colour, old := spec["colour"]; old {
			o["spec"] = object{"color": colour}
		} else {
			o["spec"] = object{"colour": spec["color"]}
		}
	}
	return object{"result": object{"status": "Success"}, "convertedObjects": r.Objects}
}
