package suites

import (
	"go/ast"
	"go/build/constraint"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Package describes a directory of Go files.
type Package struct {
	Dir, Module string // from the top of the tree
	tests       []test
	// fullSpeed: some test is skipped under the race detector.
	fullSpeed bool
	// raceable: a goroutine or a lock shows in it, in its tests, or in one of holon's packages that those import.
	raceable       bool
	code, testCode source
}

type test struct {
	name  string
	build constraint.Expr // nil: always
}

// source sums up some files of a package.
type source struct {
	concurrent bool
	imports    []string // directories of the tree
}

var (
	testName   = regexp.MustCompile(`^(Test|Fuzz|Example)($|[^a-z])`)
	avoidsRace = regexp.MustCompile(`testenv\.FullSpeed|^//go:build !race`)
	// concurrentImport matches the packages with locks, and those that call their users from goroutines of their own.
	concurrentImport = regexp.MustCompile(`^(sync|golang.org/x/sync|net/http|testing/synctest)(/|$)`)
)

// Read finds the packages of all modules in a source tree, sorted by directory.
func Read(tree fs.FS) ([]*Package, error) {
	byDir := map[string]*Package{}
	err := fs.WalkDir(tree, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && holdsNoSource(name):
			return fs.SkipDir
		case entry.IsDir() || path.Ext(name) != ".go":
			return nil
		}
		dir := path.Dir(name)
		if byDir[dir] == nil {
			byDir[dir] = &Package{Dir: dir, Module: moduleOf(tree, dir)}
		}
		return byDir[dir].readFile(tree, name)
	})
	var packages []*Package
	for _, dir := range slices.Sorted(maps.Keys(byDir)) {
		// The locks of testenv only make it try each need once.
		p, seen := byDir[dir], map[string]bool{"testnet/testenv": true}
		p.raceable = p.code.reachesConcurrency(byDir, seen) || p.testCode.reachesConcurrency(byDir, seen)
		packages = append(packages, p)
	}
	return packages, err
}

func holdsNoSource(dir string) bool {
	base := path.Base(dir)
	return dir == "bin" || base == "testdata" || base == "node_modules" || dir != "." && (base[0] == '.' || base[0] == '_')
}

func moduleOf(tree fs.FS, dir string) string {
	for ; dir != "."; dir = path.Dir(dir) {
		if _, err := fs.Stat(tree, path.Join(dir, "go.mod")); err == nil {
			break
		}
	}
	return dir
}

func (p *Package) readFile(tree fs.FS, name string) error {
	text, err := fs.ReadFile(tree, name)
	if err != nil {
		return err
	}
	file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	if !strings.HasSuffix(name, "_test.go") {
		p.code.add(file)
		return nil
	}
	p.testCode.add(file)
	p.fullSpeed = p.fullSpeed || avoidsRace.Match(text)
	for _, decl := range file.Decls {
		f, isFunc := decl.(*ast.FuncDecl)
		if isFunc && f.Recv == nil && testName.MatchString(f.Name.Name) && f.Name.Name != "TestMain" {
			p.tests = append(p.tests, test{f.Name.Name, buildConstraint(file)})
		}
	}
	return nil
}

func buildConstraint(file *ast.File) constraint.Expr {
	for _, group := range file.Comments {
		for _, comment := range group.List {
			if expr, err := constraint.Parse(comment.Text); err == nil {
				return expr
			}
		}
	}
	return nil
}

func (s *source) add(file *ast.File) {
	for node := range ast.Preorder(file) {
		switch node := node.(type) {
		case *ast.GoStmt, *ast.ChanType:
			s.concurrent = true
		case *ast.SelectorExpr:
			s.concurrent = s.concurrent || node.Sel.Name == "AfterFunc"
		case *ast.ImportSpec:
			imported := strings.Trim(node.Path.Value, `"`)
			s.concurrent = s.concurrent || concurrentImport.MatchString(imported)
			if dir, own := strings.CutPrefix(imported, "holon/"); own {
				s.imports = append(s.imports, dir)
			}
		}
	}
}

func (s *source) reachesConcurrency(byDir map[string]*Package, seen map[string]bool) bool {
	return s.concurrent || slices.ContainsFunc(s.imports, func(dir string) bool {
		if seen[dir] || byDir[dir] == nil {
			return false
		}
		seen[dir] = true
		return byDir[dir].code.reachesConcurrency(byDir, seen)
	})
}
