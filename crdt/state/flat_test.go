package state

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"holon/crdt"
)

// checkFlat reports whether registers are flat, and then wants the same JSON from them as from the decoded object.
func checkFlat(t *testing.T, key Key, registers map[string][]byte) (flat Flat, value map[string]any, ok bool) {
	t.Helper()
	rec, err := new(crdt.Record).Set(crdt.UID{7}, crdt.Write{Dot: crdt.Dot{Counter: 1}}, registers)
	if err != nil {
		t.Fatal(err)
	}
	if flat, ok = builtin.Of(key).ViewFlat(rec.Encode()); !ok {
		return flat, nil, false
	}
	o, _, err := DecodeObject(rec)
	if err != nil {
		t.Fatalf("%q is flat but does not decode: %v", registers, err)
	}
	value = builtin.Of(key).AddMeta(key, o.UID.String(), o.Value)
	object(value, "metadata")["resourceVersion"] = "12"
	want, _ := json.Marshal(value)
	if got, err := flat.AppendJSON([]byte("x"), key, "12"); err != nil || string(got) != "x"+string(want) {
		t.Fatalf("%q: %v\n got %s\nwant x%s", registers, err, got, want)
	}
	return flat, value, true
}

func TestFlatPathsEncodeAsDecoded(t *testing.T) {
	paths := []string{
		"", "a", "/", "//", "/a", "/a/", "/a/b", "/a/b/c", "/a/c", "/a.b", "/a b", "/a0", "/a~1b", "/a~1b/c", "/a~0", "/a~", "/~2", "/z/z",
		"/a<", "/é", `/a/[=1]`, "/a/#order", "/kind", "/kind/a", "/kinds", "/metadata", "/metadata.a", "/metadata/name", "/metadata/names",
		"/metadata/uid/a", "/metadata/z", "/metadata/managedFields", oldGenerationPath, generationPrefix + "a", AwaitsPath, tooOldPath,
		strings.Repeat("/d", FieldDepthMax), strings.Repeat("/d", FieldDepthMax+1),
	}
	for _, key := range []Key{MakeKey(ConfigMaps, "default", "c"), MakeKey(PriorityClasses, "", `<"é>`)} {
		for _, a := range paths {
			for _, b := range paths {
				checkFlat(t, key, map[string][]byte{a: []byte(`"x"`), b: []byte("2"), "/a-": []byte("3")})
				checkFlat(t, key, map[string][]byte{a: []byte("1"), b: nil})
			}
		}
	}
}

func TestFlatValuesEncodeAndCompareAsDecoded(t *testing.T) {
	values := []string{
		``, `"`, `""`, `"\"`, `"\\"`, `"a"b"`, `"<"`, `"\u003c"`, `"\u003C"`, `"\/"`, `"/"`, `"\n"`, "\"\n\"", `"\u000a"`, `"é"`, `"\u00e9"`,
		"\"\u2028\"", "\"\u2029\"", "\"\ufffd\"", "\"\xff\"", "\"\x7f\"", `0`, `-0`, `1`, `+1`, `01`, `1.0`, ` 1`, `9223372036854775808`,
		`true`, `null`, `nul`, `{}`, `[ ]`,
	}
	key := MakeKey(ConfigMaps, "default", "c")
	for _, a := range values {
		for _, b := range values {
			f, was, ok1 := checkFlat(t, key, map[string][]byte{"/data/a": []byte(a)})
			g, is, ok2 := checkFlat(t, key, map[string][]byte{"/data/a": []byte(b), "/data/gone": nil})
			if ok1 && ok2 && f.Equal(g) != reflect.DeepEqual(was, is) {
				t.Errorf("Equal of %s and %s is %v", a, b, f.Equal(g))
			}
		}
	}
}

func TestAnOrdinaryConfigMapIsFlat(t *testing.T) {
	registers, err := builtin.Look(ConfigMaps).Flatten(map[string]any{
		"metadata": map[string]any{"labels": map[string]any{"app.kubernetes.io/name": "web"}},
		"data":     map[string]any{"index.html": "<p class=\"a\">\r\n\tcafé & \\</p>"}, "immutable": true,
	})
	if _, _, ok := checkFlat(t, MakeKey(ConfigMaps, "default", "c"), registers); err != nil || !ok {
		t.Errorf("%q is not flat: %v", registers, err)
	}
}
