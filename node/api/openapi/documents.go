package openapi

import (
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

// Info says whose document it is.
type Info struct {
	Title   string `json:"title"`
	Version string `json:"version"`
}

// item is a path with one operation at most for each method, in the words of one version.
type item[P, O any] struct {
	Parameters []P `json:"parameters,omitempty"`
	Get        *O  `json:"get,omitempty"`
	Put        *O  `json:"put,omitempty"`
	Post       *O  `json:"post,omitempty"`
	Delete     *O  `json:"delete,omitempty"`
	Patch      *O  `json:"patch,omitempty"`
}

func itemOf[P, O any](p Place, parameter func(in, name string) P, say func(*Operation) *O) item[P, O] {
	var i item[P, O]
	for _, name := range placed(p.Path) {
		i.Parameters = append(i.Parameters, parameter("path", name))
	}
	for _, o := range p.Operations {
		*map[string]**O{"get": &i.Get, "put": &i.Put, "post": &i.Post, "delete": &i.Delete, "patch": &i.Patch}[o.Method] = say(&o)
	}
	return i
}

// said is what both versions say of an operation alike.
type said[P, R any] struct {
	Tags       []string     `json:"tags"`
	ID         string       `json:"operationId"`
	Parameters []P          `json:"parameters,omitempty"`
	Responses  map[string]R `json:"responses"`
	Action     string       `json:"x-kubernetes-action,omitempty"`
	Kind       *Kind        `json:"x-kubernetes-group-version-kind,omitempty"`
}

func say[P, R any](o *Operation, parameter func(in, name string) P, share func(name string) P, response func(description string, answer schema.GroupVersionKind) R) said[P, R] {
	s := said[P, R]{Tags: []string{o.tag()}, ID: o.ID, Responses: map[string]R{}, Action: o.Action}
	if o.Kind.Kind != "" {
		kind := KindOf(o.Kind)
		s.Kind = &kind
	}
	for _, name := range o.Query {
		if o.refers(name) {
			s.Parameters = append(s.Parameters, share(name))
		} else {
			s.Parameters = append(s.Parameters, parameter("query", name))
		}
	}
	for code, description := range o.answers() {
		s.Responses[code] = response(description, o.Answer)
	}
	s.Responses["default"] = response("why the request failed", status)
	return s
}

var status = schema.GroupVersionKind{Version: "v1", Kind: "Status"}

// types finds the schemas of kinds.
type types struct {
	all   map[string]*Schema
	names map[Kind]string
}

func typesOf(all map[string]*Schema) types {
	t := types{all, map[Kind]string{}}
	for name, s := range all {
		for _, k := range s.Kinds {
			t.names[k] = name
		}
	}
	return t
}

// of is a reference to the schema of a kind. holon's own have no types of their lists.
func (t *types) of(gvk schema.GroupVersionKind) *Schema {
	if gvk == Text {
		return &Schema{Type: "string"}
	}
	if name := t.names[KindOf(gvk)]; name != "" {
		return Ref(name)
	}
	kind, isList := strings.CutSuffix(gvk.Kind, "List")
	if item := t.names[KindOf(gvk.GroupVersion().WithKind(kind))]; isList && item != "" {
		return &Schema{Type: "object", Required: []string{"items"}, Properties: map[string]*Schema{
			"apiVersion": {Type: "string"}, "kind": {Type: "string"}, "items": {Type: "array", Items: Ref(item)},
		}}
	}
	return &Schema{Type: "object"}
}

// Document3 is one document of OpenAPI v3.
type Document3 struct {
	OpenAPI    string                                  `json:"openapi"`
	Info       Info                                    `json:"info"`
	Paths      map[string]item[parameter3, operation3] `json:"paths"`
	Components struct {
		Schemas    map[string]*Schema    `json:"schemas,omitempty"`
		Parameters map[string]parameter3 `json:"parameters,omitempty"`
	} `json:"components"`
}

type (
	operation3 struct {
		said[parameter3, response3]
		Body *body3 `json:"requestBody,omitempty"`
	}
	parameter3 struct {
		Ref         string  `json:"$ref,omitempty"`
		Name        string  `json:"name,omitempty"`
		In          string  `json:"in,omitempty"`
		Description string  `json:"description,omitempty"`
		Required    bool    `json:"required,omitempty"`
		Schema      *Schema `json:"schema,omitempty"`
	}
	body3 struct {
		Content  map[string]media3 `json:"content"`
		Required bool              `json:"required,omitempty"`
	}
	response3 struct {
		Description string            `json:"description"`
		Content     map[string]media3 `json:"content,omitempty"`
	}
	media3 struct {
		Schema *Schema `json:"schema"`
	}
)

func parameterOf3(in, name string) parameter3 {
	if in == "path" {
		return parameter3{Name: name, In: in, Required: true, Schema: &Schema{Type: "string"}}
	}
	return parameter3{Name: name, In: in, Description: queries[name].description, Schema: &Schema{Type: queries[name].kind}}
}

// schemasOf are the built-in schemas, and those that some places define.
func schemasOf(places []Place, v2 bool) (map[string]*Schema, error) {
	all, err := Schemas()
	if err != nil {
		return nil, err
	}
	for _, p := range places {
		if p.Defines == nil {
			continue
		}
		name, s, err := p.Defines(v2)
		if err != nil {
			return nil, err
		}
		all[name] = s
	}
	return all, nil
}

// V3 is the document of a name.
func V3(info Info, name string, places []Place) (*Document3, error) {
	places = slices.DeleteFunc(slices.Clone(places), func(p Place) bool { return p.Document != name })
	all, err := schemasOf(places, false)
	if err != nil {
		return nil, err
	}
	t, d := typesOf(all), &Document3{OpenAPI: "3.0.0", Info: info, Paths: map[string]item[parameter3, operation3]{}}
	reached := map[string]*Schema{}
	use := func(gvk schema.GroupVersionKind) *Schema {
		s := t.of(gvk)
		reach(all, reached, s)
		return s
	}
	shared := map[string]parameter3{}
	share := func(name string) parameter3 {
		shared[name] = parameterOf3("query", name)
		return parameter3{Ref: "#/components/parameters/" + name}
	}
	for _, p := range places {
		d.Paths[p.Path] = itemOf(p, parameterOf3, func(o *Operation) *operation3 {
			response := func(description string, answer schema.GroupVersionKind) response3 {
				r := response3{Description: description}
				if !answer.Empty() {
					r.Content = map[string]media3{formOf(answer): {use(answer)}}
				}
				return r
			}
			op := &operation3{said: say(o, parameterOf3, share, response)}
			if !o.Body.Empty() {
				op.Body = &body3{Content: map[string]media3{}, Required: o.Method != "delete"}
				for _, form := range o.consumes() {
					op.Body.Content[form] = media3{use(o.Body)}
				}
			}
			if !o.Kind.Empty() {
				use(o.Kind)
			}
			return op
		})
	}
	d.Components.Schemas, d.Components.Parameters = reached, shared
	return d, nil
}

// Documents are the names of those of OpenAPI v3.
func Documents(places []Place) []string {
	names := map[string]bool{}
	for _, p := range places {
		names[p.Document] = true
	}
	return slices.Sorted(maps.Keys(names))
}

// Document2 is OpenAPI v2 of everything.
type Document2 struct {
	Swagger     string                                  `json:"swagger"`
	Info        Info                                    `json:"info"`
	Consumes    []string                                `json:"consumes"`
	Produces    []string                                `json:"produces"`
	Paths       map[string]item[parameter2, operation2] `json:"paths"`
	Definitions map[string]*Schema                      `json:"definitions"`
	Parameters  map[string]parameter2                   `json:"parameters"`
}

type (
	operation2 struct {
		said[parameter2, response2]
		Consumes []string `json:"consumes,omitempty"`
		Produces []string `json:"produces,omitempty"`
	}
	parameter2 struct {
		Ref         string  `json:"$ref,omitempty"`
		Name        string  `json:"name,omitempty"`
		In          string  `json:"in,omitempty"`
		Description string  `json:"description,omitempty"`
		Required    bool    `json:"required,omitempty"`
		Type        string  `json:"type,omitempty"`
		Schema      *Schema `json:"schema,omitempty"` // of a body
	}
	response2 struct {
		Description string  `json:"description"`
		Schema      *Schema `json:"schema,omitempty"`
	}
)

func parameterOf2(in, name string) parameter2 {
	if in == "path" {
		return parameter2{Name: name, In: in, Required: true, Type: "string"}
	}
	return parameter2{Name: name, In: in, Description: queries[name].description, Type: queries[name].kind}
}

// V2 describes everything in the words that kubectl before 1.27 and Helm ask for.
func V2(info Info, places []Place) (*Document2, error) {
	all, err := schemasOf(places, true)
	if err != nil {
		return nil, err
	}
	for _, s := range all {
		s.v2()
	}
	t := typesOf(all)
	use := func(gvk schema.GroupVersionKind) *Schema {
		s := t.of(gvk)
		s.v2()
		return s
	}
	d := &Document2{
		Swagger: "2.0", Info: info, Consumes: []string{typeJSON}, Produces: []string{typeJSON},
		Paths: map[string]item[parameter2, operation2]{}, Definitions: all, Parameters: map[string]parameter2{},
	}
	share := func(name string) parameter2 {
		d.Parameters[name] = parameterOf2("query", name)
		return parameter2{Ref: "#/parameters/" + name}
	}
	response := func(description string, answer schema.GroupVersionKind) response2 {
		r := response2{Description: description}
		if !answer.Empty() {
			r.Schema = use(answer)
		}
		return r
	}
	for _, p := range places {
		d.Paths[p.Path] = itemOf(p, parameterOf2, func(o *Operation) *operation2 {
			op := &operation2{said: say(o, parameterOf2, share, response)}
			if !o.Body.Empty() {
				op.Parameters = append(op.Parameters, parameter2{Name: "body", In: "body", Required: o.Method != "delete", Schema: use(o.Body)})
			}
			if forms := o.consumes(); len(forms) > 1 {
				op.Consumes = forms
			}
			if o.Answer == Text {
				op.Produces = []string{formOf(Text)}
			}
			return op
		})
	}
	return d, nil
}

// Accepts2 says whether an Accept header asks for v2 in protobuf.
func Accepts2(accept string) bool {
	return strings.Contains(accept, "com.github.proto-openapi.spec.v2")
}
