package manifests

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	kjson "sigs.k8s.io/json"
	"sigs.k8s.io/yaml"

	"holon/cmd/holon/term"
)

// parseManifest takes a file apart into objects.
func parseManifest(name string, data []byte) ([]document, error) {
	text, err := ReadText(name, data)
	if err != nil {
		return nil, err
	}
	var all []document
	for _, chunk := range splitDocuments(text) {
		objects, err := parseDocument(chunk.text)
		if err != nil {
			return nil, chunk.locate(name, err)
		}
		for _, o := range objects {
			if o.GetName() == "" && o.GetGenerateName() == "" {
				return nil, chunk.locate(name, fmt.Errorf("%s: metadata.name is not set", o.GetKind()))
			}
			all = append(all, document{fmt.Sprintf("%s:%d", name, chunk.first()), o})
		}
	}
	return all, nil
}

// checkSyntax says where a file stops being YAML.
func checkSyntax(name string, text []byte) error {
	for _, chunk := range splitDocuments(text) {
		if _, err := yaml.YAMLToJSON(chunk.text); err != nil {
			return chunk.locate(name, err)
		}
	}
	return nil
}

// chunk is the text of one YAML document and the line it starts on.
type chunk struct {
	line int
	text []byte
}

// first is the line of the document's first field; 0 if there is none.
func (c chunk) first() int {
	at := c.line
	for line := range bytes.Lines(c.text) {
		// Neither a comment nor a directive, as %YAML 1.2, says anything about objects.
		if text := bytes.TrimSpace(line); len(text) > 0 && text[0] != '#' && line[0] != '%' {
			return at
		}
		at++
	}
	return 0
}

// splitDocuments splits at lines that begin with "---" or "...". YAML cannot have such a line
// inside a document, and its parser reads the first document and drops the others in silence.
func splitDocuments(text []byte) []chunk {
	if !bytes.Contains(text, []byte("\n")) { // so do old Macs end lines
		text = bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
	}
	var all []chunk
	current, at := chunk{line: 1}, 0
	for line := range bytes.Lines(text) {
		at++
		line = bytes.TrimPrefix(line, byteOrderMark) // files that were put together keep theirs
		if rest, ok := afterSeparator(line); ok {
			all = append(all, current)
			current, line = chunk{line: at}, rest
		}
		current.text = append(current.text, line...)
	}
	all = append(all, current)
	return slices.DeleteFunc(all, func(c chunk) bool { return c.first() == 0 })
}

// afterSeparator gives the rest of a line that separates documents: a comment, or a document
// of one line.
func afterSeparator(line []byte) ([]byte, bool) {
	if !bytes.HasPrefix(line, []byte("---")) && !bytes.HasPrefix(line, []byte("...")) {
		return nil, false
	}
	rest := line[3:]
	return rest, len(bytes.TrimLeft(rest, " \t\r\n")) < len(rest) || len(rest) == 0
}

var yamlLine = regexp.MustCompile(`line (\d+): `)

// locate puts the file and its line before a parser's error, and the cure behind it.
func (c chunk) locate(name string, err error) error {
	at, text := c.first(), err.Error()
	if strings.Contains(text, "exceeded max depth") { // the parsers' own limit
		return fmt.Errorf("%s:%d: %w", name, at, errTooDeep)
	}
	if m := yamlLine.FindStringSubmatch(text); m != nil {
		if n, convErr := strconv.Atoi(m[1]); convErr == nil {
			at = c.line + n - 1
		}
		text = strings.Replace(text, m[0], "", 1)
	}
	for _, noise := range []string{"error converting YAML to JSON: ", "yaml: ", "unmarshal errors:\n  "} {
		text = strings.Replace(text, noise, "", 1)
	}
	n, tab := c.line, strings.Contains(text, "tab character") || strings.Contains(text, "cannot start any token")
	for line := range bytes.Lines(c.text) {
		if cure := cureOf(line, at-n, tab); cure != "" {
			return fmt.Errorf("%s:%d: %s (%s)", name, n, cure, strings.TrimSpace(text))
		}
		n++
	}
	return fmt.Errorf("%s:%d: %s", name, at, strings.TrimSpace(text))
}

// topKey is a key of the top level before a no-break space, which the parser notices any number of lines later.
var topKey = regexp.MustCompile(`^\w+:\x{a0}`)

// cureOf says what is wrong with a line of a document that cannot be read, where a parser's
// words do not; before is how many lines later the parser stopped, and tab whether a tab can
// be why. The text of a value may have tabs and no-break spaces, too.
func cureOf(line []byte, before int, tab bool) string {
	indent := line[:len(line)-len(bytes.TrimLeft(line, " \t\u00a0"))]
	switch {
	case bytes.HasPrefix(line, []byte("```")):
		return "this line is Markdown: remove it"
	case bytes.HasPrefix(line, []byte("<")):
		return "this is a web page, not a manifest: use the address of the raw file"
	case tab && before == 0 && bytes.ContainsRune(indent, '\t'):
		return "this line is indented with a tab: YAML needs spaces"
	case bytes.HasPrefix(line, []byte("\u00a0")), (before == 0 || before == 1 || topKey.Match(line)) &&
		bytes.Contains(line, []byte(":\u00a0")):
		return "this line has a non-breaking space, probably copied from a web page: replace it by a normal space"
	}
	return ""
}

// jsonBegins tells what was meant to be JSON from YAML: by a key in quotes, or a comment of
// JavaScript, which neither of them has.
var jsonBegins = regexp.MustCompile(`^\s*({\s*"|//|/\*)`)

// parseDocument reads one YAML document, or any number of JSON values.
func parseDocument(text []byte) ([]*unstructured.Unstructured, error) {
	var syntax *json.SyntaxError
	objects, err := parseJSON(text)
	if err == nil || !errors.As(err, &syntax) {
		return objects, err
	}
	if err := checkSize(text); err != nil {
		return nil, err
	}
	data, yamlErr := yaml.YAMLToJSONStrict(text) // YAML's flow style looks nearly like JSON
	switch {
	case yamlErr == nil:
		return parseJSON(data)
	case jsonBegins.Match(text):
		return nil, fmt.Errorf("line %d: %w", lineAt(text, int(syntax.Offset)-1), err)
	}
	return nil, yamlErr
}

func parseJSON(text []byte) ([]*unstructured.Unstructured, error) {
	var all []*unstructured.Unstructured
	decoder := json.NewDecoder(bytes.NewReader(text))
	for {
		var raw json.RawMessage
		if err := decoder.Decode(&raw); err == io.EOF {
			return all, nil
		} else if err != nil {
			return nil, err
		}
		if err := checkSize(raw); err != nil {
			return nil, err
		}
		var value any
		doubled, err := kjson.UnmarshalStrict(raw, &value, kjson.DisallowDuplicateFields)
		if err := errors.Join(append(doubled, err)...); err != nil {
			return nil, err
		}
		if deeperThan(nestingMax, value) {
			return nil, errTooDeep
		}
		objects, err := objectsOf(value, "", "")
		if err != nil {
			return nil, err
		}
		all = append(all, objects...)
	}
}

// objectsOf takes lists apart. What an item of a ConfigMapList is, the list says: as the API
// answers them, items do not say it themselves.
func objectsOf(value any, apiVersion, kind string) ([]*unstructured.Unstructured, error) {
	fields, ok := value.(map[string]any)
	if !ok {
		return nil, errors.New("expected an object with apiVersion, kind and metadata")
	}
	u := &unstructured.Unstructured{Object: fields}
	if u.GetKind() == "" {
		u.SetKind(kind)
	}
	if u.GetAPIVersion() == "" {
		u.SetAPIVersion(apiVersion)
	}
	switch {
	case u.GetKind() == "":
		return nil, errors.New("kind is not set")
	case u.GetAPIVersion() == "":
		return nil, errors.New("apiVersion is not set")
	}
	listed, there := fields["items"]
	items, isList := listed.([]any)
	of, named := strings.CutSuffix(u.GetKind(), "List")
	if !named || of != "" && (!there || !isList && listed != nil) {
		return []*unstructured.Unstructured{u}, nil
	}
	apiVersion = ""
	if of != "" {
		apiVersion = u.GetAPIVersion()
	}
	var all []*unstructured.Unstructured
	for i, item := range items {
		objects, err := objectsOf(item, apiVersion, of)
		if err != nil {
			return nil, fmt.Errorf("items[%d]: %w", i, err)
		}
		all = append(all, objects...)
	}
	return all, nil
}

const (
	// documentBytesMax is well above the 3 MiB that a node accepts, to allow for comments and
	// indentation. Parsing takes many times a text's size in memory, so this is checked first.
	documentBytesMax = 8 << 20
	// nestingMax is far deeper than any kind goes.
	nestingMax = 200
)

var errTooDeep = fmt.Errorf("lists or maps are nested more than %d deep; check what generated this file", nestingMax)

// checkSize refuses a text that is too large for one object, unless it may be a List of many.
func checkSize(text []byte) error {
	if len(text) <= documentBytesMax || bytes.Contains(text, []byte("items:")) || bytes.Contains(text, []byte(`"items"`)) {
		return nil
	}
	return fmt.Errorf("%s is too large for one object; put large data into an image or a volume", term.FormatBytes(int64(len(text))))
}

func deeperThan(levels int, value any) bool {
	children, _ := value.([]any)
	if fields, ok := value.(map[string]any); ok {
		children = slices.Collect(maps.Values(fields))
	}
	return slices.ContainsFunc(children, func(child any) bool { return levels == 0 || deeperThan(levels-1, child) })
}
