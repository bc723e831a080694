package api

import (
	"encoding/json"
	"mime"
	"net/http"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/internal/kube/route"
)

// shape is the form in which objects are answered.
type shape int

const (
	asObject   shape = iota
	asTable          // rows and columns for people
	asMetadata       // PartialObjectMetadata
)

// format is what a client accepts: a shape in an encoding.
type format struct {
	shape    shape
	yaml     bool
	protobuf bool
}

// plainJSON is the format of most clients, which cache.Object.AppendJSON writes.
var plainJSON = format{shape: asObject}

// negotiate picks the first form in the Accept header that is served; protobuf
// only where there is such a form.
func negotiate(r *http.Request, protobufToo bool) (format, error) {
	accept := r.Header.Values("Accept")
	if len(accept) == 0 {
		return format{}, nil
	}
	for _, clause := range strings.Split(strings.Join(accept, ","), ",") {
		media, params, err := mime.ParseMediaType(strings.TrimSpace(clause))
		if err != nil {
			continue
		}
		var f format
		switch media {
		case typeJSON, "*/*", "application/*":
		case typeYAML:
			f.yaml = true
		case typeProtobuf:
			f.protobuf = true
			if !protobufToo || params["as"] == "Table" { // a table's cells are of any type
				continue
			}
		default:
			continue
		}
		switch as := params["as"]; {
		case as == "":
			return f, nil
		case params["g"] != metav1.GroupName || params["v"] != "v1":
		case as == "Table":
			f.shape = asTable
			return f, nil
		case as == "PartialObjectMetadata", as == "PartialObjectMetadataList":
			f.shape = asMetadata
			return f, nil
		}
	}
	return format{}, route.Error(http.StatusNotAcceptable, metav1.StatusReasonNotAcceptable,
		"only the following media types are accepted: %s, %s, %s (got Accept %q)", typeJSON, typeYAML, typeProtobuf, strings.Join(accept, ", "))
}

func writeBytes(w http.ResponseWriter, code int, contentType string, data []byte) {
	w.Header().Set("Content-Type", contentType)
	w.WriteHeader(code)
	_, _ = w.Write(data) // a client that is gone needs no answer
}

func (f format) contentType() string {
	switch {
	case f.protobuf:
		return typeProtobuf
	case f.yaml:
		return typeYAML
	}
	return typeJSON
}

// negotiateFor is negotiate for the objects of a kind, which may have no columns.
func negotiateFor(r *http.Request, k *kinds.Kind) (format, error) {
	f, err := negotiate(r, inProtobuf(k.Make()))
	if err != nil || f.shape != asTable || k.HasTable() {
		return f, err
	}
	others := slices.DeleteFunc(strings.Split(strings.Join(r.Header.Values("Accept"), ","), ","), func(clause string) bool { return strings.Contains(clause, "Table") })
	if len(others) == 0 {
		return f, route.Error(http.StatusNotAcceptable, metav1.StatusReasonNotAcceptable, "a %s cannot be shown as a Table; accept %s", k.Kind, typeJSON)
	}
	return negotiate(&http.Request{Header: http.Header{"Accept": others}}, inProtobuf(k.Make()))
}

// marshal writes a document that is not in protobuf.
func (f format) marshal(pretty bool, body any) ([]byte, error) {
	if f.yaml {
		return yaml.Marshal(body)
	}
	if pretty {
		data, err := json.MarshalIndent(body, "", "  ")
		return append(data, '\n'), err
	}
	data, err := json.Marshal(body)
	return append(data, '\n'), err
}

// shaped is one object in the form that the client accepts; headers are those of a table.
func shaped(k *kinds.Kind, o cache.Object, f format, include metav1.IncludeObjectPolicy, headers bool) (any, error) {
	switch f.shape {
	case asTable:
		return kinds.Table(k, []cache.Object{o}, metav1.ListMeta{ResourceVersion: cache.FormatRV(o.RV)}, include, headers)
	case asMetadata:
		return kinds.Partial(o), nil
	}
	return o.WithVersion(), nil
}

func includeObject(r *http.Request) metav1.IncludeObjectPolicy {
	return metav1.IncludeObjectPolicy(r.URL.Query().Get("includeObject"))
}

// respond answers with one object.
func (s *Server) respond(w http.ResponseWriter, r *http.Request, code int, k *kinds.Kind, o cache.Object) error {
	f, err := negotiateFor(r, k)
	if err != nil {
		return err
	}
	include := includeObject(r)
	one := []cache.Object{o}
	if err := s.forms.reveal(k, one, f, include); err != nil {
		return err
	}
	o = one[0]
	if f == plainJSON && !route.IsTrue(r, "pretty") {
		data, err := o.AppendJSON(nil)
		if err == nil {
			writeBytes(w, code, typeJSON, append(data, '\n'))
		}
		return err
	}
	body, err := shaped(k, o, f, include, true)
	if err != nil {
		return err
	}
	if f.protobuf {
		obj, err := goObject(k, body.(map[string]any), f)
		if err != nil {
			return err
		}
		return writeProtobuf(w, code, obj)
	}
	return encode(w, r, code, f, body)
}

func encode(w http.ResponseWriter, r *http.Request, code int, f format, body any) error {
	data, err := f.marshal(route.IsTrue(r, "pretty"), body)
	if err != nil {
		return err
	}
	writeBytes(w, code, f.contentType(), data)
	return nil
}

// respondList answers with a collection that is at hand.
func (s *Server) respondList(w http.ResponseWriter, r *http.Request, k *kinds.Kind, objects []cache.Object, meta metav1.ListMeta) error {
	f, err := formOf(r, k)
	if err != nil {
		return err
	}
	l, err := s.listing(k, f, objects, meta)
	if err != nil {
		return err
	}
	return f.send(w, l.part)
}

// listing has its objects opened, as far as the form needs.
func (s *Server) listing(k *kinds.Kind, f form, objects []cache.Object, meta metav1.ListMeta) (*listing, error) {
	if err := s.forms.reveal(k, objects, f.format, f.include); err != nil {
		return nil, err
	}
	return &listing{kind: k, form: f, objects: objects, meta: meta}, nil
}
