package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// public lists the packages that are newer than the last release and that outsiders need, with the reason. The next release promises
// to keep their exported names.
var public = map[string]string{}

// exporting returns the packages of the tree that offer a name to other modules.
func exporting(tree fs.FS) (map[string]bool, error) {
	packages := map[string]bool{}
	err := fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		if d.IsDir() {
			_, noModule := fs.Stat(tree, path.Join(name, "go.mod"))
			if noModule == nil || strings.ContainsAny(d.Name()[:1], "._") || slices.Contains([]string{"internal", "testdata", "node_modules"}, d.Name()) {
				return fs.SkipDir
			}
			return nil
		}
		if path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") || packages[path.Dir(name)] {
			return nil
		}
		text, err := fs.ReadFile(tree, name)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
		if err == nil && file.Name.Name != "main" && ast.FileExports(file) {
			packages[path.Dir(name)] = true
		}
		return err
	})
	return packages, err
}

func misplaced(t *testing.T, tree fs.FS, releases []release, public map[string]string) (problems []string) {
	packages, err := exporting(tree)
	if err != nil {
		t.Fatal(err)
	}
	released := func(p string) bool {
		return slices.ContainsFunc(releases, func(r release) bool { return strings.Contains(r.api, " "+p+".") })
	}
	for p := range packages {
		if !released(p) && public[p] == "" {
			problems = append(problems, p+" is new: move it into an internal folder, or say in the list 'public' why outsiders need it")
		}
	}
	for p := range public {
		if !packages[p] || released(p) {
			problems = append(problems, p+" is gone or released: delete it from the list 'public'")
		}
	}
	slices.Sort(problems)
	return problems
}

func TestNewPackagesAreInternal(t *testing.T) {
	releases, err := readReleases("released")
	if err != nil {
		t.Fatal(err)
	}
	for _, problem := range misplaced(t, os.DirFS(top), releases, public) {
		t.Error(problem)
	}
}

func TestMisplacedPackagesAreFound(t *testing.T) {
	exports := &fstest.MapFile{Data: []byte("package p; func F() {}")}
	tree := fstest.MapFS{
		"old/a.go": exports, "listed/a.go": exports, "old/internal/new/a.go": exports, "old/new/a.go": exports,
		"command/a.go": {Data: []byte("package main; func F() {}")},
	}
	got := misplaced(t, tree, []release{{api: "func old.F()\n"}}, map[string]string{"listed": "a reason", "gone": "a reason"})
	if len(got) != 2 || !strings.HasPrefix(got[0], "gone is gone") || !strings.HasPrefix(got[1], "old/new is new") {
		t.Errorf("want gone and old/new, got %q", got)
	}
}
