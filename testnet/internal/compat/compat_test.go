package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"slices"
	"strings"
	"testing"
)

// sources maps import paths to the text of a package after its package clause.
type sources map[string]string

// tree type-checks sources on demand.
type tree struct {
	sources sources
	checked map[string]*types.Package
}

func (t tree) Import(path string) (*types.Package, error) {
	if p := t.checked[path]; p != nil {
		return p, nil
	}
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, path, "package "+path[strings.LastIndex(path, "/")+1:]+"; "+t.sources[path], 0)
	if err != nil {
		return nil, err
	}
	t.checked[path], err = (&types.Config{Importer: t, IgnoreFuncBodies: true}).Check(path, fset, []*ast.File{file}, nil)
	return t.checked[path], err
}

// described returns the description of holon/a and holon/b, and an importer of the library.
func described(t *testing.T, a, b, inner string) (string, types.Importer) {
	all := tree{sources{
		"holon/a": `import ("holon/a/internal/in"; "example.com/lib"); ` + a, "holon/b": `import "holon/a"; ` + b,
		"holon/a/internal/in": inner, "example.com/lib": "type Meta struct{ Name string }; func (Meta) Get() {}; type Other struct{}",
	}, map[string]*types.Package{}}
	var packages []*types.Package
	for _, path := range []string{"holon/a", "holon/b"} {
		p, err := all.Import(path)
		if err != nil {
			t.Fatal(err)
		}
		packages = append(packages, p)
	}
	return describe(packages), all
}

func entries(changes []change) string {
	var list []string
	for _, c := range changes {
		list = append(list, strings.TrimSpace(c.entry()))
	}
	slices.Sort(list)
	return strings.Join(list, "; ")
}

func TestPlantedAPIBreaks(t *testing.T) {
	const (
		typeT   = "type T struct{ F int }; func (*T) M(...int) {}; "
		generic = "type S[K comparable] map[K]int; func (S[X]) Has(X) bool"
		sealed  = "type I interface{ is() }; type T struct{}; "
	)
	for _, c := range []struct{ name, old, now, inner, user, want string }{
		{name: "an addition", old: typeT, now: typeT + "func (T) N() {}; func G() {}"},
		{name: "a move with an alias", old: typeT, now: "type T = in.T", inner: typeT, user: "func Use(a.T) []*a.T"},
		{name: "a move and a rename", old: typeT, now: "type T = in.U", inner: strings.ReplaceAll(typeT, "T", "U"), user: "type E struct{ a.T }"},
		{name: "a move of a sealed interface", old: sealed + "func (T) is() {}", now: "type I = in.I; type T = in.T", inner: sealed + "func (T) is() {}"},
		{name: "an unchanged generic type", old: generic, now: generic, user: "var V a.S[int]"},
		{name: "a method that is promoted now", old: typeT, now: "type T struct{ F int; *in.T }", inner: typeT},
		{name: "unchanged constants", old: `const S, F, R = "a.B", 0.5, 'x'`, now: `const S, F, R = "a.B", 0.5, 'x'`},

		{name: "a move without an alias", old: typeT, inner: typeT, want: "a.T: removed"},
		{name: "a move that loses a field", old: typeT, now: "type T = in.T", inner: strings.Replace(typeT, "F", "f", 1), want: "a.T.F: removed"},
		{name: "a move that loses a method", old: typeT, now: "type T = in.T", inner: "type T struct{ F int }", want: "(*a.T).M: removed"},
		{name: "a copy instead of an alias", old: "type T struct{}; func F(T)", now: "type T struct{}; func F(in.T)", inner: "type T struct{}", want: "a.F: changed"},
		{name: "a field that is promoted now", old: "type T struct{ F int }", now: "type T struct{ in.T }", inner: "type T struct{ F int }", want: "a.T.F: removed"},
		{name: "a promoted field is gone", old: "type T struct{ t }; type t struct{ F int }", now: "type T struct{}", want: "a.T.F: removed"},
		{name: "an unexported result loses a method", old: "func F() t; type t int; func (t) M()", now: "func F() t; type t int", want: "a.t.M: removed"},
		{name: "another library type", old: "var V lib.Meta", now: "var V lib.Other", want: "a.V: changed"},
		{name: "no longer variadic", old: "func F(...int)", now: "func F([]int)", want: "a.F: changed"},
		{name: "an interface grows", old: "type I interface{ A() }", now: "type I interface{ A(); B() }", want: "a.I.B: added"},
		{name: "a sealed interface loses a type", old: sealed + "func (T) is() {}", now: sealed, want: "a.T: no longer implements a.I"},
		{name: "a constant changes", old: `const C = "a.B"`, now: `const C = "a.C"`, want: "a.C: value changed"},
		{name: "no longer comparable", old: "type T struct{ f int }", now: "type T struct{ f []int }", want: "a.T: old is comparable, new is not"},
		{name: "a type is replaced", old: "type T struct{ F int }; func F(T)", now: "type U struct{}; func F(U)", want: "a.F: changed; a.T: removed"},
	} {
		t.Run(c.name, func(t *testing.T) {
			old, _ := described(t, c.old, c.user, "")
			now, libraries := described(t, c.now, c.user, c.inner)
			changes, err := compareAPI(old, now, libraries)
			if got := entries(changes); err != nil || got != c.want {
				t.Errorf("got %q, %v; want %q\nbefore:\n%safter:\n%s", got, err, c.want, old, now)
			}
		})
	}
}

func TestPlantedCommandBreaks(t *testing.T) {
	const old = "holon get: command\nholon list: alias of get\nholon get --output: string \"\"\nholon get -o: --output\n"
	for _, c := range []struct{ from, to, want string }{
		{"holon get: command\n", "holon get: command\nholon put: command\n", ""},
		{"holon list: alias of get\n", "", "holon list: removed"},
		{"alias of get", "alias of put", "holon list: changed"},
		{"string", "int", "holon get --output: changed"},
		{`""`, `"wide"`, "holon get --output: changed"},
		{"--output", "--format", "holon get --output: removed; holon get -o: changed"},
	} {
		if got := entries(compareCommands(old, strings.ReplaceAll(old, c.from, c.to))); got != c.want {
			t.Errorf("with %q for %q: got %q, want %q", c.to, c.from, got, c.want)
		}
	}
}

func TestReview(t *testing.T) {
	found := []change{{"0.1.0", "a.F", "changed from int to string"}}
	for accepted, want := range map[string]string{
		"# why\n0.1.0 a.F: changed\n": "",
		"":                            "0.1.0 a.F: changed from int to string",
		"# about something else\n\n0.1.0 a.F: changed\n":  "0.1.0 a.F: changed (listed without a reason)",
		"# why\n0.1.0 a.F: changed\n0.2.0 a.F: changed\n": "0.2.0 a.F: changed (listed, but no longer a break: delete the line)",
	} {
		if got := strings.Join(review(found, accepted), "; "); got != want {
			t.Errorf("with %q: got %q, want %q", accepted, got, want)
		}
	}
}
