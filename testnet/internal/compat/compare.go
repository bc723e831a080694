package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
)

// compareAPI returns the incompatible changes between two descriptions.
//
// apidiff follows an alias only within one package: it takes a type that moved to another package for a different one, and so
// reports every function that mentions it. Each description therefore becomes a single package, in which a move is a rename.
// Two limits of apidiff remain: it does not follow generic aliases, and does not compare the constraints of generic functions.
func compareAPI(old, now string, libraries types.Importer) ([]change, error) {
	before, err := flatten(old, libraries)
	if err != nil {
		return nil, err
	}
	after, err := flatten(now, libraries)
	if err != nil {
		return nil, err
	}
	// apidiff would pair a removed type with whatever has taken its place in a signature. A placeholder keeps it from that.
	removed := map[string]bool{}
	for _, name := range before.Scope().Names() {
		if t, ok := before.Scope().Lookup(name).(*types.TypeName); ok && t.Exported() && after.Scope().Lookup(name) == nil {
			removed[unflatten(name)] = true
			placeholder := types.NewTypeName(token.NoPos, after, name, nil)
			types.NewNamed(placeholder, types.Typ[types.UnsafePointer], nil)
			after.Scope().Insert(placeholder)
		}
	}
	var changes []change
	for name := range removed {
		changes = append(changes, change{name: name, what: "removed"})
	}
	for _, c := range apidiff.Changes(before, after).Changes {
		if name, what, _ := strings.Cut(unflatten(c.Message), ": "); !c.Compatible && !removed[name] {
			changes = append(changes, change{name: name, what: what})
		}
	}
	return changes, nil
}

// Two letters that look like / and . stand for them in identifiers.
const slash, dot = "ᐟ", "ᐧ"

var (
	qualified = regexp.MustCompile(`(?:"([^"]+)"|([a-z][\w/]*))\.(\w+)`)
	flattened = regexp.MustCompile(`[Xx]` + dot + `([\w` + slash + `]+)` + dot)
)

func unflatten(text string) string {
	return strings.ReplaceAll(flattened.ReplaceAllString(text, "$1."), slash, "/")
}

// flatten type-checks a description as one package. That package exports exactly the names that outsiders can write.
func flatten(description string, libraries types.Importer) (*types.Package, error) {
	var imports []string
	identifier := func(name string) string {
		m := qualified.FindStringSubmatch(name)
		library, path, name := m[1], m[2], m[3]
		if library != "" {
			if !slices.Contains(imports, library) {
				imports = append(imports, library)
			}
			return fmt.Sprintf("library%d.%s", slices.Index(imports, library), name)
		}
		first := "X"
		if internal(path) || !token.IsExported(name) {
			first = "x"
		}
		return first + dot + strings.ReplaceAll(path, "/", slash) + dot + name
	}
	var body, head strings.Builder
	for line := range strings.SplitSeq(description, "\n") {
		var rest string
		switch keyword, _, _ := strings.Cut(line, " "); keyword {
		case "const": // its value may look like a name
			line, rest, _ = strings.Cut(line, "=")
			rest = "=" + rest
		case "func":
			rest = " {}"
		}
		body.WriteString(qualified.ReplaceAllStringFunc(line, identifier) + rest + "\n")
	}
	head.WriteString("package flat; ") // on the first line, so that errors have the description's line numbers
	for i, path := range imports {
		fmt.Fprintf(&head, "import library%d %q; ", i, path)
	}
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, "description", head.String()+body.String(), parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	config := types.Config{Importer: libraries, IgnoreFuncBodies: true}
	return config.Check("flat", fset, []*ast.File{file}, nil)
}
