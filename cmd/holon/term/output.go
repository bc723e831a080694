package term

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/util/jsonpath"
	"sigs.k8s.io/yaml"
)

// Print prints any value as JSON (indented by 4, as kubectl does),
// YAML or through a JSONPath template.
func Print(w io.Writer, output string, value any) error {
	w = Exact(w)
	kind, template, _ := strings.Cut(output, "=")
	switch kind {
	case "json":
		data, err := marshalIndent(value)
		if err != nil {
			return err
		}
		_, err = w.Write(data)
		return err
	case "yaml":
		data, err := yaml.Marshal(value)
		if err != nil {
			return err
		}
		_, err = w.Write(data)
		return err
	case "jsonpath":
		return printJSONPath(w, template, value)
	case "jsonpath-file":
		data, err := os.ReadFile(template)
		if err != nil {
			return err
		}
		return printJSONPath(w, string(data), value)
	}
	return Usagef("unknown output format %q", output)
}

func marshalIndent(value any) ([]byte, error) {
	var buf bytes.Buffer
	enc := json.NewEncoder(&buf)
	enc.SetIndent("", "    ")
	enc.SetEscapeHTML(false)
	err := enc.Encode(value)
	return buf.Bytes(), err
}

func printJSONPath(w io.Writer, template string, value any) error {
	if !strings.Contains(template, "{") {
		template = "{" + template + "}" // kubectl takes .metadata.name, too
	}
	p := jsonpath.New("output").AllowMissingKeys(true)
	if err := p.Parse(template); err != nil {
		return Usagef("bad JSONPath %q: %v", template, err)
	}
	plain, err := toGeneric(value)
	if err != nil {
		return err
	}
	return p.Execute(w, plain)
}

// toGeneric turns a value into maps, lists and scalars.
func toGeneric(value any) (any, error) {
	if u, ok := value.(*unstructured.Unstructured); ok {
		return u.Object, nil
	}
	data, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	var plain any
	err = json.Unmarshal(data, &plain)
	return plain, err
}

// PrintObjects prints one object as itself and several as a v1 List.
func PrintObjects(w io.Writer, output string, objects []*unstructured.Unstructured, single bool) error {
	if single && len(objects) == 1 {
		return Print(w, output, objects[0].Object)
	}
	items := make([]any, len(objects))
	for i, o := range objects {
		items[i] = o.Object
	}
	return Print(w, output, map[string]any{
		"apiVersion": "v1", "kind": "List", "items": items,
		"metadata": map[string]any{"resourceVersion": ""},
	})
}
