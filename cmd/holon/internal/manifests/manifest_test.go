package manifests

import (
	"strings"
	"testing"
)

const (
	oneMap  = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n"
	flowMap = "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}"
)

const twoMaps = `# a comment
---
apiVersion: v1
kind: ConfigMap
metadata: {name: a}
---
# only a comment
--- # with a comment
apiVersion: v1
kind: ConfigMap
metadata: {name: b}
data:
  text: |
    not a separator:
     --- here
`

func TestManifestsAreTakenApart(t *testing.T) {
	for name, tc := range map[string]struct{ text, want string }{
		"documents":       {twoMaps, "f:3 a, f:9 b"},
		"json":            {`{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"a"}} {"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"b"}}`, "f:1 a, f:1 b"},
		"flow style":      {`{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}`, "f:1 a"},
		"list":            {"apiVersion: v1\nkind: List\nitems:\n- {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}\n- {apiVersion: v1, kind: Namespace, metadata: {name: b}}", "f:1 a, f:1 b"},
		"empty":           {"---\n---\n# nothing\n", ""},
		"crlf":            {"apiVersion: v1\r\nkind: ConfigMap\r\nmetadata: {name: a}\r\n---\r\napiVersion: v1\r\nkind: ConfigMap\r\nmetadata: {name: b}\r\n", "f:1 a, f:5 b"},
		"byte order mark": {"\ufeff# a comment\n" + oneMap, "f:2 a"},
		"put together":    {oneMap + "---\n\ufeff" + oneMap + "\ufeff---\n" + oneMap, "f:1 a, f:5 a, f:9 a"},
		"end marks":       {oneMap + "...\n" + oneMap + "... # over\n", "f:1 a, f:5 a"},
		"on one line":     {oneMap + "--- " + strings.ReplaceAll(flowMap, "a}", "b}") + "\n", "f:1 a, f:4 b"},
		"directive":       {"%YAML 1.2\n---\n" + oneMap, "f:3 a"},
		"old Macs":        {strings.ReplaceAll("# one\n"+oneMap+"---\n"+oneMap, "\n", "\r"), "f:2 a, f:6 a"},
		"typed list": {`{"kind":"ConfigMapList","apiVersion":"v1","metadata":{},"items":[{"metadata":{"name":"a"}},{"kind":"Secret","metadata":{"name":"b"}}]}`,
			"f:1 a, f:1 b"},
		"empty lists":   {"{apiVersion: v1, kind: PodList, items: null}\n---\n{apiVersion: v1, kind: List}", ""},
		"no list":       {"{apiVersion: example.org/v1, kind: AllowList, metadata: {name: a}, items: {b: c}}", "f:1 a"},
		"list in lists": {"apiVersion: v1\nkind: List\nitems:\n- {apiVersion: v1, kind: PodList, items: [{metadata: {name: a}}]}", "f:1 a"},
	} {
		docs, err := parseManifest("f", []byte(tc.text))
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		var got []string
		for _, d := range docs {
			got = append(got, d.source+" "+d.object.GetName())
		}
		if s := strings.Join(got, ", "); s != tc.want {
			t.Errorf("%s: %q, want %q", name, s, tc.want)
		}
	}
}

// What an item of a list is, the list says: so the API answers them.
func TestItemsTakeTheKindOfTheirList(t *testing.T) {
	docs, err := parseManifest("f", []byte("apiVersion: rbac.authorization.k8s.io/v1\nkind: RoleBindingList\nitems: [{metadata: {name: a}}]"))
	if err != nil || len(docs) != 1 || docs[0].object.GetKind() != "RoleBinding" || docs[0].object.GetAPIVersion() != "rbac.authorization.k8s.io/v1" {
		t.Errorf("%v, %v", docs, err)
	}
}

func TestBadManifestsSayWhere(t *testing.T) {
	for text, want := range map[string]string{
		"a: 1\n---\nkind: [": "f:1: kind is not set",
		"apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n---\napiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: b\n bad": "f:8: did not find expected key",
		"kind: ConfigMap\nmetadata: {name: a}":                            "f:1: apiVersion is not set",
		"apiVersion: v1\nkind: ConfigMap\nmetadata: {}":                   "metadata.name is not set",
		"apiVersion: v1\nkind: ConfigMap\nkind: Pod\nmetadata: {name: a}": "f:3: key \"kind\" already set",
		"just text": "expected an object",
		"apiVersion: v1\nkind: ConfigMap\nmetadata:\n\tname: a\n":                                     "f:4: this line is indented with a tab",
		oneMap + "---\n" + "data:\n  a: |\n    x\n    \ty\n b: 1\n":                                   "f:8: did not find expected key",
		"apiVersion: v1\nkind: ConfigMap\nmetadata:\n\u00a0 name: a\n":                                "f:4: this line has a non-breaking space",
		"apiVersion: v1\nkind:\u00a0ConfigMap\nmetadata: {name: a}\n":                                 "f:2: this line has a non-breaking space",
		"```yaml\n" + oneMap + "```\n":                                                                "f:1: this line is Markdown: remove it",
		`{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}, "data": {"a":1,"a":2}}`: `duplicate field "data.a"`,
		"{\n  \"apiVersion\": \"v1\",\n  // which\n  \"kind\": \"ConfigMap\"}":                        "f:3: invalid character '/'",
		"\n<!DOCTYPE html>\n<html lang=en><a: b>\n":                                                   "f:2: this is a web page",
		"// which\n{\"kind\": \"ConfigMap\"}":                                                         "f:1: invalid character '/'",
		"apiVersion: v1\nkind: List\nitems:\n- {kind: ConfigMap}":                                     "items[0]: apiVersion is not set",
	} {
		_, err := parseManifest("f", []byte(text))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}
