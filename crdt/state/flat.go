package state

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"holon/crdt"
)

// Flat is an object that needs none of Build's rules: nested fields with a scalar at the end of each path, as in most
// ConfigMaps and Leases. Its registers already hold its JSON, so it is compared and encoded without building a tree.
type Flat struct {
	UID    crdt.UID
	kind   *Kind            // nil only from the deprecated ViewFlat
	leaves []crdt.PathValue // in the order of comparePaths
}

// keyPaths are the fields that come from an object's key and record, not from its registers.
var keyPaths = [...][]byte{
	[]byte("/apiVersion"), []byte("/kind"),
	[]byte("/metadata/name"), []byte("/metadata/namespace"), []byte("/metadata/resourceVersion"), []byte("/metadata/uid"),
}

// ViewFlat reads the live object of an encoded record, which must not change afterwards. It reports false for an object
// that needs DecodeObject. If it reports true, DecodeObject succeeds too.
func (k *Kind) ViewFlat(record []byte) (Flat, bool) {
	uid, registers, ok := crdt.ViewValues(record)
	if !ok {
		return Flat{}, false
	}
	leaves := registers[:0]
	for _, g := range registers {
		if !flatPath(g.Path) || g.Value != nil && !canonicalScalar(g.Value) {
			return Flat{}, false
		}
		if g.Value != nil {
			leaves = append(leaves, g)
		}
	}
	slices.SortFunc(leaves, func(a, b crdt.PathValue) int { return comparePaths(a.Path, b.Path) })
	for i := 1; i < len(leaves); i++ {
		if within(leaves[i].Path, leaves[i-1].Path) {
			return Flat{}, false
		}
	}
	return Flat{uid, k, leaves}, true
}

// Annotated reports whether the object has an annotation.
func (f Flat) Annotated(name string) bool {
	path := "/metadata/annotations/" + strings.ReplaceAll(name, "/", "~1")
	return slices.ContainsFunc(f.leaves, func(leaf crdt.PathValue) bool { return string(leaf.Path) == path })
}

// Equal reports whether readers see the same object in both.
func (f Flat) Equal(g Flat) bool {
	return f.UID == g.UID && slices.EqualFunc(f.leaves, g.leaves, func(a, b crdt.PathValue) bool {
		return bytes.Equal(a.Path, b.Path) && bytes.Equal(a.Value, b.Value)
	})
}

// AppendJSON appends exactly what json.Marshal makes of the object after AddMeta, with a resourceVersion unless that is empty.
func (f Flat) AppendJSON(b []byte, key Key, resourceVersion string) ([]byte, error) {
	_, namespace, name := key.Split()
	kind := f.kind
	if kind == nil {
		kind = builtin.Of(key)
	}
	w := pathWriter{out: append(slices.Grow(b, len(key)+f.sizeHint()), '{')}
	leaves := f.leaves
	for i, text := range [len(keyPaths)]string{kind.APIVersion, kind.Kind, name, namespace, resourceVersion, f.UID.String()} {
		for ; len(leaves) > 0 && comparePaths(leaves[0].Path, keyPaths[i]) < 0; leaves = leaves[1:] {
			w.out = append(w.field(leaves[0].Path), leaves[0].Value...)
		}
		if text == "" {
			continue
		}
		var err error
		if w.out, err = appendString(w.field(keyPaths[i]), text); err != nil {
			return nil, err
		}
	}
	for _, leaf := range leaves {
		w.out = append(w.field(leaf.Path), leaf.Value...)
	}
	w.leave(w.last)
	return w.out, nil
}

func (f Flat) sizeHint() int {
	const keyBytes, punctuation = 192, 4
	size := keyBytes
	for _, leaf := range f.leaves {
		size += len(leaf.Path) + len(leaf.Value) + punctuation
	}
	return size
}

// pathWriter writes nested JSON objects from sorted paths.
type pathWriter struct {
	out  []byte
	last []byte // the path before
}

// field closes and opens objects to get from the last path to this one, and returns the output up to the colon.
func (w *pathWriter) field(path []byte) []byte {
	fork := 1
	if w.last != nil {
		fork += bytes.LastIndexByte(path[:commonPrefix(w.last, path)], '/')
		w.leave(w.last[fork:])
		w.out = append(w.out, ',')
	}
	w.last = path
	out := append(w.out, '"')
	for i := fork; i < len(path); i++ {
		switch path[i] {
		case '/':
			out = append(out, `":{"`...)
		case '~':
			out = append(out, '/')
			i++
		default:
			out = append(out, path[i])
		}
	}
	return append(out, `":`...)
}

// leave closes an object for each slash.
func (w *pathWriter) leave(path []byte) {
	for range bytes.Count(path, []byte("/")) {
		w.out = append(w.out, '}')
	}
}

func commonPrefix(a, b []byte) (n int) {
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

// comparePaths orders flat paths as json.Marshal orders fields: name by name, unescaped.
func comparePaths(a, b []byte) int {
	n := commonPrefix(a, b)
	if n == len(a) || n == len(b) {
		return cmp.Compare(len(a), len(b))
	}
	rank := func(c byte) byte {
		switch c {
		case '/': // the end of a name
			return 0
		case '~':
			return '/'
		}
		return c
	}
	return cmp.Compare(rank(a[n]), rank(b[n]))
}

// within reports whether path is parent or lies below it.
func within(path, parent []byte) bool {
	return bytes.HasPrefix(path, parent) && (len(path) == len(parent) || path[len(parent)] == '/')
}

// flatPath accepts a path of field names that JSON does not escape, unless BuildObject or AddMeta sets the field. The only
// escape in it is ~1, for a slash.
func flatPath(path []byte) bool {
	if len(path) == 0 || path[0] != '/' || bytes.Count(path, []byte("/")) > FieldDepthMax || string(path) == oldGenerationPath {
		return false
	}
	for i, c := range path {
		if !verbatim[c] || c == '[' || c == '#' || c == '~' && !bytes.HasPrefix(path[i:], []byte("~1")) {
			return false
		}
	}
	return !slices.ContainsFunc(keyPaths[:], func(given []byte) bool { return within(path, given) || within(given, path) })
}

// canonicalScalar accepts strings, integers, booleans and null in json.Marshal's spelling.
func canonicalScalar(text []byte) bool {
	if n := len(text); n >= 2 && text[0] == '"' && text[n-1] == '"' {
		return canonicalText(text[1 : n-1])
	}
	switch string(text) {
	case "true", "false", "null":
		return true
	}
	n, err := strconv.ParseInt(string(text), 10, 64)
	return err == nil && strconv.FormatInt(n, 10) == string(text)
}

// commonEscapes are those that json.Marshal writes for ordinary text.
var commonEscapes = []string{`\n`, `\"`, `\\`, `\t`, `\r`, `\u003c`, `\u003e`, `\u0026`}

// canonicalText checks what is between a string's quotes.
func canonicalText(text []byte) bool {
	for i := 0; i < len(text); {
		switch c := text[i]; {
		case verbatim[c]:
			i++
		case c == '\\':
			found := slices.IndexFunc(commonEscapes, func(e string) bool { return bytes.HasPrefix(text[i:], []byte(e)) })
			if found < 0 {
				return false
			}
			i += len(commonEscapes[found])
		default:
			r, size := utf8.DecodeRune(text[i:])
			if size == 1 || r == '\u2028' || r == '\u2029' { // invalid, or in need of an escape
				return false
			}
			i += size
		}
	}
	return true
}
